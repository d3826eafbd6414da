package recover

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
)

// AwaitData makes a machine that has held manifests, but no data, a node that can be recovered. Nothing releases the
// manifests until a recovery has put data in place. kubernetes is as for [ReadJournal].
func AwaitData(kubernetes string) error {
	n, err := nodecheck.ReadPods(node.StaticPods{Kubernetes: kubernetes})
	if err != nil {
		return err
	}
	return (&Journal{Node: Node{*n}, State: State{Member: n.Member, Bare: true}}).write()
}

// empty reports whether the node has no data but that of an unfinished recovery.
func (s State) empty() bool { return s.Bare && s.Phase != Done }

// outlived reports whether a machine has become a control plane node in another way since its unfinished rebuild, such as
// by kubeadm reset and kubeadm join. Those leave the journal and the held manifests. j may be nil.
func (j *Journal) outlived() bool {
	if j == nil || !j.State.empty() {
		return false
	}
	host := node.StaticPods{Kubernetes: j.Node.Kubernetes} // a rebuild releases the scheduler last
	return exists(host.Config(node.Scheduler)) && (!j.UnderWay() || exists(host.Held(node.Scheduler)))
}

// forgetOutlived removes all that such a rebuild has left. Its manifests would be in the way of the node's.
func (n *Node) forgetOutlived() error {
	j, err := loadJournal(n.Kubernetes)
	if !j.outlived() {
		return err
	}
	if err := os.Remove(j.path()); err != nil { // first, because it would count again without its manifests
		return err
	}
	return os.RemoveAll(n.home())
}

// releaseOld starts the control plane on its old data. Without any, it stays held: etcd would start an empty cluster, whose
// API server would tell every kubelet to stop its pods.
func (r *run) releaseOld() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.journal.State.empty() {
		return nil
	}
	return r.Runner().Release(allParts...)
}

// pullTime is how long a kubelet may take to pull the controllers' images. It begins only when they are released.
const pullTime = 5 * time.Minute

// awaitControllers returns a problem for each controller that doesn't run. One without a log may still lack its image.
func (n *Node) awaitControllers(ctx context.Context, start, pull time.Duration) (problems []string) {
	began := time.Now()
	for _, part := range controllerParts {
		for run := n.Runner().Latest(part); run.PID == 0; run = n.Runner().Latest(part) {
			limit, next := start, "read its log there: "+run.Log
			if run.Log == "" {
				limit, next = pull, "its image may be missing; the kubelet's log says why: journalctl -u kubelet"
			}
			if time.Since(began) > limit || deadline.Sleep(ctx, time.Second/4) != nil {
				problems = append(problems, fmt.Sprintf("%s does not run on %s; %s", part, n.Member, next))
				break
			}
		}
	}
	return problems
}

// bareError is [ErrReturned] on a node that had no old data.
type bareError struct{ error }

func (e bareError) Unwrap() error { return e.error }

func (e bareError) Error() string {
	return strings.Replace(e.error.Error(), ErrReturned.Error(), "the rebuild was given up, and the control plane stays stopped", 1)
}

// worded returns the result of a recovery in words that are true on this node.
func (r *run) worded(err error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.journal.State.Bare && errors.Is(err, ErrReturned) {
		return bareError{err}
	}
	return err
}
