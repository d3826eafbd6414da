package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// damageFound are the objects of a timeline that have other content than their writer stored.
type damageFound struct {
	bases    []Base
	segments []Segment
	errors   []error
}

// findDamage reads some bases and segments as they are stored. One that is in cold storage, was pruned meanwhile or has another
// signer is not damaged.
func (a *Archive) findDamage(ctx context.Context, timeline TimelineID, bases []Base, segments []Segment) (found damageFound, _ error) {
	anyone := &Archive{bucket: a.bucket, id: a.id}
	for _, b := range bases {
		b.Refused = nil
		switch err := anyone.CheckStored(ctx, timeline, b); {
		case isDamage(err):
			found.bases, found.errors = append(found.bases, b), append(found.errors, err)
		case err != nil && !unusable(err):
			return found, err
		}
	}
	check := func(ctx context.Context, s Segment) (one damageFound, _ error) {
		switch err := anyone.CheckSegment(ctx, timeline, s); {
		case isDamage(err):
			one.segments, one.errors = []Segment{s}, []error{err}
		case err != nil && !unusable(err):
			return one, err
		}
		return one, nil
	}
	for one, err := range ReadAhead(ctx, segments, check, func(damageFound) {}) {
		if err != nil {
			return found, err
		}
		found.segments, found.errors = append(found.segments, one.segments...), append(found.errors, one.errors...)
	}
	return found, nil
}

func isDamage(err error) bool { return errors.Is(err, ErrDamaged) && !errors.Is(err, ErrCold) }

// Acceptance is the plan to give up what an archive has lost. It deletes only objects that are damaged.
type Acceptance struct {
	Lost Lost `json:"lost,omitzero"`
	// Damaged are the objects that are deleted, as TIMELINE/NAME.
	Damaged []string `json:"damaged,omitempty"`
	// Gaps counts the ranges of changes that no full backup leads to any more.
	Gaps int `json:"gaps,omitempty"`
	// Verifications counts the timelines whose last verification has found faults. Their record is replaced.
	Verifications int `json:"verifications,omitempty"`
	// Records means that the archive's record or inventory can't be read, and is stored again without what it had.
	Records bool `json:"records,omitempty"`

	// Documents counts the timelines whose timeline.json is lost, and is stored again with what their backups show.
	Documents int `json:"documents,omitempty"`
	// Left counts the full backups that stay.
	Left int `json:"fullBackupsLeft"`

	survey   *Survey
	prunings []*Pruning
}

// IsZero reports whether there is nothing to accept.
func (p *Acceptance) IsZero() bool {
	return p.Lost.IsZero() && !p.Records && len(p.Damaged)+p.Gaps+p.Verifications+p.Documents == 0
}

// PlanAcceptance finds what is lost or damaged, and writes nothing. It reads each timeline that is known to have damage.
func (s *Survey) PlanAcceptance(ctx context.Context, now time.Time) (*Acceptance, error) {
	plan := &Acceptance{Lost: s.Lost, Records: s.RecordsAreDamaged(), survey: s}
	for _, c := range s.Timelines {
		id := c.Timeline.ID
		var found damageFound
		if s.Verified[id].hasFaults() {
			plan.Verifications++
		}
		if s.Verified[id].hasFaults() || len(s.Damage[id]) > 0 {
			var err error
			found, err = s.archive.findDamage(ctx, id, c.Bases, c.Segments)
			if err != nil {
				return nil, err
			}
		}
		for _, err := range slices.Concat(s.Damage[id], found.errors) {
			if errors.Is(err, errLocked) {
				return nil, command.WithHint(fmt.Errorf("nothing is given up, because some objects may be intact: %w", err),
					"enable the store's key for them again; if it is gone for good, delete them with the store's own tools, and run this again")
			}
		}
		if c.needsDocument() {
			plan.Documents++
		}
		p := c.without(found, now)
		plan.Left += len(c.Bases) - len(p.Bases)
		for _, name := range p.Names {
			plan.Damaged = append(plan.Damaged, string(id)+"/"+name)
		}
		plan.Gaps, plan.prunings = plan.Gaps+len(p.Holes), append(plan.prunings, p)
	}
	return plan, nil
}

// needsDocument reports whether a timeline has lost its document, and has bases that show what it said.
func (c *Contents) needsDocument() bool { return isDamage(c.Timeline.Damage) && len(c.Bases) > 0 }

