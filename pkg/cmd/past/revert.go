package past

import (
	"cmp"
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
)

const diffExample = `  # What changed in the last two minutes?
  kubectl etcd diff deployment/web -n shop --at 2m

  # Which objects were created, changed or deleted in the last two minutes?
  kubectl etcd diff --at 2m`

const revertLong = `Shows what changed in an object since an earlier time, asks, and changes it back through the API server. Then it
reads the object again. If that is not as it was, or is being deleted, the exit code is 1. Fields that
can't change, such as a Service's address, are left out and named.

The fields get their earlier managers, so that the next helm upgrade has no conflict.
Nothing happens if the object is changed by someone else meanwhile. For deleted objects use undelete.

It also takes several names, a type, a label, a manifest, or a namespace with all that is in it. It then leaves out
what controllers own and Helm's records, and deletes nothing. To take back only one command's changes, use undo.

` + withoutEtcd

const revertExample = `  # Undo the changes of the last two minutes
  kubectl etcd revert configmap/settings -n shop --at 2m

  # Give all Deployments of a namespace their earlier content
  kubectl etcd revert deployments -n shop --at 2m`

// revertOptions are the options of "kubectl etcd diff" and "kubectl etcd revert".
type revertOptions struct {
	undeleteOptions
	change bool // true for revert
}

// NewDiffCommand builds "kubectl etcd diff".
func NewDiffCommand(s *cli.Session) *cobra.Command {
	o := &revertOptions{undeleteOptions: undeleteOptions{objectOptions: newObjectOptions(s)}}
	c := o.command(&cobra.Command{
		Use: "diff [TYPE/NAME] --at TIME", Short: "Compare an object, or all, with an earlier state", Example: diffExample,
		Long: "Shows what changed in an object since an earlier time. Values of Secrets are not shown.\n\n" +
			"Without an object, it lists all that was created, changed or deleted since, in all namespaces or in the one of -n.\n\n" + withoutEtcd,
	})
	declareObject(s, c, "at namespace")
	return c
}

// NewRevertCommand builds "kubectl etcd revert".
func NewRevertCommand(s *cli.Session) *cobra.Command {
	o := &revertOptions{undeleteOptions: undeleteOptions{objectOptions: newObjectOptions(s)}, change: true}
	o.writes = true
	c := &cobra.Command{
		Use: "revert TYPE/NAME... --at TIME", Short: "Change objects back to their earlier state", Example: revertExample,
		Long: revertLong,
	}
	cli.AddCheck(c.Flags(), &o.force, rerun.OtherCluster, "the etcd or backup may not be your kubeconfig's")
	cli.AddCheck(c.Flags(), &o.deletesData, rerun.DataLoss, "a StatefulSet's claims or the fields of custom resources may be lost")
	c.Flags().BoolVarP(&o.everywhere, "all-namespaces", "A", false, "with a type or --selector: change back objects in all namespaces")
	o.command(c)
	c.Flags().BoolVar(&o.dryRun, "dry-run", false, "show the difference, and change nothing")
	cli.AddYes(c.Flags(), &o.yes)
	c.Flags().StringVarP(&o.labels, "selector", "l", "", "change back the objects that had or have these `LABELS`, such as app=web")
	c.Flags().StringArrayVar(&o.manifests, "manifest", nil, "change back the objects in this `FILE`, folder or URL; - reads the standard input")
	c.Flags().BoolVarP(&o.recursive, "recursive", "R", false, "with --manifest: also read subfolders")
	declareObject(s, c, "at dry-run manifest overrule=data-loss overrule=other-cluster selector",
		cli.Mode{Name: "with --manifest", On: cli.With("manifest"), Owns: "recursive"},
		cli.Mode{Name: "without --manifest and -n", On: cli.Without("manifest namespace"), Uses: "all-namespaces"},
		cli.Mode{Name: "without -A", On: cli.Without("all-namespaces"), Uses: "namespace"})
	return c
}

func (o *revertOptions) command(c *cobra.Command) *cobra.Command {
	if c.Args = cobra.RangeArgs(0, 2); o.change {
		c.Args = func(c *cobra.Command, args []string) error {
			if c.Flags().Changed("selector") || c.Flags().Changed("manifest") {
				return nil
			}
			return cobra.MinimumNArgs(1)(c, args)
		}
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		if o.at == "" && o.file == "" {
			return cli.BadMoment(errors.New("--at is missing: say how long ago, such as 1h, or the time, such as 14:03"), "--at")
		}
		if o.change && o.meansSeveral(args) {
			return o.revertAll(c, args)
		}
		if len(args) == 0 {
			if err := o.completeType(""); err != nil {
				return err
			}
			o.moment = cmp.Or(o.moment, source.Latest())
			return o.withTarget(c.Context(), o.runAll)
		}
		if err := o.objectOptions.complete(args); err != nil {
			return err
		}
		o.moment = cmp.Or(o.moment, source.Latest())
		return o.withTarget(c.Context(), o.run)
	}
	c.Flags().StringVar(&o.at, "at", "", "earlier `TIME`: 14:03, 1h (one hour ago), 2026-07-25T14:30:00Z or a revision (with --from-file, default its end)")
	o.addObject(c.Flags(), earlierFile)
	return c
}

