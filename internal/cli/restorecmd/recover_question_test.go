package restorecmd

import (
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/internal/recover/planning"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
)

func TestRecoverAsksToSwitchOffLostNodes(t *testing.T) {
	o := &recoverOptions{Options: recover.Options{Lost: []string{"node1"}}}
	for question, want := range map[planning.Question]string{
		planning.AskLostMeanwhile: "The other nodes finish",
		planning.AskUndo:          "from before the recovery",
		planning.AskOwnData:       "this node's etcd",
		planning.AskSnapshot:      "when the snapshot was taken",
	} {
		if got := o.questionText(question); !strings.Contains(got, want) || !strings.Contains(got, "node1 must be switched off") {
			t.Errorf("the question is %q, want %q", got, want)
		}
	}
}
