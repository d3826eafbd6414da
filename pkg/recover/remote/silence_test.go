package remote

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/kubectl-etcd/kubectl-etcd/internal/base/wait"
)

// silentAtFirst returns a node that never answers its first calls.
func silentAtFirst(calls int) *Node {
	return &Node{shell: func(ctx context.Context, _ string, _ io.Reader, stdout io.Writer) error {
		if calls--; calls >= 0 {
			<-ctx.Done()
			return ctx.Err()
		}
		_, err := io.WriteString(stdout, "{}")
		return err
	}}
}

func TestSendToASilentNodeEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		silent, last := silentAtFirst(1), ""
		n := &Node{shell: func(ctx context.Context, script string, stdin io.Reader, stdout io.Writer) error {
			last = script
			return silent.shell(ctx, script, stdin, stdout)
		}}
		_, err := n.Send(t.Context(), Backup{Size: 1, Snapshot: strings.NewReader("x")})
		if !errors.Is(err, wait.ErrSilent) || !strings.Contains(last, opDiscard) {
			t.Errorf("%v; the last request is %s", err, last)
		}
	})
}

func TestASilentLeadIsAskedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		said := ""
		ended, err := silentAtFirst(5).startLead(t.Context(), func(text string) { said += text })
		if ended || err != nil || strings.Count(said, "still waiting") != 5 {
			t.Errorf("ended: %t, error: %v, notices: %q", ended, err, said)
		}
		if _, err := silentAtFirst(15).startLead(t.Context(), func(string) {}); !errors.Is(err, wait.ErrSilent) {
			t.Errorf("after 45 minutes of silence: %v", err)
		}
	})
}
