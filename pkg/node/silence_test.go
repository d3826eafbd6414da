package node

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

// slowDisk takes an hour for each call.
type slowDisk struct{}

func (slowDisk) Read(p []byte) (int, error)    { time.Sleep(time.Hour); return len(p), nil }
func (d slowDisk) Write(p []byte) (int, error) { return d.Read(p) }

func TestOnlySilenceEndsAScript(t *testing.T) {
	for _, test := range []struct {
		name  string
		in    io.Reader // if there is none, the node writes
		out   io.Writer
		pause time.Duration // of the node, after each byte
		want  error
	}{
		{"a slow upload", strings.NewReader("12345"), io.Discard, 50 * time.Second, nil},
		{"a slow download", nil, io.Discard, 50 * time.Second, nil},
		{"a slow source", slowDisk{}, io.Discard, time.Second, nil},
		{"a slow target", nil, slowDisk{}, time.Second, nil},
		{"a stalled upload", strings.NewReader("12345"), io.Discard, 61 * time.Second, deadline.ErrSilent},
		{"a stalled download", nil, io.Discard, 61 * time.Second, deadline.ErrSilent},
	} {
		synctest.Test(t, func(t *testing.T) {
			shell := Shell(func(ctx context.Context, _ string, stdin io.Reader, stdout io.Writer) error {
				move := stdout.Write
				if stdin != nil {
					move = stdin.Read
				}
				for range 5 {
					_, err := move([]byte{0})
					if err := errors.Join(err, deadline.Sleep(ctx, test.pause)); err != nil {
						return err
					}
				}
				return nil
			})
			if err := shell.UnlessSilent(time.Minute)(t.Context(), "", test.in, test.out); !errors.Is(err, test.want) {
				t.Errorf("%s: %v, want %v", test.name, err, test.want)
			}
		})
	}
}
