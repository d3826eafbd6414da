package maintain

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

const compactExample = `  # Delete all history older than five minutes; show the plan first
  kubectl etcd compact --keep 5m --dry-run
  kubectl etcd compact --keep 5m --yes

  # Delete the history before a revision, and wait until the database has finished
  kubectl etcd compact --until 123456789 --physical --dry-run`

const compactLong = `Deletes etcd's history before a revision or a time. Current objects stay.

This frees space inside the databases; kubectl etcd defrag returns it to the disk. Kubernetes' API
servers compact etcd every five minutes, so you need this only when they don't. For a full etcd,
kubectl etcd defrag --compact does all that is needed.

etcd stores no times. --keep 5m finds the revision with the help of Kubernetes' Leases, which contain
the time of each renewal. Without Leases, pass a revision to --until.

The newest revision is refused when Kubernetes uses this etcd, unless it is full: every running list and
watch would have to start again.`

// compactOptions are the options of "kubectl etcd compact".
type compactOptions struct {
	cli.Target
	cli.UpkeepFlags
	guard    cli.Guard
	until    string
	moment   source.Moment // of --until
	keep     time.Duration
	physical bool
	now      func() time.Time
}

// compaction is the plan of "compact" and its result.
type compaction struct {
	Cluster    string               `json:"cluster"`
	Namespace  string               `json:"namespace,omitempty"`
	Kubernetes bool                 `json:"kubernetes"`
	Plan       maintain.CompactPlan `json:"plan"`
	Done       bool                 `json:"done"`
	Next       string               `json:"next,omitempty"` // command
}

// NewCompactCommand builds "kubectl etcd compact".
func NewCompactCommand(s *cli.Session) *cobra.Command {
	o := &compactOptions{Target: cli.NewTarget(s), now: time.Now}
	c := &cobra.Command{
		Use: "compact [CLUSTER]", Short: "Delete etcd's old history",
		Long: compactLong, Example: compactExample, Args: cobra.MaximumNArgs(1),
		RunE: cli.Run(o.complete, o.run),
	}
	flags := c.Flags()
	flags.StringVar(&o.until, "until", "", "delete the history before this `TIME` or revision: 14:03, 123456")
	flags.DurationVar(&o.keep, "keep", 0, "delete the history older than this `TIME`, such as 5m")
	flags.BoolVar(&o.physical, "physical", false, "wait until the database has finished")
	o.AddConsent(flags)
	o.AddFlags(flags)
	o.guard.AddFlag(flags, health.Compact)
	s.Declare(c, "keep overrule physical until "+cli.ConsentFlags, cli.Connecting("", nil)...)
	return c
}

// keepMinutes asks for how much history to keep.
var keepMinutes = rerun.Set("--keep", rerun.Duration).Without("--until")

func (o *compactOptions) complete(args []string) error {
	if err := o.Complete(args); err != nil {
		return err
	}
	if o.Given("until") == o.Given("keep") {
		return cli.Usagef("use either --keep or --until, to say what to keep").Hint("run this: %s", keepMinutes)
	}
	now := o.now()
	until, err := o.EarlierFlag("--until", o.until, now)
	if !until.Time().IsZero() {
		o.keep, o.now = now.Sub(until.Time()), func() time.Time { return now } // the time to connect must not move the moment
	}
	o.moment = until
	switch {
	case err != nil || until.Revision() > 0 || o.keep >= time.Minute:
		return err
	case until.IsZero():
		return cli.RunThis(cli.Usagef("--keep must be 1m or more"), keepMinutes)
	}
	return cli.RunThis(cli.Usagef("--until must be at least 1m ago"), rerun.Set("--until", rerun.Moment))
}

