package pastcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/kubectl-etcd/kubectl-etcd/internal/bringback"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cli"
	"github.com/kubectl-etcd/kubectl-etcd/internal/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

const undeleteExample = `  # Bring back a namespace that was deleted a few minutes ago; no backup needed
  kubectl etcd undelete namespace/shop

  # Bring back a CustomResourceDefinition with all its custom resources
  kubectl etcd undelete crd/widgets.example.com

  # Bring back one object with everything that it owned
  kubectl etcd undelete deployment/web -n shop

  # Bring back every deployment with this label that was deleted
  kubectl etcd undelete deployments -l app=web -n shop

  # Show what would come back
  kubectl etcd undelete namespace/shop --dry-run

  # Deleted longer ago: from an archive, or from a snapshot file
  kubectl etcd undelete namespace/shop --archive archive --identity archive-key.txt
  kubectl etcd undelete namespace/shop --from-file snapshot.db`

const undeleteLong = `Brings back a deleted object exactly as it was, with everything in it and everything it owned.
etcd itself remembers the last 5 to 10 minutes, so this needs no backup.
What was deleted outside of Kubernetes, such as a disk, does not come back.

Several objects of one type come back by their names, or by --selector.

The objects keep their UIDs, so volumes bind to their claims again. Existing objects are never
overwritten. If the command is interrupted, run it again to bring back the rest.

The objects are written directly to etcd, so admission controllers and the API server's audit log don't
see it. With --through-api they are created through the API server instead, with new UIDs.`

// undeleteOptions are the options of "kubectl etcd undelete".
type undeleteOptions struct {
	objectOptions
	labels     string
	selector   undelete.Selector
	throughAPI bool
	dryRun     bool
	yes        bool
	wait       time.Duration
}

// NewUndeleteCommand builds "kubectl etcd undelete".
func NewUndeleteCommand(s *cli.Session) *cobra.Command {
	o := &undeleteOptions{objectOptions: newObjectOptions(s)}
	c := &cobra.Command{
		Use: "undelete TYPE/NAME", Short: "Bring back a deleted namespace, CRD or object",
		Long: undeleteLong, Example: undeleteExample, GroupID: cli.GroupBackup, Args: cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := o.complete(args); err != nil {
				return err
			}
			if o.isEvent() {
				return cli.WithHint(errors.New("undelete does not bring back events, because Kubernetes writes new ones"),
					"see what an event said: %s", command.New(command.Cluster, "history", "event/NAME"))
			}
			if o.throughAPI && (len(o.Endpoints) > 0 || o.OnNode) {
				return cli.AgainWithout(cli.Usagef("--through-api can't be combined with --endpoints or --on-node: leave out --through-api"), "--through-api")
			}
			return o.run(c.Context())
		},
	}
	flags := c.Flags()
	flags.StringVarP(&o.labels, "selector", "l", "", "bring back all deleted objects of the type that had these `LABELS`, such as app=web")
	flags.BoolVarP(&o.everywhere, "all-namespaces", "A", false, "with --selector: bring back objects in all namespaces")
	o.addObject(flags, "bring back what existed at this `TIME`: 14:03, 1h, 2026-07-25T14:30:00Z or a revision (default just before the deletion)")
	flags.BoolVar(&o.throughAPI, "through-api", false, "create the objects through the API server, with new UIDs, instead of writing to etcd")
	flags.BoolVar(&o.dryRun, "dry-run", false, "show what would come back, and change nothing")
	cli.AddYes(flags, &o.yes)
	flags.DurationVar(&o.wait, "wait", time.Minute, "`TIME` to check that the objects stay; 0 to skip the check")
	return c
}

// complete accepts one object, several names of one type, or a type with --selector.
func (o *undeleteOptions) complete(args []string) error {
	kind, name, named := strings.Cut(args[0], "/")
	if o.labels != "" {
		if named || len(args) > 1 {
			return cli.Usagef("--selector chooses the objects: name only their type").Hint("run this: %s", rerun.For(rerun.Type))
		}
		selector, err := labels.Parse(o.labels)
		if err != nil {
			return cli.RunThis(cli.Usagef("--selector %q: %v", o.labels, err), rerun.Set("--selector", rerun.Selector))
		}
		o.selector.Labels = selector
		return o.completeType(kind)
	}
	if o.everywhere {
		return cli.RunThis(cli.Usagef("--all-namespaces needs --selector, such as -l app=web"), rerun.Set("--selector", rerun.Selector))
	}
	if len(args) == 1 || len(args) == 2 && !named {
		return o.objectOptions.complete(args)
	}
	if named {
		o.selector.Names = []string{name}
	}
	for _, arg := range args[1:] {
		if named {
			var ofKind string
			if ofKind, arg, _ = strings.Cut(arg, "/"); ofKind != kind {
				return cli.AgainWithout(cli.Usagef("%q and %q: name objects of one type at a time", args[0], ofKind), args[1:]...)
			}
		}
		o.selector.Names = append(o.selector.Names, arg)
	}
	if slices.ContainsFunc(o.selector.Names, func(name string) bool { return name == "" || strings.Contains(name, "/") }) {
		return cli.Usagef("%q is not TYPE/NAME, such as namespace/shop", strings.Join(args, " ")).Hint("run this: %s", rerun.For(rerun.Object))
	}
	return o.completeType(kind)
}

// undeletion is the command's result.
type undeletion struct {
	Plan    *undelete.Plan    `json:"plan"`
	Outcome *undelete.Outcome `json:"outcome,omitempty"`
}

