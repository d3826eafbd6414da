package past

import (
	"context"
	"errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
)

func (o *undeleteOptions) run(ctx context.Context, cluster *connect.Cluster, target planner.Target) (err error) {
	options, err := o.options(ctx, cluster, target)
	if err != nil {
		return err
	}
	if o.lists {
		return o.list(ctx, options)
	}
	job, err := undo.Prepare(ctx, options)
	if err != nil {
		return explainOrder(err)
	}
	defer func() { err = errors.Join(err, job.Close()) }()
	return o.carryOut(ctx, job)
}

// options returns what the command line asks for.
func (o *undeleteOptions) options(ctx context.Context, cluster *connect.Cluster, target planner.Target) (undo.Options, error) {
	env, err := o.env(ctx, cluster)
	if err != nil {
		return undo.Options{}, err
	}
	env.User.AgreeToRemove, env.User.Checking = o.agreeToRemove, o.announceCheck
	if !o.yes && !o.dryRun && o.AtTerminal() { // --yes doesn't answer that, because the deletion may have been on purpose
		env.User.Include, env.User.TryAgain = o.include, o.tryAgain
	}
	target.Selector = o.selector
	names, err := o.resolveNames(ctx, target.Prefix(), o.names)
	selection := undo.Selection{
		Target: target, Several: o.several, Names: names, Manifests: o.manifests, UnreadFiles: o.unreadFiles, Namespace: o.namespace, All: o.all,
		At:    undo.When{Moment: o.moment, Typed: o.at},
		Since: undo.When{Moment: o.first, Typed: o.since},
		Until: undo.When{Moment: o.last, Typed: o.until},
	}
	return undo.Options{Env: env, Selection: selection, ThroughAPI: o.throughAPI, OtherCluster: o.force, DryRun: o.dryRun, Check: o.wait, Early: o.early}, err
}

// explainOrder turns a period that ends before it begins into a usage error.
func explainOrder(err error) error {
	if _, ok := errors.AsType[*source.OrderError](err); ok {
		return cli.RunThis(cli.Usagef("--since is too late: %w", err), rerun.Set("--since", rerun.Moment))
	}
	return err
}

// list shows what was deleted. At a terminal, it offers to bring back the newest accident.
func (o *undeleteOptions) list(ctx context.Context, options undo.Options) (err error) {
	list, unread := undo.List(ctx, options)
	if list == nil {
		return explainOrder(unread)
	}
	defer func() { err = errors.Join(err, list.Close()) }()
	wanted, err := o.showList(ctx, list) // what was read is still shown
	if !wanted || err != nil {
		return errors.Join(err, unread)
	}
	job, err := list.PrepareNewest(ctx)
	if err != nil {
		return errors.Join(err, unread)
	}
	return o.carryOut(ctx, job)
}

// showList reports whether the user wants the plan for the newest accident.
func (o *undeleteOptions) showList(ctx context.Context, list *undo.Deletions) (bool, error) {
	err := o.Print(render.Object{Kind: "Deletions", Value: *list}, func(s *render.Screen) { viewDeletions(s, list, o.HintFlags) })
	if err != nil || o.Format.Structured() {
		return false, err
	}
	if !list.CanPrepare() || !o.AtTerminal() || o.dryRun {
		return false, nil
	}
	return o.Confirm(ctx, "Show the plan for the newest now?")
}

// carryOut shows a plan, asks, runs it, and shows the result.
func (o *undeleteOptions) carryOut(ctx context.Context, job *undo.Job) error {
	if job.Acts() && !o.dryRun {
		if err := o.ask(ctx, job.Plan); err != nil {
			return err
		}
	}
	result, err := undo.Run(ctx, job)
	if result == nil {
		return err
	}
	return errors.Join(o.print(*result), err)
}