// without returns the Pruning that deletes a timeline's damaged objects, with the revisions that no base leads to afterwards.
func (c *Contents) without(found damageFound, now time.Time) *Pruning {
	p := &Pruning{Timeline: c.Timeline.ID, Bases: found.bases}
	for _, b := range p.Bases {
		p.Names = append(p.Names, b.name("base"))
	}
	for _, m := range except(c.broken, c.coldBases) { // their data may be intact, so it stays until the rules delete it
		p.Data, p.Names = append(p.Data, m.name("base")+infoSuffix), append(p.Names, m.name("base")+infoSuffix)
	}
	for _, s := range slices.Concat(found.segments, c.cut) {
		p.addSegment(s)
	}
	rest := c.Without(marksIn(p.Bases), p.Segments)
	rest.broken, rest.cut = except(c.broken, c.coldBases), nil // the data that stays is no sign of a newer state
	p.Holes = rangesOf(rest.Stranded(), now.UTC())
	if trace, ok := rest.Beyond(); ok && trace.Lost {
		latest, _ := rest.Latest()
		p.Holes = mergeHoles(append(p.Holes, Hole{latest + 1, trace.Revision, now.UTC()}))
	}
	return p
}

// Apply carries out the plan. After an interruption, a new plan has the rest.
func (p *Acceptance) Apply(ctx context.Context, now time.Time) error {
	s, a := p.survey, p.survey.archive
	for i, c := range s.Timelines {
		if err := errors.Join(a.recordHoles(ctx, p.prunings[i]), a.Prune(ctx, p.prunings[i])); err != nil {
			return err
		}
		if c.needsDocument() {
			if _, err := a.RepairTimeline(ctx, s.documentOf(c)); err != nil {
				return err
			}
		}
		if id := c.Timeline.ID; s.Verified[id].hasFaults() {
			last, _ := c.Latest()
			if err := a.NoteVerified(ctx, id, Verified{At: now.UTC(), Last: last}); err != nil {
				return err
			}
		}
	}
	if s.Policy.damaged && len(s.Timelines) > 0 {
		again := func(p Policy) (Policy, error) {
			cluster := s.Timelines[len(s.Timelines)-1].Timeline.Identity
			p, err := a.orFromBases(ctx, p, cluster)
			if err != nil {
				return p, err
			}
			p.Cluster = cluster
			return a.RulesAfter(ctx, p, Settings{}, now)
		}
		if err := a.changePolicy(ctx, again); err != nil {
			return err
		}
	}
	v, err := a.readInventory(ctx)
	if err != nil {
		return err
	}
	for _, name := range p.Lost.objects {
		v.Released[name] = now.UTC()
	}
	for _, c := range s.Timelines {
		for _, m := range except(c.broken, c.coldBases) {
			v.Released[baseEntry(c.Timeline.ID, m)] = now.UTC()
		}
	}
	for id, ranges := range p.Lost.ranges {
		for _, h := range ranges {
			v.merge(&inventory{ReleasedChanges: map[TimelineID][]Hole{id: {{h.First, h.Last, now.UTC()}}}})
		}
	}
	v.Accepted = later(v.Accepted, p.Lost.Versions.Began)
	return a.putInventory(ctx, v)
}

// documentOf returns the document to store for a timeline that has lost its own. One that was opened after the current timeline
// would take its place. So it is recorded as a branch that shares nothing with it, which makes it one of the [Copies].
func (s *Survey) documentOf(c *Contents) Timeline {
	t := c.Timeline
	if current := Current(s.Timelines); current != nil && t.Opened.After(current.Timeline.Opened) {
		t.Parent, t.After = current.Timeline.ID, 1
	}
	return t
}

// NameSuccessor records that the restored etcd of a timeline has taken the place of its original: see [Copies].
func (s *Survey) NameSuccessor(ctx context.Context, timeline TimelineID) error {
	end := endOfOriginal(s.Timelines, sideBySide(s.Timelines), timeline)
	return s.archive.putSuccessor(ctx, timeline, later(end, s.endOfUnusable(timeline)))
}

func successorObject(end time.Time) string {
	return successorPrefix + end.UTC().Format(segment.TimeLayout)
}

func (a *Archive) putSuccessor(ctx context.Context, timeline TimelineID, end time.Time) error {
	err := a.bucket.put(ctx, a.key(timeline, successorObject(end)), func(io.Writer) error { return nil })
	if err != nil && !isExists(err) {
		return fmt.Errorf("name the successor: %w", err)
	}
	return nil
}
