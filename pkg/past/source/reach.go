package source

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// firstStart is less than the revisions that an API server writes when it starts for the first time. In an etcd that has
// passed it, an earlier revision has none of the user's objects, so such a number is more likely an age without its unit.
const firstStart = 150

// leaseLag is how long after its last renewal of a Lease a database may end. An API server renews its own every 10 seconds.
const leaseLag = 15 * time.Second

// longestUpload is how long a full backup without its .info may still be on its way.
const longestUpload = time.Hour

// NoUnitError means that a number may be a revision or an age.
type NoUnitError struct{ Number int64 }

func (e *NoUnitError) Error() string {
	return fmt.Sprintf("%d has no unit, and as a revision it would be the cluster's first seconds", e.Number)
}

// endsError means that a time is after the end of a backup.
type endsError struct {
	Backup     string // its name in a sentence
	Asked, End time.Time
	Last       int64 // its last revision
}

func (e *endsError) Error() string {
	return fmt.Sprintf("%s ends at %s, revision %d, so it doesn't have %s", e.Backup, stamp(e.End), e.Last, stamp(e.Asked))
}

// BeginsError means that a period starts before the changes that an archive has.
type BeginsError struct {
	Asked Moment
	First int64     // the revision from which it has them
	Time  time.Time // at or shortly after First
}

func (e *BeginsError) Error() string {
	return fmt.Sprintf("the archive's changes begin at revision %d, around %s, and not at %s", e.First, stamp(e.Time), e.Asked.describe())
}

// checkUnits refuses a number that may be an age. head is the source's newest revision.
func checkUnits(head int64, moments ...Moment) error {
	for _, m := range moments {
		if m.mayBeAge() && head >= firstStart {
			return &NoUnitError{m.revision}
		}
	}
	return nil
}

// CheckUnit returns a [*NoUnitError] for a number that may be an age. head is etcd's newest revision.
func (m Moment) CheckUnit(head int64) error { return checkUnits(head, m) }

// checkUnitIn is checkUnits for a source that has all its revisions in one database.
func checkUnitIn(ctx context.Context, in past.Source, m Moment) error {
	if !m.mayBeAge() {
		return nil
	}
	_, head, err := in.Bounds(ctx)
	if err != nil {
		return err
	}
	return checkUnits(head, m)
}

// asStart returns a moment as the start of a period. A command that only shows changes takes 1 for "all that there are".
func (s Spec) asStart(from Moment) Moment {
	if from.revision == 1 && !s.WritesBack {
		return AtRevision(1)
	}
	return from
}

// checkEnd returns an [*endsError] for a time that is later than a running writer can be behind.
func (l *lineage) checkEnd(at time.Time) error {
	last, end := l.end().Latest()
	if at.Sub(ended(l.end())) <= store.StillWrites || at.Sub(end) <= store.StillWrites {
		return nil
	}
	return &endsError{Backup: "the archive", Asked: at, End: end, Last: int64(last)}
}

// checkFirstRevision refuses a number that is lower than all revisions of the archive.
func (l *lineage) checkFirstRevision(from Moment) error {
	if !from.bare || len(l.line[0].Bases) == 0 {
		return nil
	}
	for _, c := range l.all {
		if spans := c.Spans(); len(spans) > 0 && int64(spans[0].First) <= from.revision {
			return nil
		}
	}
	first := l.line[0].Bases[0]
	return &BeginsError{Asked: from, First: max(int64(first.Info.Floor), 1), Time: first.Time}
}

// isYoung reports whether a timeline is the history's first, and has lost nothing to pruning.
func (l *lineage) isYoung(c *store.Contents) bool {
	return c.Timeline.ID == l.line[0].Timeline.ID && len(c.Pruned) == 0
}

// ranAt reports whether the cluster already ran at a moment before the archive's first full backup, or if that backup can't
// be read. The namespace kube-system has its age. An etcd without that counts as new.
func (l *lineage) ranAt(ctx context.Context, m Moment) bool {
	first := l.line[0]
	if !m.hasTime() || len(first.Bases) == 0 {
		return m.revision > 1
	}
	l.spec.step("reading the first full backup, for the cluster's age")
	kv, err := l.keyAt(ctx, first, int64(first.Bases[0].Info.Last), cmp.Or(l.spec.Prefix, "/registry/")+"namespaces/kube-system")
	if err != nil || kv == nil {
		return err != nil
	}
	namespace, err := registry.Metadata(kv.Value)
	return err != nil || !namespace.CreationTimestamp.IsZero() && namespace.CreationTimestamp.Time.Before(m.at)
}

