package past

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

const undeleteExample = `  # What was deleted in the last minutes? No backup is needed
  kubectl etcd undelete

  # Bring back all that was deleted in the last two minutes
  kubectl etcd undelete --since 2m

  # Bring back a namespace, a CRD with its custom resources, or an object with all that it owned
  kubectl etcd undelete namespace/shop
  kubectl etcd undelete crd/widgets.example.com deployment/web -n shop

  # Bring back the deployments with a label, or what a manifest names
  kubectl etcd undelete deployments -l app=web -n shop
  kubectl etcd undelete --manifest app.yaml

  # Deleted longer ago: from an archive with its older full backups, or from a snapshot file
  kubectl etcd undelete namespace/shop --archive archive --identity archive-key.txt
  kubectl etcd undelete namespace/shop --from-file snapshot.db`

const undeleteLong = `Brings back deleted objects as they were, nearly all with their UIDs, with everything in them and all they
owned. Without arguments, it lists what was deleted. etcd itself remembers the last 5 to 10 minutes, so
this needs no backup. What was deleted outside of Kubernetes, such as a disk, does not come back.
It writes directly to etcd, past admission and the audit log. --yes also ends deletions that are stuck.

If a volume, a claim or a custom resource is stuck in Terminating, its deletion is cancelled. Other
existing objects are never overwritten. If something stays deleted, the exit code is 1.
What the API server can't read, such as a Secret whose key was replaced, is not left in etcd.
If the command is interrupted, run it again to bring back the rest.

With --through-api, the objects are created through the API server instead, with new UIDs.`

// undeleteOptions are the options of "kubectl etcd undelete".
type undeleteOptions struct {
	objectOptions
	choosing
	labels     string
	selector   undelete.Selector
	throughAPI bool
	force      bool
	dryRun     bool
	yes        bool
	wait       time.Duration
	early      bool // wait is only a limit
}

// NewUndeleteCommand builds "kubectl etcd undelete".
func NewUndeleteCommand(s *cli.Session) *cobra.Command {
	o := &undeleteOptions{objectOptions: newObjectOptions(s)}
	c := &cobra.Command{
		Use: "undelete [TYPE/NAME...]", Short: "List what was deleted, and bring it back",
		Long: undeleteLong, Example: undeleteExample, Args: cobra.ArbitraryArgs,
		RunE: func(c *cobra.Command, args []string) error {
			if err := o.complete(c.Context(), args); err != nil {
				return err
			}
			if o.isEvent() {
				return cli.WithHint(errors.New("undelete does not bring back events, because Kubernetes writes new ones"),
					"see what an event said: %s", command.New(command.Cluster, "history", "event/NAME"))
			}
			if o.throughAPI && (len(o.Endpoints) > 0 || o.OnNode) {
				return cli.AgainWithout(cli.Usagef("--through-api can't be combined with --endpoints or --on-node: leave out --through-api"), "--through-api")
			}
			if o.early = !c.Flags().Changed("wait"); o.early {
				o.wait = time.Minute
			}
			o.writes = true
			return o.withTarget(c.Context(), o.run) // without a certificate, the etcdctl in the pod can write too
		},
	}
	flags := c.Flags()
	flags.StringVar(&o.since, "since", "", "bring back all that was deleted from this `TIME` or revision on: 5m, 14:03")
	flags.StringVar(&o.until, "until", "", "leave out what was deleted after this `TIME` or revision")
	flags.StringArrayVar(&o.manifests, "manifest", nil, "bring back the objects in this `FILE`, folder or URL; - reads the standard input")
	flags.BoolVarP(&o.recursive, "recursive", "R", false, "with --manifest: also read subfolders")
	flags.BoolVar(&o.all, "all", false, "include what Kubernetes has cleaned up, such as finished Jobs")
	flags.StringVarP(&o.labels, "selector", "l", "", "bring back the deleted objects that had these `LABELS`, such as app=web")
	flags.BoolVarP(&o.everywhere, "all-namespaces", "A", false, "with --selector or --since: bring back objects in all namespaces")
	flags.StringVar(&o.at, "at", "", "bring back what existed at this `TIME`: 14:03, 1h, 2026-07-25T14:30:00Z or a revision (default just before the deletion)")
	cli.AddCheck(flags, &o.force, rerun.OtherCluster, "the etcd or backup may not be your kubeconfig's")
	o.addObject(flags, earlierFile)
	flags.BoolVar(&o.throughAPI, "through-api", false, "create the objects through the API server, with new UIDs, instead of writing to etcd")
	flags.BoolVar(&o.dryRun, "dry-run", false, "show what would come back, and change nothing")
	cli.AddYes(flags, &o.yes)
	flags.Lookup("yes").Usage += ", and on removing objects that are stuck in deletion"
	flags.DurationVar(&o.wait, "wait", 0, "`TIME` to check that the objects stay; 0 to skip the check (default until they are safe)")
	declareUndelete(s, c)
	return c
}

