package history

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

// This file says when writes happened, and whether there was a pause between two of them. A deletion has no time of its own, and
// neither has a change that only removes fields. The writes around it enclose its time.

// actionPause is the time between two writes from which they belong to different actions.
const actionPause = 2 * time.Second

// truncated is how much later than its own time a write may be, because objects have whole seconds.
const truncated = time.Second - time.Millisecond

// silentRevisions is how many unseen revisions stand for a second if no Lease can be read. The Leases alone cause one or more
// in that time, and one command's writes follow each other within milliseconds.
const silentRevisions = 4

// stamp is what one revision shows of the time.
type stamp struct {
	revision  int64
	notBefore time.Time
	notAfter  time.Time // zero if the time in the value may be that of an earlier write
	// interval is set for a Lease of the control plane. renewedBy is when the one with the shortest interval is renewed again.
	interval  time.Duration
	renewedBy time.Time
}

func (w *Write) setTime(at time.Time) {
	if !at.IsZero() {
		w.earliest, w.latest, w.dated = at, at.Add(truncated), true
	}
}

// noteLease takes a change of any key, and keeps the renewals of the control plane's Leases.
func (r *writeReader) noteLease(change past.Change) {
	if at, interval := past.ControlPlaneRenewal(r.log.in.Prefix, change.KeyValue); interval > 0 {
		r.stamps = append(r.stamps, stamp{revision: change.ModRevision, notBefore: at, notAfter: at, interval: interval})
	}
}

// noteTime keeps the latest time in an object.
func (r *writeReader) noteTime(change past.Change, meta *metav1.PartialObjectMetadata) {
	before, known := r.written[change.Key]
	if meta == nil {
		delete(r.written, change.Key)
		return
	}
	s := stamp{revision: change.ModRevision, notBefore: meta.CreationTimestamp.Time}
	if at := newest(meta.ManagedFields).Time; at != nil {
		s.notBefore = later(s.notBefore, at.Time)
	}
	if end := meta.DeletionTimestamp; end != nil {
		s.notBefore = later(s.notBefore, end.Add(-time.Duration(*cmp.Or(meta.DeletionGracePeriodSeconds, new(int64)))*time.Second))
	}
	if change.CreateRevision == change.ModRevision || known && s.notBefore.After(before) {
		s.notAfter = s.notBefore.Add(truncated)
	}
	r.written[change.Key], r.stamps = s.notBefore, append(r.stamps, s)
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// earlier returns the earlier of two times that are known.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// dateWrites lets each stamp have all that the others say about its revision, and dates the writes that have no time.
func (l *Log) dateWrites() {
	slices.SortFunc(l.stamps, func(a, b stamp) int { return cmp.Compare(a.revision, b.revision) })
	var known stamp
	for i, s := range l.stamps {
		known.notBefore = later(known.notBefore, s.notBefore)
		if s.notAfter.Before(known.notBefore) { // an undelete in etcd writes old times
			l.stamps[i].notAfter = time.Time{}
		}
		if s.interval > 0 && s.interval <= cmp.Or(known.interval, s.interval) {
			l.hasLeases, known.interval, known.renewedBy = true, s.interval, s.notBefore.Add(s.interval)
		}
		l.stamps[i].notBefore, l.stamps[i].renewedBy = known.notBefore, known.renewedBy
	}
	for i := len(l.stamps) - 2; i >= 0; i-- {
		l.stamps[i].notAfter = earlier(l.stamps[i].notAfter, l.stamps[i+1].notAfter)
	}
	for _, w := range l.writes {
		if !w.dated {
			w.earliest, w.latest = l.timeAround(w.Revision)
		}
	}
}

// timeAround returns the times that enclose a revision. Either is zero if nothing shows it.
func (l *Log) timeAround(revision int64) (earliest, latest time.Time) {
	next, exact := slices.BinarySearchFunc(l.stamps, revision, func(s stamp, revision int64) int { return cmp.Compare(s.revision, revision) })
	if next < len(l.stamps) {
		latest = l.stamps[next].notAfter
	}
	if exact {
		next++
	}
	earliest = l.timeOfStart(revision)
	if next == 0 {
		return earliest, latest
	}
	before := l.stamps[next-1]
	earliest = later(earliest, before.notBefore)
	if l.in.Recent > 0 && !before.renewedBy.IsZero() { // an API server shows only the renewals just before some writes
		latest = earlier(latest, later(earliest, before.renewedBy))
	}
	return earliest, latest
}

// timeOfStart returns the time at which the log begins, or that of an earlier revision. It may be zero. The Lease that shows the
// time may be younger than the log, so the first stamps count too.
func (l *Log) timeOfStart(revision int64) time.Time {
	at := l.TimeOf(min(revision, l.Start()))
	if at.IsZero() || len(l.stamps) == 0 || l.stamps[0].revision < l.Start() {
		return at
	}
	return earlier(at, l.stamps[0].notAfter)
}

// hasPause reports whether there was a pause of some length between two writes.
func (l *Log) hasPause(first, second *Write, length time.Duration) bool {
	if !first.latest.IsZero() && second.earliest.Sub(first.latest) > length {
		return true
	}
	hasClock := l.hasLeases && first.Revision >= l.in.Recent
	switch {
	case first.dated && second.dated, hasClock:
		return false
	case length > Gap, l.To >= firstTimestamp:
		return l.apart(first.Revision, second.Revision)
	}
	from, _ := slices.BinarySearch(l.changes, first.Revision)
	for i := from + 1; i < len(l.changes) && l.changes[i] <= second.Revision; i++ {
		if l.changes[i]-l.changes[i-1] > silentRevisions*int64(length/time.Second) {
			return true
		}
	}
	return false
}

// timeOfWrite returns when a write happened, to within a few seconds. It is zero if that is not known.
func (l *Log) timeOfWrite(w *Write) time.Time {
	const precision = 15 * time.Second
	enclosed := !w.latest.IsZero() && w.latest.Sub(w.earliest) < precision
	if enclosed || l.hasLeases && w.Revision >= l.in.Recent {
		return w.earliest
	}
	return time.Time{}
}
