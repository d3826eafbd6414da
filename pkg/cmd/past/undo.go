package past

import (
	"context"
	"errors"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/apiserver"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/serve"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/change"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
)

const undoExample = `  # Choose one of the last actions from a list; history shows their IDs
  kubectl etcd undo

  # See what it takes to undo all of the last two minutes in a namespace
  kubectl etcd undo --since 2m -n shop --dry-run

  # Undo only what was done to Deployments
  kubectl etcd undo --since 2m deployments -n shop`

const undoLong = `Takes back a whole action, such as a helm upgrade, a kubectl apply or a kubectl scale: it changes objects back, brings
back the deleted ones, and deletes those that the action created. With --since, it takes back all actions of a period.
Types, names, -n and -l narrow both. kubectl etcd history lists the actions with their IDs.

Only the action's own fields go back. If somebody has changed one of them since, that object is left alone, and the
exit code is 1. To delete a claim, a volume, a namespace or a CRD needs its own consent, which --yes doesn't give.
If the command is interrupted, run it again. An undo is an action too, and can be undone.

` + withoutEtcd

// undoOptions are the options of "kubectl etcd undo".
type undoOptions struct {
	undeleteOptions
	id          history.ActionID
	helmStopped bool
}

// NewUndoCommand builds "kubectl etcd undo".
func NewUndoCommand(s *cli.Session) *cobra.Command {
	o := &undoOptions{undeleteOptions: undeleteOptions{objectOptions: newObjectOptions(s)}}
	c := &cobra.Command{
		Use: "undo [ID] [TYPE/NAME...]", Short: "Take back a whole action, such as a helm upgrade",
		Long: undoLong, Example: undoExample, Args: cobra.ArbitraryArgs,
		RunE: func(c *cobra.Command, args []string) error {
			if err := o.complete(args); err != nil {
				return err
			}
			if err := o.completeWriting(c); err != nil {
				return err
			}
			o.needs = o.question
			return o.withTarget(c.Context(), o.run)
		},
	}
	flags := c.Flags()
	flags.StringVar(&o.since, "since", "", "undo all that was done from this `TIME` or revision on: 5m, 14:03")
	flags.StringVar(&o.until, "until", "", "with --since: leave out what was done after this `TIME` or revision")
	flags.StringVarP(&o.labels, "selector", "l", "", "undo it only for the objects with these `LABELS`, such as app=web")
	cli.AddCheck(flags, &o.deletesData, rerun.DataLoss, "claims, volumes, namespaces and CRDs that the action created are deleted with their data")
	cli.AddCheck(flags, &o.helmStopped, rerun.Running, "Helm has not finished the action, and may still run")
	o.addObject(flags, earlierFile)
	flags.Lookup("namespace").Usage = "undo it only in this `NAMESPACE` (default all)"
	flags.BoolVar(&o.throughAPI, "through-api", false, "create deleted objects through the API server, with new UIDs, instead of writing to etcd")
	flags.BoolVar(&o.dryRun, "dry-run", false, "show the plan, and change nothing")
	cli.AddYes(flags, &o.yes)
	flags.DurationVar(&o.wait, "wait", 0, "`TIME` to wait before the objects are read again (default until they are safe)")
	declareObject(s, c, "dry-run namespace overrule=data-loss overrule=running selector since through-api wait", cli.Mode{
		Name: "with --since", On: cli.With("since"), Owns: "until",
	})
	return c
}

var seeActions = command.New(command.Cluster, "history")

// complete accepts an ID or a period, and then any types and names. At a terminal, both may be missing.
func (o *undoOptions) complete(args []string) (err error) {
	switch {
	case o.since != "":
		if len(args) > 0 && looksLikeID(args[0]) {
			return cli.AgainWithout(cli.Usagef("--since can't be combined with the ID of an action"), "--since")
		}
	case len(args) > 0:
		o.id, err = history.ParseActionID(args[0])
		if err != nil || isBuiltinType(args[0]) {
			return cli.Usagef("%q is not the ID of an action: name that first, or a period with --since", args[0]).Hint("see the IDs: %s", seeActions)
		}
		args = args[1:]
	case o.yes || !o.AtTerminal():
		return cli.Usagef("name the action to undo, because the newest one may be somebody else's").Hint("see the IDs: %s", seeActions)
	}
	if err := o.completePeriod(); err != nil || len(args) == 0 {
		return err
	}
	o.names, err = parseNames(args, o.namespace)
	return err
}

// isBuiltinType reports whether a word that could be an ID is the name of a built-in type.
func isBuiltinType(word string) bool {
	_, _, found := serve.Builtin(schema.ParseGroupResource(strings.ToLower(word)))
	return found
}

