package cmd

import (
	"fmt"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// seeDamage lists what is damaged in an archive.
var seeDamage = command.New(command.Archive, "verify")

// reportDamage warns of damage in the chosen timeline, and of newer timelines that can't be restored. If one of those
// has lost its full backups, the user must choose: the state that they want is probably there.
func (f *archiveFlags) reportDamage(s *session, chosen *store.Contents, all []*store.Contents) error {
	if n := len(chosen.Damaged); n > 0 {
		more := ""
		if n > 1 {
			more = fmt.Sprintf(" (and %d more)", n-1)
		}
		s.notice("warning: %v%s; check the archive: %s", chosen.Damaged[0], more, seeDamage.With(s.hintFlags))
	}
	if f.timeline != "" {
		return nil
	}
	_, reached := chosen.Latest()
	for i, c := range all {
		newer := i > slices.Index(all, chosen) || c.Timeline.Damage != nil && c != chosen
		abandoned := !c.HasData() && !c.Timeline.Opened.After(reached) // the chosen timeline went on after it
		if !newer || abandoned {
			continue
		}
		sameCluster := store.SameCluster(c.Timeline.Identity.Segment(), chosen.Timeline.Identity.Segment()) == nil
		if trace, ok := c.Beyond(); ok && trace.Lost && sameCluster && c.Timeline.Damage == nil {
			return withHint(fmt.Errorf("%w: the newer timeline %s has no full backup that can be read", store.ErrDamaged, c.Timeline.ID),
				"see what is damaged: %s; or use the older timeline: %s", seeDamage, command.Again("--timeline", string(chosen.Timeline.ID)).Without("--yes"))
		}
		s.notice("warning: timeline %s may be newer, but has no full backup that can be used; check the archive: %s", c.Timeline.ID, seeDamage.With(s.hintFlags))
	}
	return nil
}

// reportNewer tells the user if the newest state that can be restored is not the newest that the archive knows of. It
// refuses if that state was lost and the user asked for --latest.
func reportNewer(s *session, c *store.Contents, asked bool) error {
	trace, found := c.Beyond()
	latest, _ := c.Latest()
	switch {
	case !found || latest == 0:
	case trace.Lost && asked:
		return withHint(fmt.Errorf("%w: the newest state can't be restored: %s, but what can be read ends at revision %d", store.ErrDamaged, trace, latest),
			"see what is damaged: %s; or use that older state: %s", seeDamage, command.Again("--to-revision", fmt.Sprint(int64(latest))).Without("--latest", "--yes"))
	default:
		s.notice("warning: revision %d is not the newest state: %s, but is incomplete or can't be used; check the archive: %s", latest, trace, seeDamage.With(s.hintFlags))
	}
	return nil
}

// offered reports whether a timeline is one that the user may mean. A folder without a document, in which no trusted
// writer has signed a base, is not.
func offered(c *store.Contents) bool {
	return slices.ContainsFunc(c.Bases, func(b store.Base) bool { return b.Refused == nil || c.Timeline.Damage == nil })
}

// newestTimeline returns the timeline to suggest, of several choices.
func newestTimeline(all, choices []*store.Contents) store.TimelineID {
	if current := store.Current(all); slices.Contains(choices, current) {
		return current.Timeline.ID
	}
	return choices[len(choices)-1].Timeline.ID
}

// noBase returns the error for an archive in which no timeline has a full backup that can be used.
func noBase(a *store.Archive, all []*store.Contents) error {
	for _, c := range slices.Backward(all) {
		if len(c.Damaged) > 0 {
			return withHint(fmt.Errorf("archive %s has no full backup that can be used: %w", a.Location(), c.Damaged[len(c.Damaged)-1]), "see what is damaged: %s", seeDamage)
		}
	}
	return withHint(fmt.Errorf("archive %s has no full backup yet: %w", a.Location(), store.ErrNoBase), "use another archive or a snapshot file; or, if etcd still runs, take one: %s", takeBase)
}
