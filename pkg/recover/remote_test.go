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

// Without a node's member lists, a member could be left out of the recovery, and go on as a second cluster.
func TestAnOldBuildOnANodeIsRefused(t *testing.T) {
	needs.Linux(t, "the test's own program stands in for a node's build")
	program, err := node.ProgramFinder{}.Load(t.Context(), "", nil)
	if err != nil {
		t.Fatal(err)
	}
	const lists, now = `"memberLists": [{"source": "manifest"}]`, `"now": "2026-01-01T00:00:00Z"`
	for look, refused := range map[string]bool{"{" + lists + "}": true, "{" + now + "}": true, "{" + lists + "," + now + "}": false} {
		shell := func(_ context.Context, script string, _ io.Reader, out io.Writer) error {
			answer := look
			if strings.Contains(script, "uname") {
				answer = map[string]string{"amd64": "x86_64", "arm64": "aarch64"}[runtime.GOARCH]
			}
			_, err := io.WriteString(out, answer+"\n")
			return err
		}
		nodes, failed := OpenNodesWith(t.Context(), []node.Target{{Name: "node0", Shell: shell}}, program, func(string) {})
		err := errors.Join(failed...)
		if errors.Is(err, errOldBuild) != refused || (len(nodes) == 0) != refused {
			t.Errorf("the answer %s gives %d nodes and the error %v", look, len(nodes), err)
		}
	}
}
