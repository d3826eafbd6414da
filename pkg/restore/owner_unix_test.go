//go:build unix

package restore

import (
	"errors"
	"testing"

	"golang.org/x/sys/unix"
)

func TestVolumeThatRefusesAnotherOwner(t *testing.T) {
	t.Parallel()
	for answer, want := range map[error]error{unix.EPERM: nil, unix.ENOTSUP: nil, unix.EIO: unix.EIO} {
		if err := changeOwner(t.TempDir(), func(string) error { return answer }); !errors.Is(err, want) {
			t.Errorf("%v: got %v", answer, err)
		}
	}
}