// checkChanges is for a command that shows the bare changes of a period. It refuses a period of which the archive has
// nothing, and reports a shortfall if it lacks a part. If the cluster too has begun later, there is a note, and the start is
// returned as unread: "no change" can't be said of that period.
func (l *lineage) checkChanges(ctx context.Context, parts []part, from, to Moment) (unread *BeginsError, err error) {
	if err := l.checkEnd(to.at); err != nil {
		l.spec.warn(warning.Shortfall("%v", err))
	}
	var highest int64
	for _, p := range parts {
		last, _ := p.Latest()
		if n := len(p.Cover()); n > 0 { // they may lack a base
			last = max(last, p.Cover()[n-1].Last)
		}
		highest = max(highest, int64(last))
	}
	if from.revision > highest+1 {
		return nil, ErrNoChanges
	}
	if to.revision > highest {
		l.spec.warnOfGap(highest+1, to.revision)
	}
	begins, young := l.missingStart(parts, from)
	switch {
	case begins == nil:
		return nil, nil
	case to.revision > 0 && to.revision < begins.First, to.hasTime() && begins.Time.Sub(to.at) > store.StillWrites:
		return nil, begins
	case from == AtRevision(1), young && !l.ranAt(ctx, from):
		l.spec.warn(warning.Note(warning.Scope, "%v, so earlier ones are not shown", begins))
		return begins, nil
	}
	l.spec.warn(warning.Shortfall("%v; of the time before, it has only these full backups: %s", begins, seeTimelines))
	return nil, nil
}

// missingStart returns where the segments begin, if they lack the start of a period. young means that the archive has no
// earlier backup either.
func (l *lineage) missingStart(parts []part, from Moment) (_ *BeginsError, young bool) {
	if from.IsZero() {
		return nil, false
	}
	after := func(s store.Segment) bool { return int64(s.Last) >= from.revision && !s.Time.Before(from.at) }
	for _, p := range parts {
		cover := p.Cover()
		i := slices.IndexFunc(cover, after)
		if i < 0 {
			continue
		}
		first := cover[i]
		if p.hasChangesFrom(from, cover[:i], first) {
			return nil, false
		}
		earlier := len(p.Bases) > 0 && first.First > p.Bases[0].Info.Last+1
		return &BeginsError{Asked: from, First: int64(first.First), Time: first.Time}, l.isYoung(p.Contents) && !earlier
	}
	last := parts[len(parts)-1]
	if len(last.Bases) == 0 {
		return nil, false
	}
	base := last.Bases[len(last.Bases)-1]
	if int64(base.Info.Last) < from.revision || base.Time.Before(from.at) || len(last.From(base.Info.Last)) > 0 {
		return nil, false
	}
	return &BeginsError{Asked: from, First: int64(base.Info.Last) + 1, Time: base.Time}, l.isYoung(last.Contents) && len(last.Bases) == 1
}

// hasChangesFrom reports whether nothing is missing between a moment and first, the first segment after it.
func (p part) hasChangesFrom(from Moment, earlier []store.Segment, first store.Segment) bool {
	switch n := len(earlier); {
	case n > 0 && earlier[n-1].Last+1 >= first.First:
		return true
	case p.entry != nil && len(p.Pruned) == 0 && n == 0: // the break before it is shown
		return true
	case !from.hasTime():
		return int64(first.First) <= from.revision
	}
	return slices.ContainsFunc(p.Bases, func(b store.Base) bool { return !b.Time.After(from.at) && b.Info.Last+1 >= first.First })
}

// beyond is [store.Contents.Beyond], for which an upload that can't still be running counts as lost.
func beyond(ctx context.Context, c *store.Contents) (store.Trace, bool) {
	trace, found := c.Beyond()
	if i := slices.Index(c.Uncommitted, trace.Object); found && i >= 0 {
		trace.Lost = deadline.ClockOf(ctx)().Sub(c.UncommittedMarks[i].Time) > longestUpload
	}
	return trace, found
}

// checkGaps reports a shortfall for the changes that are missing between segments.
func (s Spec) checkGaps(segments []store.Segment) {
	for i := 1; i < len(segments); i++ {
		if before, first := segments[i-1].Last, segments[i].First; first > before+1 {
			s.warnOfGap(int64(before)+1, int64(first)-1)
		}
	}
}

func (s Spec) warnOfGap(first, last int64) {
	s.warn(warning.Shortfall("revisions %d to %d are not in the archive, so changes may be missing here", first, last))
}
