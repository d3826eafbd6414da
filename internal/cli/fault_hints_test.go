package cli

import (
	"errors"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/internal/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// The name may be the mistake, but the location is known.
func TestNotFoundListsTheUsersLocation(t *testing.T) {
	for flags, want := range map[string]string{
		"--archive /a --archive-name n --ca-file c --etcd e": "kubectl etcd backups --archive /a --ca-file c",
		"--archive-name n": "kubectl etcd backups", // the location is in the environment
	} {
		s, _, _ := testSession(nil)
		s.HintFlags.Archive = strings.Fields(flags)
		for _, err := range []error{store.ErrNotFound, &source.NameError{Err: errors.New("bad name")}} {
			if hints := s.Explain(err, "kubectl etcd x").Hints; len(hints) != 1 || !strings.HasSuffix(hints[0], want) {
				t.Errorf("%s: %v: %q", flags, err, hints)
			}
		}
	}
}
