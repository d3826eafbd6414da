package recover

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// The requests of a caller to a node.
var (
	lookCall    = newCall[none, lookAnswer]("look")
	trailCall   = newCall[none, Trail]("trail")
	receiveCall = newCall[RemoteBackup, *Review]("receive", backupFlaws...)
	discardCall = newCall[none, none]("discard")
	askCall     = newCall[[]string, PeerAnswers]("ask") // the members at some peer URLs
	needsCall   = newCall[RemoteJob, Needs]("needs")
	examineCall = newCall[examination, []nodecheck.Obstacle]("examine")
	lossCall    = newCall[RemoteJob, *restore.LossReport]("loss")
	startCall   = newCall[RemoteJob, leadAnswer]("start")
	followCall  = newCall[followRequest, event]("follow")
	forgetCall  = newCall[none, none]("forget")
)

// none is a request or an answer without content.
type none struct{}

func newCall[Q, A any](name string, more ...node.Sentinel) node.Call[Q, A] {
	return node.Call[Q, A]{Args: []string{"recover", "serve", name}, Sentinels: slices.Concat(sentinels, more)}
}

// Work does a node's part in a recovery. It returns a proof on the node that has to make one.
type Work func(context.Context, Options) (*Proof, error)

// ServeCaller answers one request of a caller, or does the node's job. name is the argument of "recover serve".
func ServeCaller(ctx context.Context, name string, in io.Reader, out io.Writer, do Work) error {
	switch name {
	case node.RecoveryWork:
		return work(ctx, do)
	case "look":
		return lookCall.Serve(ctx, in, out, withNode(serveLook))
	case "trail":
		return trailCall.Serve(ctx, in, out, withNode(serveTrail))
	case "receive":
		return receiveCall.Stream(ctx, in, out, serveReceive)
	case "discard":
		return discardCall.Serve(ctx, in, out, withNode(serveDiscard))
	case "ask":
		return askCall.Serve(ctx, in, out, withNode(serveAsk))
	case "needs":
		return needsCall.Serve(ctx, in, out, withNode(serveNeeds))
	case "examine":
		return examineCall.Serve(ctx, in, out, withNode(serveExamine))
	case "loss":
		return lossCall.Serve(ctx, in, out, withNode(serveLoss))
	case "start":
		return startCall.Serve(ctx, in, out, serveStart)
	case "follow":
		return followCall.Stream(ctx, in, out, serveFollow)
	case "forget":
		return forgetCall.Serve(ctx, in, out, serveForget)
	}
	return fmt.Errorf("%w: this one doesn't know the request %q", ErrProgram, name)
}

// withNode gives serve the results of [Here].
func withNode[Q, A any](serve func(context.Context, *Node, *Journal, Q) (A, error)) func(context.Context, Q) (A, error) {
	return func(ctx context.Context, request Q) (answer A, err error) {
		n, journal, err := Here()
		if err != nil {
			return answer, err
		}
		return serve(ctx, n, journal, request)
	}
}

// lookAnswer has the fields of a [Remote] that the node knows.
type lookAnswer struct {
	Look    Look
	Request string
	Now     time.Time
}

func serveLook(ctx context.Context, n *Node, journal *Journal, _ none) (a lookAnswer, err error) {
	a.Request = pendingRequest()
	a.Look, err = n.Look(ctx, journal)
	a.Now = time.Now()
	return a, err
}

func serveTrail(ctx context.Context, n *Node, _ *Journal, _ none) (Trail, error) {
	return n.ownTrail(ctx)
}

func serveReceive(ctx context.Context, b RemoteBackup, data io.Reader, send func(*Review) error) error {
	n, _, err := Here()
	if err != nil {
		return err
	}
	review, err := receive(ctx, n, b, data)
	if err != nil {
		return errors.Join(err, discard(n))
	}
	return send(review)
}

func serveDiscard(_ context.Context, n *Node, _ *Journal, _ none) (none, error) {
	return none{}, discard(n)
}

func serveAsk(ctx context.Context, n *Node, _ *Journal, peers []string) (PeerAnswers, error) {
	return askPeers(ctx, n.Runner(), peers...), nil
}

func serveNeeds(ctx context.Context, n *Node, journal *Journal, job RemoteJob) (Needs, error) {
	return n.needsOf(ctx, job.data(n, journal))
}

func serveLoss(ctx context.Context, n *Node, journal *Journal, job RemoteJob) (*restore.LossReport, error) {
	return n.Loss(ctx, job.data(n, journal))
}
