package recover

import (
	"context"
	"errors"
	"io"
	"runtime"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// answer plays a node that has one answer to a call.
func answer[Q, A any](call node.Call[Q, A], in io.Reader, out io.Writer, a A, err error) error {
	return call.Serve(context.Background(), in, out, func(context.Context, Q) (A, error) { return a, err })
}

// asks reports whether a script makes a call.
func asks[Q, A any](script string, call node.Call[Q, A]) bool {
	return strings.HasSuffix(script, " "+strings.Join(call.Args, " "))
}

// Without a node's member lists, a member could be left out of the recovery, and go on as a second cluster.
func TestAnotherBuildOnANodeIsRefused(t *testing.T) {
	needs.Time(t, "it reads the whole test program")
	needs.Linux(t, "the test's own program stands in for a node's build")
	program, err := node.ProgramFinder{}.Load(t.Context(), "", nil)
	if err != nil {
		t.Fatal(err)
	}
	type withoutLists struct{ Look struct{ Quorum bool } }
	for _, other := range []bool{true, false} {
		shell := func(_ context.Context, script string, in io.Reader, out io.Writer) error {
			switch {
			case !asks(script, lookCall):
				_, err := io.WriteString(out, map[string]string{"amd64": "x86_64", "arm64": "aarch64"}[runtime.GOARCH])
				return err
			case other:
				return answer(node.Call[none, withoutLists]{}, in, out, withoutLists{}, nil)
			}
			return answer(lookCall, in, out, lookAnswer{}, nil)
		}
		nodes, failed := OpenNodes(t.Context(), []node.Target{{Name: "node0", Shell: shell}}, program, func(string) {})
		err := errors.Join(failed...)
		if errors.Is(err, ErrProgram) != other || (len(nodes) == 0) != other {
			t.Errorf("another build: %t; got %d nodes and the error %v", other, len(nodes), err)
		}
	}
}

// A node answers a request of the wrong format with its own mark, and does nothing else. So this shows each call's server.
func TestEachCallHasItsServer(t *testing.T) {
	t.Parallel()
	wantServer(t, lookCall)
	wantServer(t, trailCall)
	wantServer(t, receiveCall)
	wantServer(t, discardCall)
	wantServer(t, askCall)
	wantServer(t, needsCall)
	wantServer(t, examineCall)
	wantServer(t, lossCall)
	wantServer(t, startCall)
	wantServer(t, followCall)
	wantServer(t, forgetCall)
}

func wantServer[Q, A any](t *testing.T, call node.Call[Q, A]) {
	t.Helper()
	const wrong = "wrong {}"
	var got, want strings.Builder
	name := call.Args[len(call.Args)-1]
	err := errors.Join(ServeCaller(t.Context(), name, strings.NewReader(wrong), &got, nil), call.Serve(t.Context(), strings.NewReader(wrong), &want, nil))
	if err != nil || got.String() != want.String() {
		t.Errorf("%s: got %q, want %q: %v", name, got.String(), want.String(), err)
	}
}
