package history

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// Input says what a log is read from.
type Input struct {
	// Then has the past, and Now is the running cluster. Running means that they are the same. Otherwise, all that Then has at
	// its end, and Now hasn't, counts as deleted just after that end.
	Then, Now past.Source
	Running   bool
	Prefix    string // of all keys, with the last slash
	// Namespace is the only one that the question is about, or "". The others are left out if all together are too large.
	Namespace string
	// Recent is set if Then is an API server. It is the revision at which etcd's own history begins. The earlier changes are
	// those that the watch cache has kept, perhaps for weeks, and have no time.
	Recent int64
	// Recorded means that Then is a recording. What was written in one of its gaps has a later revision than its time suggests.
	Recorded bool
	// Writes adds creations and changes to the log, and groups all writes into actions.
	Writes bool
	Reveal Revealer // may be nil
}

// Revealer returns a value, which its key had at a revision, in a form that can be compared and written back. If it has that form
// already, or can't get it, the result is the argument.
type Revealer func(ctx context.Context, o registry.Object, kv past.KeyValue, revision int64) past.KeyValue

// Read reads the deletions from a revision on, and the earlier ones of the same accident. For revision 0, it reads all. A long
// history is hard work for etcd.
func Read(ctx context.Context, in Input, since int64) (*Log, error) {
	floor, head, err := in.Then.Bounds(ctx)
	if err != nil {
		return nil, err
	}
	l, err := in.readAccident(ctx, floor, head, min(since, head+1))
	if errors.Is(err, past.ErrForgotten) { // etcd may have been compacted just now
		raised, _, boundsErr := in.Then.Bounds(ctx)
		remains := since == 0 || since > raised
		if boundsErr == nil && raised > floor && remains {
			return Read(ctx, in, since)
		}
	}
	if errors.Is(err, etcd.ErrLargeHistory) && since > floor+1 { // the changes that were asked for may still fit
		return in.read(ctx, Log{From: min(since-1, head), To: head, Compacted: true})
	}
	return l, err
}

// readAccident begins the log ever earlier, until there is a pause before the deletions that lead up to a revision.
func (in Input) readAccident(ctx context.Context, floor, head, since int64) (*Log, error) {
	for start := since; ; {
		from, err := in.pauseBefore(ctx, floor, head, start)
		if err != nil {
			return nil, err
		}
		l, err := in.read(ctx, Log{From: from, To: head, Compacted: max(floor, in.Recent) > 1 && from <= max(floor, in.Recent)})
		if err != nil || from == floor {
			return l, err
		}
		first := l.firstOfAccident(start)
		if first == start || l.apart(from, first) {
			return l, nil
		}
		start = from
	}
}

// pauseBefore returns a revision that is more than a [Gap] before another, or floor if no Lease shows one. The distances that it
// tries are only guesses.
func (in Input) pauseBefore(ctx context.Context, floor, head, revision int64) (int64, error) {
	revisions := []int64{min(revision, head)}
	for reach := int64(partRevisions); reach < (revision-floor)/2; reach *= 4 {
		revisions = append(revisions, revision-reach)
	}
	if len(revisions) == 1 {
		return floor, nil
	}
	times, err := past.TimesOf(ctx, in.Then, in.Prefix, revisions...)
	if err != nil {
		return 0, err
	}
	for i, at := range times {
		if !at.IsZero() && times[0].Sub(at) > Gap {
			return revisions[i], nil
		}
	}
	return floor, nil
}

// firstOfAccident returns the revision of the first deletion from which others lead up to a revision without a pause.
func (l *Log) firstOfAccident(revision int64) int64 {
	for _, d := range slices.Backward(l.deletions) {
		leads := d.began < revision && d.parent == nil && !d.routine
		if leads && !l.apart(d.began, min(revision, l.To)) {
			revision = d.began
		}
	}
	return revision
}

// Compare returns the log in which all that the past has at a revision, and the cluster hasn't, was deleted just after that revision.
func Compare(ctx context.Context, in Input, revision int64) (*Log, error) {
	in.Running = false
	return in.read(ctx, Log{From: revision, To: revision, ticks: &past.TickLog{}})
}

// CompareOlder is [Compare] for a backup before that of l. It leaves out the objects that l has, and those that l has left out.
func (l *Log) CompareOlder(ctx context.Context, older past.Source, revision int64) (*Log, error) {
	in, newer := l.in, map[string]bool{}
	in.Then, in.Running = older, false
	maps.Copy(newer, l.newer)
	for _, d := range l.deletions {
		newer[d.key] = true
	}
	return in.read(ctx, Log{From: revision, To: revision, ticks: &past.TickLog{}, newer: newer})
}

// read fills an empty log. One that has its ticks already gets no changes.
func (in Input) read(ctx context.Context, empty Log) (*Log, error) {
	l := empty
	l.in, l.seen = in, l.To
	err := l.fill(ctx)
	tooLarge := errors.Is(err, ErrTooMuch) || errors.Is(err, ErrTooManyChanges)
	if tooLarge && in.Namespace != l.only {
		empty.only = in.Namespace
		return in.read(ctx, empty)
	}
	if err != nil {
		return nil, err
	}
	return &l, nil
}

func (l *Log) fill(ctx context.Context) error {
	if l.ticks == nil {
		if err := l.readHistory(ctx); err != nil {
			return err
		}
	}
	if !l.in.Running {
		if err := l.compare(ctx); err != nil {
			return err
		}
	}
	if err := l.understand(ctx); err != nil || !l.in.Writes {
		return err
	}
	return l.takeWrites(ctx)
}
