package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// recoverAll is recover from another machine.
func (o *recoverOptions) recoverAll(ctx context.Context) error {
	request := o.request()
	if o.source.fromFile != "" { // before anything is started
		if err := request.OpenFile(ctx); err != nil {
			return err
		}
		defer request.File.Close() //nolint:errcheck // only read
	}
	return o.onAllNodes(ctx, request.File, func(nodes []*recover.Remote) error { return o.recoverNodes(ctx, nodes, request) })
}

// recoverNodes shows the nodes and the plan, asks, and runs it.
func (o *recoverOptions) recoverNodes(ctx context.Context, nodes []*recover.Remote, request recover.Request) (err error) {
	plan, err := recover.PlanCluster(ctx, nodes, request)
	if err != nil || plan.Earlier != nil {
		_ = o.ShowPlan(func(s *render.Screen) { viewTroubledNodes(s, nodes) }) // the refusal or the result counts
	}
	if err != nil {
		return o.explainRefusal(err, nodes)
	}
	defer func() {
		if closeErr := plan.Close(ctx); closeErr != nil {
			err = errors.Join(err, closeErr)
		}
	}()
	switch earlier := plan.Earlier; {
	case earlier == nil:
		if err := o.printRecoverPlan(ctx, plan); err != nil || o.dryRun {
			return err
		}
	case earlier.UnderWay:
		o.Noticef("a recovery to revision %d is under way", earlier.Revision)
	default:
		o.Noticef("the nodes went on after this command was interrupted, so no new recovery is started; wait for their result")
	}
	if o.dryRun {
		return o.printOutcome("underWay", cli.NothingChanged)
	}
	if err := o.agreeTo(ctx, plan.Question); err != nil {
		return err
	}
	return o.finish(plan.Run(ctx))
}

// agreeTo asks a plan's question, if it has one.
func (o *recoverOptions) agreeTo(ctx context.Context, question string) error {
	return o.Agreed(ctx, question, o.yes || question == "")
}

func (o *recoverOptions) printRecoverPlan(ctx context.Context, plan *recover.ClusterPlan) error {
	if o.dryRun && o.Format.Structured() {
		return o.PrintData(render.Object{Kind: "RecoveryPlan", Name: "main", Value: plan})
	}
	shown := o.clusterPlanOf(ctx, plan)
	return o.ShowPlan(func(s *render.Screen) {
		o.viewPlan(s, shown)
		if o.dryRun {
			cli.NothingChanged(s)
		}
	})
}

// finish shows how a recovery has ended.
func (o *recoverOptions) finish(result recover.Result, err error) error {
	switch {
	case errors.Is(err, recover.ErrReturned) && !errors.Is(err, recover.ErrNotReady):
		return command.WithHint(err, "remove the cause before you try again; to see whether all nodes work: %s", o.sameWay("status"))
	case errors.Is(err, recover.ErrLate):
		return command.WithHint(err, "to go back to the old data now: %s", rerun.Same())
	case err != nil:
		return err
	case result.GivenUp && !result.KeepsOldData:
		return o.printOutcome("givenUp", func(s *render.Screen) {
			s.Result(render.Warn, "given up", "the rebuild has ended, and the control plane stays stopped")
			s.Note("recover with --rebuild starts it over", render.Plain)
		})
	case result.GivenUp:
		return o.printOutcome("givenUp", func(s *render.Screen) {
			s.Result(render.Warn, "given up", "the recovery has ended, and the old data is in place")
			s.Note("see whether it works: "+hint.SeeStatus.With(o.HintFlags), render.Plain)
		})
	case result.Proof == nil: // the node that was to test it is gone
		o.Warn(warning.Advisory(warning.Verdict, "the nodes have finished, but no test of the result was seen; check it: %s", hint.SeeStatus))
		return cmp.Or[error](o.printOutcome("untested", func(*render.Screen) {}), cli.ExitWith(cli.ExitFindings))
	case result.KeepsOldData:
		return o.printProof(result.Proof, o.wayBack())
	}
	return o.printProof(result.Proof, "")
}

// wayBack says how to undo a recovery.
func (o *recoverOptions) wayBack() string {
	return command.Textf("the old data is kept; to go back to it: %s", o.sameMachine("undo")).String()
}

// sameWay returns a recover command that reaches the nodes the same way as this one.
func (o *recoverOptions) sameWay(args ...string) command.Command {
	sameWay := slices.Concat([]string{"recover"}, args, o.KubeFlags())
	for _, flag := range [][]string{{"--ssh", strings.Join(o.ssh, ",")}, {"--helper-image", o.image}, {"--program", o.program}} {
		if flag[1] != "" {
			sameWay = append(sameWay, flag...)
		}
	}
	if o.Port != recover.DefaultPort && slices.Contains(args, "undo") {
		sameWay = append(sameWay, "--port", fmt.Sprint(o.Port))
	}
	return command.New(command.Nothing, sameWay...)
}