func (o *revertOptions) run(ctx context.Context, cluster *connect.Cluster, target planner.Target) error {
	env, err := o.env(ctx, cluster)
	if err != nil {
		return err
	}
	if o.change {
		return o.revert(ctx, undo.RevertOptions{Env: env, Target: target, At: o.moment, OtherCluster: o.force, DryRun: o.dryRun})
	}
	comparison, err := undo.Compare(ctx, env, target, o.moment)
	if err != nil {
		return err
	}
	if o.Format.Structured() {
		return o.printStructured(*comparison)
	}
	if comparison.Diff != "" && !o.ScreenOn(o.Out).TTY { // another program reads it
		return showDifference(ctx, o.Session, o.Stdout(), *comparison)
	}
	if err := o.show(ctx, *comparison); err != nil {
		return err
	}
	return o.besideDiff(func(s *render.Screen) { viewCompared(s, *comparison) })
}

// revert shows the difference, asks, and changes the object back.
func (o *revertOptions) revert(ctx context.Context, options undo.RevertOptions) error {
	plan, err := undo.PrepareRevert(ctx, options)
	if err != nil {
		return err
	}
	if err := o.show(ctx, plan.Comparison); err != nil {
		return err
	}
	for _, w := range plan.Warnings {
		o.Warn(w)
	}
	if err := o.besideDiff(func(s *render.Screen) { viewRevertPlan(s, plan, o.dryRun) }); err != nil {
		return err
	}
	if err := o.askForRevert(ctx, plan, options.Target); err != nil {
		return err
	}
	result, err := undo.Revert(ctx, plan)
	switch {
	case result.Remaining != nil:
		o.Noticef("after the change, this still differs:")
		err = errors.Join(o.show(ctx, *result.Remaining), err)
	case err != nil && !result.Changed:
		return err
	case err == nil && result.Changed:
		result.ForTheRest = result.ForTheRest.With(o.HintFlags)
		err = o.besideDiff(func(s *render.Screen) { viewReverted(s, result) })
	}
	return errors.Join(o.printStructured(result.Comparison), err)
}

// askForRevert asks for confirmation. At a terminal, it asks again if the change can destroy data.
func (o *revertOptions) askForRevert(ctx context.Context, plan *undo.RevertPlan, target planner.Target) (err error) {
	if !plan.Writes {
		return nil
	}
	question := "Change " + target.Describe() + " back?"
	if plan.OnlyManagers {
		question = "Give them back to their earlier managers?"
	}
	plan.DeletesData = o.deletesData
	err = o.Agreed(ctx, question, o.yes)
	if answered := o.yes || o.deletesData; err != nil || answered || plan.Risk == "" {
		return err
	}
	plan.DeletesData, err = o.Confirm(ctx, "Do it although data may be lost? No undo brings that back.")
	return err
}

// show shows the header and the difference. If the standard output is for a program, people need them only around a change.
func (o *revertOptions) show(ctx context.Context, c undo.Comparison) error {
	if o.Format.Structured() && o.dryRun {
		return nil
	}
	if err := o.besideDiff(func(s *render.Screen) { viewDiffHeader(s, c) }); err != nil || c.Diff == "" {
		return err
	}
	if o.Format.Structured() {
		return showDifference(ctx, o.Session, o.ErrOut, c)
	}
	return showDifference(ctx, o.Session, o.Stdout(), c)
}

// besideDiff shows the words before or after a diff. They share the standard output with it only at a terminal.
func (o *revertOptions) besideDiff(view func(*render.Screen)) error {
	if o.ScreenOn(o.Out).TTY {
		return o.ShowPlan(view)
	}
	return o.aside(view)
}

// printStructured prints the result, if the standard output is for a program.
func (o *revertOptions) printStructured(c undo.Comparison) error {
	if !o.Format.Structured() {
		return nil
	}
	return o.PrintData(render.Object{Kind: "ObjectDifference", Name: c.Object.Name, Value: c})
}
