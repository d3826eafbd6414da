package connect

import (
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
)

// An "etcdctl" whose output never ends must not fill the memory.
func TestExecAnswerIsBounded(t *testing.T) {
	for size, want := range map[int]string{maxAnswer: "", maxAnswer + 1: "etcdctl member list --consistency=s: it printed more than 1024 KiB, which is too much for an answer"} {
		m := newMember(tlsCluster.Pods[0])
		m.exec(execDialer{func(tunnel.Pod, string, []string) (string, error) {
			return `{"members":[]}` + strings.Repeat("\n", size-len(`{"members":[]}`)), nil
		}}, &refusals{})
		_, err := m.Reader.Members(t.Context())
		if want == "" && err != nil || want != "" && (err == nil || err.Error() != want) {
			t.Errorf("%d bytes: %v, want %q", size, err, want)
		}
	}
}
