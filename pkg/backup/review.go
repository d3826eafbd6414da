package backup

import (
	"context"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// A bucket that was wiped or overwritten still takes segments, and none of them can be restored. So a writer reviews its archive
// when it starts, after each base, and in between as soon as its newest or its oldest base has changed.

// Review is what a writer has found in its archive.
type Review struct {
	Listing verdict.Listing
	// IsCopy means that its etcd is a restored copy that has run beside its original.
	IsCopy bool
}

// Verdict judges the archive by the review alone, which says nothing about the writer's progress. To a copy, its own history
// is never a minor matter: no one would restore it.
func (r Review) Verdict() verdict.Verdict {
	r.Listing.Outlived = r.Listing.Outlived || r.IsCopy
	return verdict.Judge(verdict.Facts{Listing: &r.Listing})
}

// placedBase is a base with its timeline.
type placedBase struct {
	timeline store.TimelineID
	store.Base
}

// review lists the archive, adds to its inventory, and reports the result. It returns whether the newest changes can no longer be
// restored, so that a base is needed at once.
func (s *session) review(ctx context.Context) (needsBase bool) {
	a := s.options.Archive
	survey, err := a.TakeStock(ctx, s.options.MemoryDir, s.identity.document())
	if ctx.Err() != nil {
		return false
	}
	if survey == nil {
		s.reviewed.Listing.Unread = etcd.Shorten(err)
		s.notify(Notice{Review: new(s.reviewed)})
		return false
	}
	if err != nil {
		s.warn(warning.Advisory(warning.Postponed, "%v; the next full backup tries again", err))
	}
	s.reviewed = Review{Listing: verdict.ListingOf(a, survey), IsCopy: store.Copies(survey.Timelines)[s.timeline]}
	s.notify(Notice{Review: new(s.reviewed)})
	s.inventory = survey.InventoryState()
	had := s.footing
	s.footing, s.oldest = nil, nil
	own := &store.Contents{}
	for _, c := range survey.Timelines {
		if len(c.Bases) > 0 && s.oldest == nil {
			s.oldest = &placedBase{c.Timeline.ID, c.Bases[0]}
		}
		if c.Timeline.ID == s.timeline {
			own = c
		}
	}
	for _, b := range own.Bases {
		if b.Refused == nil {
			s.footing = &placedBase{s.timeline, b}
		}
	}
	hadOwn := had != nil && had.timeline == s.timeline
	gone := hadOwn && (s.footing == nil || s.footing.Info.Last < had.Info.Last) // another writer may have pruned it
	trace, _ := own.Beyond()
	stranded := trace.Lost && slices.ContainsFunc(own.Stranded(), func(last store.Segment) bool { return last.Writer == s.writer })
	return gone || stranded || survey.WasOverwritten(s.timeline)
}

// reviewLast adds the last base to the inventory while the writer stops.
func (s *session) reviewLast(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.options.LastPut/2)
	defer cancel()
	_, _ = s.options.Archive.TakeStock(ctx, s.options.MemoryDir, s.identity.document()) // or else the next writer does
}

// lostFooting reports whether the newest changes can no longer be restored. While all is well, it costs two small requests. A store
// that fails shows nothing, and the uploads report it.
func (s *session) lostFooting(ctx context.Context) bool {
	settled := !s.knownCompany().unsettled && !s.findingMayBeOver(ctx)
	if settled && s.unchanged(ctx, s.footing) && s.unchanged(ctx, s.oldest) {
		return false
	}
	if !s.review(ctx) {
		return false
	}
	s.reportGone()
	return true
}

// findingMayBeOver reports whether to list an archive with a finding again: if its inventory has changed, and at each tenth check.
func (s *session) findingMayBeOver(ctx context.Context) bool {
	if s.reviewed.Verdict().Code == verdict.OK {
		return false
	}
	state, err := s.options.Archive.InventoryState(ctx)
	s.checks++
	failed := err != nil || s.reviewed.Listing.Unread != ""
	return failed || state != s.inventory || s.checks%10 == 0
}

func (s *session) reportGone() {
	s.footing = nil
	s.notify(Notice{BaseGone: true, Warning: warning.Advisory(warning.Endless,
		"the newest backups were overwritten or deleted from the archive just now, so a new full backup is taken; find out what has done that")})
}

// unchanged reports false only if the store says that a base is gone, or was written again. b may be nil.
func (s *session) unchanged(ctx context.Context, b *placedBase) bool {
	if b == nil {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, putTimeout)
	defer cancel()
	same, err := s.options.Archive.BaseUnchanged(ctx, b.timeline, b.Base)
	return same || err != nil
}
