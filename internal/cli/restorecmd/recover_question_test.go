package restorecmd

import (
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/internal/recovery"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
)

func TestRecoverAsksToSwitchOffLostNodes(t *testing.T) {
	o := &recoverOptions{Options: recover.Options{Lost: []string{"node1"}}}
	for question, want := range map[recovery.Question]string{
		recovery.AskLostMeanwhile: "The other nodes finish",
		recovery.AskUndo:          "from before the recovery",
		recovery.AskOwnData:       "this node's etcd",
		recovery.AskSnapshot:      "when the snapshot was taken",
	} {
		if got := o.questionText(question); !strings.Contains(got, want) || !strings.Contains(got, "node1 must be switched off") {
			t.Errorf("the question is %q, want %q", got, want)
		}
	}
}