// complete accepts one object, several names of one type, a type with --selector, or what completeSeveral accepts.
func (o *undeleteOptions) complete(ctx context.Context, args []string) (err error) {
	if o.labels != "" {
		if o.selector.Labels, err = labels.Parse(o.labels); err != nil {
			return cli.RunThis(cli.Usagef("--selector %q: %v", o.labels, err), rerun.Set("--selector", rerun.Selector))
		}
	}
	if o.wantsSeveral(args) {
		return o.completeSeveral(ctx, args)
	}
	kind, name, named := strings.Cut(args[0], "/")
	if o.labels != "" {
		if named || len(args) > 1 {
			return cli.Usagef("--selector chooses the objects: name only their type").Hint("run this: %s", rerun.For(rerun.Type))
		}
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
			_, arg, _ = strings.Cut(arg, "/")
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
	// DeletedAgain were written, and are missing at the end of the check.
	DeletedAgain []undelete.Object `json:"deletedAgain,omitempty"`
	// Result is the verdict, and Missing are the objects that are not back. A dry run has neither.
	Result  result          `json:"result,omitempty"`
	Missing []undelete.Left `json:"missing,omitempty"`
	// UnreadFiles are the errors of the files of --manifest that can't be read. Their objects may be missing.
	UnreadFiles []string `json:"unreadFiles,omitempty"`
	// Unchecked means that the check was interrupted. The exit code says so too.
	Unchecked bool `json:"-"`
}

// result is the verdict of an undelete.
type result string

const (
	resultOK         result = "ok"
	resultIncomplete result = "incomplete"
	resultUnchecked  result = "not checked"
)

// judged returns the undeletion with its verdict.
func (d undeletion) judged() undeletion {
	switch d.Missing = d.missing(); {
	case len(d.Missing)+len(d.UnreadFiles) > 0:
		d.Result = resultIncomplete
	case d.Unchecked:
		d.Result = resultUnchecked
	default:
		d.Result = resultOK
	}
	return d
}

// missing returns the objects that are not back in the end.
func (d undeletion) missing() []undelete.Left {
	left := d.Plan.StillDeleted(*cmp.Or(d.Outcome, &undelete.Outcome{}))
	for _, o := range d.DeletedAgain {
		left = append(left, undelete.Left{Object: o, Reason: "it was deleted again"})
	}
	return left
}

func (o *undeleteOptions) run(ctx context.Context, cluster *connect.Cluster, target undelete.Target) (err error) {
	target.Selector, target.Cancels = o.selector, !o.throughAPI
	client, err := o.etcd(ctx, cluster)
	if err != nil {
		return err
	}
	u := &undeleter{undeleteOptions: o, cluster: cluster, client: client, target: target}
	if !o.lists {
		if err := u.checkAPI(ctx); err != nil {
			return err
		}
	}
	u.showMarks()
	defer func() { err = errors.Join(err, u.close()) }()
	defer u.nameChanges()
	defer func() {
		if errors.Is(err, past.ErrNotDeleted) {
			u.nameUnknownMarks(ctx, 0)
		}
	}()
	if o.several {
		return u.runSeveral(ctx)
	}
	plan, err := u.findPlan(ctx)
	if err != nil {
		return cmp.Or(u.explainStuck(ctx, err), u.explainExisting(ctx, u.explainPlan(u.withNearest(ctx, err), target)))
	}
	if err := u.checkOverwritten(ctx, plan); err != nil {
		return err
	}
	return u.carryOut(ctx, plan)
}

// carryOut shows a plan, asks, and brings the objects back.
func (u *undeleter) carryOut(ctx context.Context, plan *undelete.Plan) error {
	o := u.undeleteOptions
	if _, running := u.then.(undelete.Etcd); !running {
		_, u.backupEnd, _ = u.then.Bounds(ctx) // only for a hint
	}
	if err := u.findOmissions(ctx, plan); err != nil {
		return err
	}
	plan, err := u.offerOmissions(ctx, plan)
	if err != nil {
		return err
	}
	plan, err = u.withoutUnreadable(ctx, plan)
	if err != nil {
		return err
	}
	u.noteKept(plan)
	u.nameUnknownMarks(ctx, plan.RevisionOf(undelete.Object{}))
	u.planned = len(plan.Objects)+len(plan.NewUID) > 0
	u.forgettable = len(plan.NewUID) > 0 || slices.ContainsFunc(plan.Objects, isGone)
	err = undelete.Admit(ctx, plan, u.mode, o.rehearse)
	if refused, ok := errors.AsType[*undelete.RefusedError](err); ok {
		u.nameRest()
		return cli.WithHint(fmt.Errorf("%s, because the API server refused %s in a dry run: %s", u.nothingDone(), nameOfTarget(plan.Target), refused.Reason),
			"remove the cause, then run this again: %s", u.same())
	}
	if err != nil {
		return err
	}
	plan.Say = func(text string) { o.Noticef("%s", text) }
	if o.dryRun && u.waited != nil {
		o.NoticeWrapped("note: %s is still being deleted; without --dry-run, the command waits for that, and offers to end it if it is blocked", u.nameOfGoing())
	}
	if o.dryRun || !u.planned {
		err := o.print(undeletion{Plan: plan})
		if o.dryRun {
			u.nameRest()
			return err
		}
		left := u.stillDeleted(plan, undelete.Outcome{})
		u.missing = left != nil
		return errors.Join(err, left)
	}
	if err := u.ask(ctx, plan); err != nil {
		return err
	}
	return u.bringBack(ctx, plan)
}

// withoutUnreadable returns a plan that writes no value of which it is known that the API server can't read it.
func (u *undeleter) withoutUnreadable(ctx context.Context, plan *undelete.Plan) (*undelete.Plan, error) {
	if u.mode != undelete.Direct {
		return plan, nil
	}
	api, err := u.api()
	if err != nil {
		return nil, err
	}
	intact, err := undelete.Unmarked(ctx, api, u.client, plan)
	if err != nil {
		return nil, err
	}
	if intact != plan {
		plan, u.omitted = intact, undelete.AddDeletions(intact, u.omitted)
	}
	unreadable := undelete.FindUnreadable(ctx, api, u.client, plan)
	if len(unreadable) == 0 {
		return plan, nil
	}
	plan, err = plan.Without(ctx, unreadable, u.client)
	if err != nil {
		return nil, err
	}
	u.omitted = undelete.AddDeletions(plan, u.omitted)
	return plan, nil
}

func isGone(o undelete.Object) bool { return o.Held == "" }

// rehearse tries the plan in a server-side dry run.
func (o *undeleteOptions) rehearse(ctx context.Context, plan *undelete.Plan) ([]undelete.Left, error) {
	api, err := o.api()
	if err != nil {
		return nil, err
	}
	return api.Rehearse(ctx, plan)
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

// keepHistory is for a command that ends without having brought back what etcd still remembers.
var keepHistory = command.Textf("etcd forgets what was deleted after 5 to 10 minutes; a snapshot keeps it for --from-file, so take one now: %s",
	command.New(command.Cluster, "backup"))

func (u *undeleter) explainPlan(err error, target undelete.Target) error {
	o := u.undeleteOptions
	what, was := nameOfTarget(target), "was not"
	if len(target.Selector.Names) > 0 {
		was = "were not all"
	} else if target.Name == "" {
		was = "were not"
	}
	switch {
	case errors.Is(err, past.ErrNotDeleted) && u.searchedPart() && u.named == "":
		return cli.WithHints(fmt.Errorf("%s: %w", what, err),
			command.Textf("only the archive's last full backup and the changes after it were searched; look further back: %s", rerun.Set("--at", rerun.Moment)),
			command.Textf("or name each object alone; see what is missing: %s", u.again()))
	case errors.Is(err, past.ErrNotDeleted) && o.spec.Archive.Found(): // without a time, tail would follow the running etcd
		return cli.WithHint(fmt.Errorf("%s: %w", what, err), "look for the name, and for the time: %s", command.New(command.Archive, "tail", "--deletes", "--since", "2d"))
	case errors.Is(err, past.ErrNotDeleted) && o.file != "":
		return cli.WithHints(fmt.Errorf("%s: %w", what, err), command.Textf("see what the snapshot has and the cluster lacks: %s", u.again()),
			command.Textf("if it is newer than the snapshot, etcd may still remember it: %s", rerun.Without("--from-file")))
	case errors.Is(err, past.ErrNotDeleted) && (o.spec.NamesBackup() || o.at != ""):
		return cli.WithHint(fmt.Errorf("%s: %w", what, err), "look for the name, and for the time: %s", command.New(command.Archive, "tail", "--deletes"))
	case errors.Is(err, past.ErrNotDeleted):
		return cli.WithHints(fmt.Errorf("%s %s deleted in the time that etcd remembers: %w", what, was, err), append(u.meantHint(),
			command.Textf("etcd remembers 5 to 10 minutes; look for an older state in your backups: %s", cli.SeeBackups),
			command.Textf("bring it back from an archive: %s", rerun.Set("--archive", rerun.Location)),
			command.Textf("to keep every change from now on: %s", cli.InstallAgent))...)
	case errors.Is(err, past.ErrForgotten):
		return cli.WithHint(fmt.Errorf("%s: %w", what, err), "look for an older state in your backups: %s", cli.SeeBackups)
	case errors.Is(err, undelete.ErrTerminating):
		get := []string{"kubectl", "get", target.ResourceName() + "/" + target.Name, "-o", "yaml"}
		if target.Namespace != "" {
			get = append(get, "-n", target.Namespace)
		}
		return cli.WithHints(fmt.Errorf("%s: %w", what, err), keepHistory, command.Textf("see what it waits for: %s", command.Join(get)))
	}
	return err
}
