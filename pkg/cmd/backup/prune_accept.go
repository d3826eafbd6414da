package backup

import (
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// accept shows what an archive has lost, and gives it up.
func (o *pruneOptions) accept(ctx context.Context, a *store.Archive) error {
	o.Stepf("looking for what is lost or damaged")
	survey, err := a.Survey(ctx)
	if err != nil {
		return err
	}
	o.FindVersions(ctx, survey)
	plan, err := survey.PlanAcceptance(ctx, o.now())
	if err != nil {
		return err
	}
	if plan.IsZero() && survey.FirstDamage() != nil {
		return damageStays(survey)
	}
	agreed, err := o.Propose(ctx, cli.UpkeepFlags{DryRun: o.dryRun, Yes: o.yes}, cli.Proposal{
		Result: render.Object{Kind: "ArchiveLoss", Name: a.ID().String(), Value: plan}, Idle: plan.IsZero(),
		View:     func(s *render.Screen) { viewAcceptance(s, a.Location(), plan, verdict.LossOf(a, plan.Lost)) },
		Question: fmt.Sprintf("Give these backups in %s up?", command.Quote(a.Location())),
	})
	if !agreed {
		return err
	}
	if err := plan.Apply(ctx, o.now()); err != nil {
		return err
	}
	after, err := a.Survey(ctx)
	if err != nil {
		return err
	}
	if after.FirstDamage() != nil {
		return damageStays(after)
	}
	return o.Print(render.Object{Kind: "ArchiveLoss", Name: a.ID().String(), Value: plan}, func(s *render.Screen) {
		s.Result(render.Good, "ok", "the loss is accepted; a running writer notices that within a minute")
	})
}

// damageStays is the error for a damaged object that is no backup, such as a file that someone else has added.
func damageStays(s *store.Survey) error {
	return command.WithHint(fmt.Errorf("this damage can't be given up here: %s", s.FirstDamage().Error()),
		"delete that object with the store's own tools, and run this again")
}

func viewAcceptance(s *render.Screen, location string, plan *store.Acceptance, lost verdict.Loss) {
	s.Header(location)
	if plan.IsZero() {
		s.Result(render.Good, "ok", "nothing is known to be lost or damaged")
		return
	}
	if !plan.Lost.IsZero() {
		s.Fact("lost", lost.String())
	}
	for _, name := range lastRows(s, plan.Damaged, "damaged") {
		s.Fact("damaged", path.Base(name))
	}
	if plan.Gaps > 0 {
		s.Fact("gaps", s.Count(int64(plan.Gaps), "range")+" of changes that no full backup leads to")
	}
	if plan.Verifications > 0 {
		s.Fact("faults", "those that verify has recorded in "+s.Count(int64(plan.Verifications), "timeline"))
	}
	if plan.Documents > 0 {
		s.Fact("order", "what "+s.Count(int64(plan.Documents), "timeline")+" had recorded about their origin; their backups stay")
	}
	if plan.Records {
		s.Fact("records", "what the archive had recorded about its keys, rules and backups")
	}
	if lost.Before != "" {
		s.Finding(render.Warn, "versions", "the bucket still has old versions; copy what you need before they expire, from "+command.Quote(lost.Before))
	}
	if plan.Left == 0 {
		s.Finding(render.Warn, "empty", "no full backup is left in the archive")
	}
	text := "stop reporting this"
	if n := len(plan.Damaged); n > 0 {
		text = "delete " + s.Count(int64(n), "damaged object") + ", and " + text
	}
	s.Result(render.Plain, "plan", text)
}

// succession is the plan and the result of --successor.
type succession struct {
	Timeline store.TimelineID `json:"timeline"`
	// Needed is false if the timeline counts as the cluster's own already.
	Needed bool `json:"needed"`
}

// nameSuccessor records that a restored copy is now the cluster.
func (o *pruneOptions) nameSuccessor(ctx context.Context, a *store.Archive) error {
	survey, err := a.Survey(ctx)
	if err != nil {
		return err
	}
	id := store.TimelineID(o.successor)
	if !slices.ContainsFunc(survey.Timelines, func(c *store.Contents) bool { return c.Timeline.ID == id }) {
		return command.WithHint(fmt.Errorf("archive %s has no timeline %q", command.Quote(a.Location()), o.successor), "see its timelines: %s", hint.SeeBackups)
	}
	rival, outlived := store.Rival(survey.Timelines)
	isRival := rival != nil && rival.Timeline.ID == id
	if isRival && !outlived && survey.IsWritten(o.now()) {
		return command.WithHint(fmt.Errorf("the original of timeline %s is still backed up into this archive", id),
			"stop the original or its backup, and run this again two minutes later")
	}
	plan := succession{Timeline: id, Needed: isRival || store.Copies(survey.Timelines)[id]}
	result := render.Object{Kind: "ArchiveSuccessor", Name: o.successor, Value: plan}
	agreed, err := o.Propose(ctx, cli.UpkeepFlags{DryRun: o.dryRun, Yes: o.yes}, cli.Proposal{
		Result: result, Idle: !plan.Needed, View: func(s *render.Screen) { plan.view(s, a.Location()) },
		Question: "Is that the cluster from now on?",
	})
	if !agreed {
		return err
	}
	if err := survey.NameSuccessor(ctx, id); err != nil {
		return err
	}
	return o.Print(result, func(s *render.Screen) { s.Result(render.Good, "ok", "--latest now means timeline "+o.successor) })
}

func (p succession) view(s *render.Screen, location string) {
	s.Header(location)
	if !p.Needed {
		s.Result(render.Good, "ok", "timeline "+string(p.Timeline)+" is no copy, so there is nothing to choose")
		return
	}
	s.Finding(render.Warn, "original",
		"what it stored after the copy was made can then be read only with --timeline; if it is backed up again, it takes its place back")
	s.Result(render.Plain, "plan", "let the restored etcd of timeline "+string(p.Timeline)+" take its original's place")
}