// looksLikeID reports whether a word is an ID rather than the name of a type, which hardly ever begins with a digit or has two.
func looksLikeID(word string) bool {
	_, err := history.ParseActionID(word)
	first, last := strings.IndexFunc(word, unicode.IsDigit), strings.LastIndexFunc(word, unicode.IsDigit)
	return err == nil && (first == 0 || first < last)
}

// question returns what undo needs of the API server. One action may have written to several namespaces.
func (o *undoOptions) question(context.Context, planner.Target) (question, error) {
	q := question{Options: apiserver.Options{Writes: !o.spec.NamesBackup(), Deletions: o.spec.NamesBackup()}}
	if o.since != "" {
		q.Within, q.spreads = o.namespace, q.Writes
	}
	return q, nil
}

func (o *undoOptions) run(ctx context.Context, cluster *connect.Cluster, target planner.Target) (err error) {
	options, err := o.options(ctx, cluster, target)
	if err != nil {
		return err
	}
	options.ChoseID = o.id == "" && o.since == ""
	if options.ChoseID {
		if err := o.choose(ctx, options); err != nil || o.id == "" {
			return err
		}
	}
	options.Undoes, options.ID, options.HelmStopped = true, o.id, o.helmStopped
	job, err := undo.Prepare(ctx, options)
	if err != nil {
		return explainOrder(err)
	}
	defer func() { err = errors.Join(err, job.Close()) }()
	object := func(result undo.Result) render.Object { return render.Object{Kind: "Undo", Value: result} }
	return o.carryOutSteps(ctx, job, stepsView{object: object, question: "Undo it?", about: aboutUndo})
}

// choose lets the user pick one of the actions, and sets its ID. It shows the empty list if there is none.
func (o *undoOptions) choose(ctx context.Context, options undo.Options) error {
	list, err := undo.ListActionsFurther(ctx, options)
	if err != nil {
		return err
	}
	if len(list.Actions) == 0 {
		return o.printActions(list)
	}
	screen, rows := o.ScreenOn(o.ErrOut), foldRepeats(list.Actions)
	shorten := strings.NewReplacer("kubectl-client-side-", "", "kubectl-etcd", "undo", "kubectl-", "")
	cells := make([][]string, len(rows))
	for i, row := range rows {
		cells[i] = []string{string(row.ID), whenText(screen, row.At), cli.Dash(shorten.Replace(row.Client)), row.text()}
	}
	chosen, err := o.Choose(ctx, "Which action do you want to undo? The plan comes next; Esc quits.", cells)
	if err != nil {
		return err
	}
	o.id = rows[chosen].ID
	if o.server != nil { // time has passed
		return o.server.Refresh(ctx)
	}
	return nil
}

// stepsView has the words of a command whose plan has steps.
type stepsView struct {
	object   func(undo.Result) render.Object
	question string
	about    func(*render.Screen, *planner.Plan) string
}

// carryOutSteps shows a plan, asks, runs it, and shows the result.
func (o *undeleteOptions) carryOutSteps(ctx context.Context, job *undo.Job, view stepsView) error {
	job.DeletesData = o.deletesData
	asks := job.Acts() && !o.dryRun
	if asks {
		if err := o.askForSteps(ctx, job, view); err != nil {
			return err
		}
	}
	began := time.Now()
	result, err := undo.Run(ctx, job)
	if result == nil {
		return err
	}
	if result.Verdict == undo.OK && len(o.Shortfalls()) > 0 {
		result.Verdict = undo.Incomplete
	}
	return errors.Join(o.Print(view.object(*result), func(s *render.Screen) {
		if asks {
			viewUndone(s, *result, time.Since(began))
		} else {
			viewUnwritten(s, *result, view.about(s, job.Plan))
		}
	}), err)
}

// askForSteps shows the plan and asks for confirmation. At a terminal, it then asks about the steps that can destroy data.
func (o *undeleteOptions) askForSteps(ctx context.Context, job *undo.Job, view stepsView) (err error) {
	err = o.ShowPlan(func(s *render.Screen) {
		viewSteps(s, job.Plan, view.about(s, job.Plan))
		viewCautions(s, job.Plan, ". This command keeps them in memory until it ends")
	})
	if err == nil {
		err = o.Agreed(ctx, view.question, o.yes)
	}
	risky := stepsWhere(job.Steps, func(s change.Step) bool { return s.Acts() && s.Risk != "" })
	if answered := o.yes || job.DeletesData; err != nil || answered || len(risky) == 0 {
		return err
	}
	job.DeletesData, err = o.Confirm(ctx, "Do it for "+summarize(objectsOf(risky))+" too? No undo brings the data back.")
	return err
}
