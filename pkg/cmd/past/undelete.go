package past

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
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

With --through-api, the objects are created through the API server instead, with new UIDs. That also
happens if etcd is hidden, as on EKS, GKE and AKS, or you may not reach it. It needs only your own rights.`

// undeleteOptions are the options of "kubectl etcd undelete".
type undeleteOptions struct {
	deletesData bool // the steps that can destroy data need no question
	objectOptions
	choosing
	labels   string
	selector planner.Selector
	force    bool
	dryRun   bool
	yes      bool
	wait     time.Duration
	early    bool // wait is only a limit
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
				return command.WithHint(errors.New("undelete does not bring back events, because Kubernetes writes new ones"),
					"see what an event said: %s", command.New(command.Cluster, "history", "event/NAME"))
			}
			if err := o.completeWriting(c); err != nil {
				return err
			}
			o.needs = o.question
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

// completeWriting checks the flags that say how objects are written.
func (o *undeleteOptions) completeWriting(c *cobra.Command) error {
	if o.throughAPI && (len(o.Endpoints) > 0 || o.OnNode) {
		return cli.AgainWithout(cli.Usagef("--through-api can't be combined with --endpoints or --on-node: leave out --through-api"), "--through-api")
	}
	o.writes, o.early = true, !c.Flags().Changed("wait")
	if o.early {
		o.wait = time.Minute
	}
	return nil
}

func (o *undeleteOptions) completeLabels() (err error) {
	if o.labels == "" {
		return nil
	}
	o.selector.Labels, err = labels.Parse(o.labels)
	if err != nil {
		return cli.RunThis(cli.Usagef("--selector %q: %v", o.labels, err), rerun.Set("--selector", rerun.Selector))
	}
	return nil
}

// complete accepts one object, several names of one type, a type with --selector, or what completeSeveral accepts.
func (o *undeleteOptions) complete(ctx context.Context, args []string) error {
	if err := o.completeLabels(); err != nil {
		return err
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
