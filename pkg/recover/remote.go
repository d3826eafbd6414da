package recover

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

// This part of the package starts a recovery on all control plane nodes from another machine, and follows it.
//
// It needs only a root [node.Shell] on each node: by SSH, or through a pod. [OpenNodes] copies this program there, and looks at
// what is left. A pure function chooses a [RemoteJob] for each node, and [RunOnNodes] starts them. From then on the nodes don't need
// the caller: they work as if a person had started package recover on each. [ServeCaller] is the nodes' side.

// Home is the folder on each node that has this program, and the job with its log.
const Home = node.Home

// Program is where each node has this program.
const Program = Home + "/" + node.Program

// ErrProgram means that the program to copy can't run on a node.
var ErrProgram = node.ErrBuild

// remoteAnswerLimit is how long a node may take to answer a short request. It includes the start of a pod.
const remoteAnswerLimit = 3 * time.Minute

// workLimit is how long a node may be silent. It takes the longest to verify a large backup on a slow disk.
const workLimit = 30 * time.Minute

// Remote is a control plane node that has answered.
type Remote struct {
	Look
	// Request is the request of the node's last job, until a caller has shown how it ended.
	Request string `json:"request,omitempty"`
	// Apart means that its etcd has become a cluster of one, with a lower revision than another node. Its data isn't used.
	Apart bool `json:"apart,omitempty"`
	// Examines is always true. It is part of the JSON that scripts read.
	Examines bool `json:"examines,omitempty"`
	// Now is the node's time when it answered, and Ahead how far that was ahead of this machine's.
	Now   time.Time     `json:"now,omitzero"`
	Ahead time.Duration `json:"-"`

	shell node.Shell
	job   *RemoteJob // the job to start
}

// OpenNodes copies a program to each target that doesn't have it, and looks at the node. It returns the nodes that have
// answered, the one with the newest data first, and why the others have not.
func OpenNodes(ctx context.Context, targets []node.Target, own *node.Binary, notice func(string)) (nodes []*Remote, failed []error) {
	nodes = make([]*Remote, len(targets))
	failed = own.Install(ctx, targets, Program, notice, func(i int) error {
		n := &Remote{shell: targets[i].Shell}
		found, err := askNode(ctx, n, lookCall, none{})
		if err != nil {
			return err
		}
		n.Look, n.Request, n.Examines, n.Now = found.Look, found.Request, true, found.Now
		if host := targets[i].Host; host != "" && host != n.Host {
			return fmt.Errorf("this is a node of another cluster: its etcd has the address %s, not %s", n.Host, host)
		}
		nodes[i], n.Ahead = n, time.Until(n.Now)
		return nil
	})
	nodes = slices.DeleteFunc(nodes, func(n *Remote) bool { return n == nil })
	order(nodes)
	return nodes, failed
}

// trailOf is [Node.ownTrail] on another machine.
func trailOf(ctx context.Context, n *Remote) (Trail, error) {
	return askNode(ctx, n, trailCall, none{})
}

func (n *Remote) callee() node.Callee {
	return node.Callee{Shell: n.shell.UnlessSilent(workLimit), Program: Program}
}

// askNode sends a short request.
func askNode[Q, A any](ctx context.Context, n *Remote, call node.Call[Q, A], request Q) (A, error) {
	return call.Ask(ctx, n.callee(), deadline.Scale(ctx, remoteAnswerLimit), request)
}