func (o *undeleteOptions) run(ctx context.Context) (err error) {
	cluster, err := o.connectToRead(ctx) // without a certificate, the etcdctl in the pod can write too
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, cluster.Close()) }()
	target, err := o.resolve(ctx, cluster)
	if err != nil {
		return err
	}
	target.Selector = o.selector
	client, err := o.etcd(ctx, cluster)
	if err != nil {
		return err
	}
	mode, err := o.checkAPI(ctx, cluster, client, target)
	if err != nil {
		return err
	}
	u := &undeleter{undeleteOptions: o, cluster: cluster, client: client, target: target, mode: mode}
	defer func() { err = errors.Join(err, u.close()) }()
	defer u.nameRetained()
	plan, err := u.findPlan(ctx)
	if err != nil {
		return o.explainPlan(err, target)
	}
	err = bringback.Admit(ctx, plan, u.mode, o.rehearse)
	if refused, ok := errors.AsType[*bringback.RefusedError](err); ok {
		return cli.WithHint(fmt.Errorf("nothing was changed, because the API server refused %s in a dry run: %s", nameOfTarget(plan.Target), refused.Reason),
			"remove the cause, then run this again: %s", cli.SameAgain)
	}
	if err != nil {
		return err
	}
	plan.Say = func(text string) { o.Noticef("%s", text) }
	if o.dryRun || len(plan.Objects)+len(plan.NewUID) == 0 {
		err := o.print(undeletion{Plan: plan})
		if o.dryRun {
			return err
		}
		return errors.Join(err, stillDeleted(plan, undelete.Outcome{}))
	}
	if err := u.ask(ctx, plan); err != nil {
		return err
	}
	return u.bringBack(ctx, plan)
}

// rehearse tries the plan in a server-side dry run.
func (o *undeleteOptions) rehearse(ctx context.Context, plan *undelete.Plan) ([]undelete.Left, error) {
	api, err := o.api()
	if err != nil {
		return nil, err
	}
	return api.Rehearse(ctx, plan)
}

// stillDeleted is an error if something that the user named did not come back.
func stillDeleted(plan *undelete.Plan, done undelete.Outcome) error {
	left := plan.StillDeleted(done)
	if len(left) == 0 {
		return nil
	}
	return cli.WithHint(fmt.Errorf("still deleted: %s: %s", nameSome(objectsOf(left)), left[0].Reason), "remove the cause, then run this again: %s", cli.SameAgain)
}

// checkAPI returns how the objects come back. If that is without the API server, it says why, and takes the server out of
// cluster.
func (o *undeleteOptions) checkAPI(ctx context.Context, cluster *connect.Cluster, client undelete.Etcd, target undelete.Target) (bringback.Mode, error) {
	if cluster.Kubernetes == nil {
		return bringback.EtcdOnly, nil
	}
	wanted := bringback.Direct
	if o.throughAPI {
		wanted = bringback.ThroughAPI
	}
	api, err := o.api()
	if err != nil {
		return wanted, err
	}
	owns := api.Owns(ctx, client, target, 0)
	mode, err := bringback.ModeFor(wanted, owns)
	switch other := errors.Is(owns, undelete.ErrOtherCluster); {
	case err != nil && other:
		return mode, cli.WithHint(err, "run this: %s", rerun.Without("--through-api"))
	case mode == wanted:
		return mode, err
	case other:
		o.NoticeWrapped("note: the objects are written to etcd, and the API server is not used, because your kubeconfig is for another cluster; nothing to do")
	default:
		o.NoticeWrapped("note: the objects are written to etcd, and the API server is not used: %v; nothing to do", owns)
	}
	cluster.Kubernetes = nil
	return mode, nil
}

// sinceWhen adds the time at which the history begins to an error that may be due to the history
// being too short.
func (u *undeleter) sinceWhen(ctx context.Context, cause error) error {
	if u.spec.NamesArchive() || !errors.Is(cause, past.ErrNotDeleted) && !errors.Is(cause, past.ErrForgotten) {
		return cause
	}
	floor, _, err := u.then.Bounds(ctx)
	if err != nil {
		return cause
	}
	clock, err := past.FindClock(ctx, u.then, u.target.Prefix())
	if err != nil {
		return cause
	}
	since, err := clock.TimeOf(ctx, floor)
	if err != nil {
		return cause
	}
	return fmt.Errorf("%w (the history has all changes since %s)", cause, render.Time(since))
}

func (o *undeleteOptions) explainPlan(err error, target undelete.Target) error {
	what, was := nameOfTarget(target), "was"
	if target.Name == "" {
		was = "were"
	}
	switch {
	case errors.Is(err, past.ErrNotDeleted) && (o.spec.NamesBackup() || o.at != ""):
		return cli.WithHint(fmt.Errorf("%s: %w", what, err), "look for the name, and for the time: %s", command.New(command.Archive, "tail", "--deletes"))
	case errors.Is(err, past.ErrNotDeleted):
		return cli.WithHints(fmt.Errorf("%s %s not deleted in the time that etcd remembers: %w", what, was, err),
			command.Textf("etcd remembers 5 to 10 minutes; look for an older state in your backups: %s", cli.SeeBackups),
			command.Textf("to keep every change from now on: %s", cli.InstallAgent))
	case errors.Is(err, past.ErrForgotten):
		return cli.WithHint(fmt.Errorf("%s: %w", what, err), "look for an older state in your backups: %s", cli.SeeBackups)
	case errors.Is(err, undelete.ErrTerminating):
		return cli.WithHint(fmt.Errorf("%s: %w", what, err), "see what it waits for: kubectl get %s %s -o yaml", command.Quote(target.Resource), command.Quote(target.Name))
	}
	return err
}
