package etcd_test

import (
	"bufio"
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// A watch through etcdctl ends even if the connection breaks, or hangs, while etcdctl still prints.
func TestExecWatchEnds(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it waits out a limit")
	for name, last := range map[string]func(context.Context) error{
		"broken":  func(context.Context) error { return errors.New("the connection broke") },
		"hanging": func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run := func(ctx context.Context, stdin io.Reader, stdout io.Writer, args ...string) error {
				if args[0] == "txn" {
					if asked, _ := io.ReadAll(stdin); strings.Contains(string(asked), "--rev=1 ") {
						return rpctypes.ErrCompacted
					}
					_, err := io.WriteString(stdout, `{"header":{"revision":9}}`)
					return err
				}
				if _, err := bufio.NewReader(stdin).ReadString('\n'); err != nil {
					return err
				}
				for range 10 {
					if _, err := io.WriteString(stdout, `{"CompactRevision":3,"Canceled":true}`+"\n"); err != nil {
						return err
					}
				}
				return last(ctx)
			}
			ended := make(chan struct{})
			go func() {
				defer close(ended)
				if floor, head, err := etcd.NewEtcdctl(run).Bounds(t.Context()); floor != 3 || head != 9 || err != nil {
					t.Errorf("from %d to %d, %v", floor, head, err)
				}
			}()
			select {
			case <-ended:
			case <-time.After(20 * time.Second):
				t.Error("it hangs")
			}
		})
	}
}

// Before 3.5.8 etcd may announce progress before it has sent the events: a key that was made and deleted since
// is found all the same.
func TestEarlyProgress(t *testing.T) {
	t.Parallel()
	run := func(ctx context.Context, stdin io.Reader, stdout io.Writer, args ...string) error {
		if args[0] == "txn" {
			_, err := io.WriteString(stdout, `{"header":{"revision":9},"succeeded":true,"responses":[{"Response":{"response_range":{}}}]}`)
			return err
		}
		for lines, i := bufio.NewReader(stdin), 0; ; i++ {
			line, err := lines.ReadString('\n')
			if err != nil || strings.Contains(line, "--end") {
				return err
			}
			answer := `{"Header":{"revision":9}}`
			if i == 3 {
				answer = `{"Header":{"revision":9},"Events":[{"kv":{"key":"YQ==","create_revision":3,"mod_revision":3}},{"type":1,"kv":{"key":"YQ==","mod_revision":5}}]}`
			}
			if _, err := io.WriteString(stdout, answer+"\n"); err != nil {
				return err
			}
		}
	}
	if got, want := changes(t.Context(), etcd.NewEtcdctl(run), "a", 2, 9), "3  false <nil>\n5  true <nil>\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
