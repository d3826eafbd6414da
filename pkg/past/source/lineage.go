package source

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// aside says why a timeline is not a part of the cluster's history. It is empty for those that are.
type aside string

const (
	copied    aside = "a restored etcd that ran beside its original"
	givenUp   aside = "a recovery that was given up, or a restore on which Kubernetes never ran"
	foreign   aside = "another cluster"
	unchecked aside = "perhaps another cluster: a full backup to compare can't be read"
	untrusted aside = "not signed by a trusted writer"
	plain     aside = "not encrypted, although the archive is"
	unplaced  aside = "without its timeline.json, and not newer than the others"
)

// lineage is an open archive, with the timelines that make up the cluster's history.
type lineage struct {
	*Opened
	spec  archiveReader
	all   []*store.Contents // of every timeline
	line  []*store.Contents // the history, oldest first; never empty. With Archive.Timeline, it is only that one
	aside map[*store.Contents]aside
}

func (a archiveReader) openLineage(ctx context.Context) (*lineage, error) {
	opened, err := OpenArchive(ctx, a.Spec)
	if err != nil {
		return nil, err
	}
	l, err := a.lineageOf(ctx, opened)
	if err != nil {
		return nil, errors.Join(err, opened.Close())
	}
	return l, nil
}

func (a archiveReader) lineageOf(ctx context.Context, opened *Opened) (_ *lineage, err error) {
	l := &lineage{Opened: opened, spec: a, aside: map[*store.Contents]aside{}}
	var usable []*store.Contents
	if l.all, err = a.readAll(ctx, opened); err == nil {
		usable, err = choices(opened.Location(), l.all, a.Archive.Timeline)
	}
	if err == nil {
		err = l.trace(ctx, usable)
	}
	return l, err
}

// trace sorts timelines into line and aside. It follows their order and not their parents, which may be pruned, or be a
// copy's.
func (l *lineage) trace(ctx context.Context, usable []*store.Contents) (err error) {
	copies, current := store.Copies(usable), store.Current(usable)
	for _, c := range usable {
		var why aside
		switch {
		case !isTrusted(c) && slices.ContainsFunc(usable, isTrusted):
			why = untrusted
			if errors.Is(c.Bases[0].Refused, store.ErrPlain) {
				why = plain
			}
		case len(l.line) == 0:
		case !slices.ContainsFunc(l.line, func(own *store.Contents) bool { return sameName(own, c) }):
			why = foreign
		case copies[c.Timeline.ID]:
			why = copied
		case c.Timeline.Damage != nil && c != current && c == usable[len(usable)-1]:
			why = unplaced
		default:
			if why, err = l.examine(ctx, l.line[len(l.line)-1], c); err != nil {
				return err
			}
		}
		if why == "" {
			l.line = append(l.line, c)
		} else {
			l.aside[c] = why
		}
	}
	return nil
}

// sameName reports whether the documents of two timelines name the same cluster.
func sameName(a, b *store.Contents) bool {
	return sameFingerprint(a, b) || store.SameCluster(a.Timeline.Identity.Segment(), b.Timeline.Identity.Segment()) == nil
}

// sameFingerprint reports whether the writers of two timelines found the same namespace kube-system in etcd.
func sameFingerprint(a, b *store.Contents) bool {
	own := a.Timeline.Identity.Fingerprint
	return own != "" && own == b.Timeline.Identity.Fingerprint
}

func isTrusted(c *store.Contents) bool {
	return slices.ContainsFunc(c.Bases, func(b store.Base) bool { return b.Refused == nil })
}

// restored reports whether etcd got other data between two timelines. Otherwise only changes are missing between them, or
// their writers overlapped.
func restored(before, c *store.Contents) bool {
	last, _ := before.Latest()
	t, first := c.Timeline, c.Bases[0].Info
	switch {
	case t.Identity.Cluster != before.Timeline.Identity.Cluster, first.Floor-last > restore.DefaultBump/2:
		return true
	case t.Reason == store.Gap, t.Parent == before.Timeline.Parent && t.Reason == before.Timeline.Reason && t.Damage == nil:
		return false
	}
	return t.Parent == before.Timeline.ID || first.Last < last
}

// lifetime returns when a timeline was written. Times in the future don't count.
func lifetime(c *store.Contents) (from, to time.Time) {
	now := time.Now()
	from = c.Timeline.Opened
	add := func(t time.Time) {
		if t.Before(from) {
			from = t
		}
		if t = t.Add(time.Millisecond); t.After(to) && !store.Ahead(t, now) { // the time in a name is rounded down
			to = t
		}
	}
	for _, b := range c.Bases {
		add(b.Time)
	}
	for _, s := range c.Segments {
		add(s.Time)
	}
	for _, m := range c.Idle {
		add(m.Time)
	}
	return from, to
}

func began(c *store.Contents) time.Time { from, _ := lifetime(c); return from }
func ended(c *store.Contents) time.Time { _, to := lifetime(c); return to }

// Break is where the cluster's history goes on in another timeline.
type Break struct {
	Timeline store.TimelineID `json:"timeline"` // the one that begins
	At       time.Time        `json:"at"`
	// Restored means that etcd got other data. Otherwise the changes in between were not captured.
	Restored bool  `json:"restored"`
	Before   int64 `json:"before"` // the last captured revision before it
	After    int64 `json:"after"`  // the revision from which the changes are captured again
}

func breakBetween(before, c *store.Contents) Break {
	last, _ := before.Latest()
	first := c.Bases[0].Info.Last
	if len(c.Segments) > 0 {
		first = max(min(first, c.Segments[0].First-1), c.Bases[0].Info.Floor, 1)
	}
	at := began(c)
	if c.Timeline.ID.IsRecording() { // nothing before its first base can be read
		at = c.Bases[0].Time
	}
	return Break{Timeline: c.Timeline.ID, At: at, Restored: restored(before, c), Before: int64(last), After: int64(first)}
}

// what names a break in a sentence.
func (b Break) what() string {
	if b.Restored {
		return "the restore at " + stamp(b.At)
	}
	return "the gap in the backup that ended at " + stamp(b.At)
}