func (o *compactOptions) run(ctx context.Context) (err error) {
	c, err := o.ConnectToChange(ctx, o.UpkeepFlags, "compact", cli.UpkeepAdvice)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	done, err := o.plan(ctx, c)
	if err != nil {
		return err
	}
	o.CompleteCommands(done.Plan.Refusals, done.Plan.Warnings)
	p := cli.Proposal{
		Result: render.Object{Kind: "Compaction", Name: c.Name, Value: &done}, View: func(s *render.Screen) { viewCompaction(s, done) },
		Idle: done.Plan.Idle, Refusals: done.Plan.Refusals, NotDone: "not compacted",
		Question: fmt.Sprintf("compact %s to revision %d?", o.Place(c), done.Plan.Revision),
	}
	if agreed, err := o.Propose(ctx, o.UpkeepFlags, p); !agreed {
		return err
	}
	if err := maintain.Compact(ctx, c.Sources(), done.Plan, o.Timeout); err != nil {
		return err
	}
	done.Done, done.Next = true, command.New(command.Cluster, "defrag").With(o.HintFlags)
	return o.Print(p.Result, p.View)
}

func (o *compactOptions) plan(ctx context.Context, c *connect.Cluster) (compaction, error) {
	done := compaction{Cluster: c.Name, Namespace: c.Namespace}
	overview := etcd.Observe(ctx, c.Sources(), o.Timeout)
	member := o.reader(ctx, c, overview)
	if member == nil {
		return done, cli.Unread(ctx, c, o.Timeout)
	}
	found, err := collect.Compact{Cluster: c, Member: member, Keep: o.keep, Now: o.now}.Collect(ctx, overview)
	if err != nil {
		return done, err
	}
	if err := o.moment.CheckUnit(found.Head); err != nil {
		return done, err
	}
	revision := o.moment.Revision()
	if o.keep > 0 {
		revision = found.Moment.Revision
	}
	done.Kubernetes, done.Plan = found.Kubernetes, maintain.PlanCompact(found, revision, o.physical)
	if !done.Plan.Idle && len(done.Plan.Refusals) == 0 { // --overrule would not help against those
		done.Plan.Refusals = o.guard.Refusals(ctx, &o.Target, c, overview)
	}
	return done, nil
}

// reader returns a member that answers and that most others agree with, or nil.
func (o *compactOptions) reader(ctx context.Context, c *connect.Cluster, overview etcd.Overview) *connect.Member {
	client := c.Reader(ctx, o.Timeout)
	for _, m := range c.Members {
		healthy := func(v etcd.MemberView) bool {
			return v.Source == m.Name && v.Healthy && !v.Status.Learner && v.Agreement != etcd.Outvoted
		}
		if client != nil && m.Client == client || m.Etcdctl != nil && slices.ContainsFunc(overview.Members, healthy) {
			return m
		}
	}
	return nil
}

func viewCompaction(s *render.Screen, done compaction) {
	p := done.Plan
	switch {
	case done.Done:
		s.Say(2, s.State("ok", render.Good), render.Cell{Text: fmt.Sprintf(": compacted to revision %d", p.Revision), Tone: render.Strong})
		s.Line(render.Cell{Text: "next, to return the free space to the disk: " + done.Next})
		return
	case p.Idle:
		s.Say(2, s.State("ok", render.Good), render.Cell{Text: fmt.Sprintf(": nothing to compact: revision %d is compacted already, up to %d", p.Revision, p.Compacted), Tone: render.Strong})
		cli.ViewRefusals(s, nil, p.Warnings)
		return
	}
	s.Line(render.Cell{Text: fmt.Sprintf("plan: compact etcd %s to revision %d", done.Cluster, p.Revision), Tone: render.Strong})
	if p.Revision <= p.Head {
		cli.ViewFact(s, "newest", "revision %d: the last %d stay", p.Head, p.Head-p.Revision)
		cli.ViewFact(s, "so far", "compacted to %d: %d go", p.Compacted, p.Revision-p.Compacted)
	}
	if m := p.Moment; m != nil {
		cli.ViewFact(s, "that was", "%s, by %s", render.Time(m.At), m.By)
	}
	cli.ViewRefusals(s, p.Refusals, p.Warnings)
}
