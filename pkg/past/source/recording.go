package source

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

// AllTypes stands in [past.Coverage.Gaps] for a time in which nothing was recorded.
const AllTypes = "all types"

// readCoverage finds out whether a backup is a recording, and what that has. The gaps before a revision don't matter.
func (s Spec) readCoverage(ctx context.Context, state *State, since int64) (err error) {
	state.Coverage, err = past.ReadCoverage(ctx, state, since)
	if state.Coverage == nil {
		return err
	}
	if s.Prefix != "" && s.Prefix != past.RecordingPrefix {
		return fmt.Errorf("a recording can't be compared with an etcd whose keys begin with %s", s.Prefix)
	}
	state.Prefix = past.RecordingPrefix
	return nil
}

func (j *joined) readCoverage(ctx context.Context) error {
	before, beforeErr := past.ReadCoverage(ctx, j.earlier, 0)
	after, afterErr := past.ReadCoverage(ctx, j.Source, 0)
	if after != nil {
		j.recorded = after.Join(before)
	}
	return errors.Join(beforeErr, afterErr)
}

// recordedBetween yields what differs between the end of one timeline of a recording and the beginning of the next, as changes of
// the first revision. It leaves out what either of them doesn't cover, and the clock: it is not known when these changes were made.
func (j *joined) recordedBetween(ctx context.Context, key string) iter.Seq2[past.Change, error] {
	span := past.Span{From: key, End: key + "\x00"}
	if folder, is := strings.CutSuffix(key, "/"); is {
		span.End = folder + "0"
	}
	choose := func(p past.Pair) past.Sides {
		wanted := p.Key != past.ClockKey && j.recorded.Has(p.Key)
		return past.Sides{Was: wanted && p.Was != nil, Is: wanted && p.Is != nil}
	}
	return func(yield func(past.Change, error) bool) {
		if key == past.CoverageKey {
			for kv, err := range j.Source.Range(ctx, span, j.first) {
				yield(past.Change{KeyValue: kv}, err)
			}
			return
		}
		for pair, err := range past.Differing(ctx, past.View{Source: j.earlier, Revision: j.last}, past.View{Source: j.Source, Revision: j.first}, span, "", choose) {
			if err != nil {
				yield(past.Change{}, err)
				return
			}
			for _, change := range j.changesOf(pair) {
				if !yield(change, nil) {
					return
				}
			}
		}
	}
}

// changesOf returns the changes that lead from one side of a pair to the other.
func (j *joined) changesOf(p past.Pair) (changes []past.Change) {
	deletion := past.Change{KeyValue: past.KeyValue{Key: p.Key, ModRevision: j.first}, Deleted: true}
	if p.Is == nil {
		return []past.Change{deletion}
	}
	now := past.KeyValue{Key: p.Key, Value: p.Is.Value, CreateRevision: j.first, ModRevision: j.first}
	switch {
	case p.Was == nil:
	case bytes.Equal(p.Was.Value, p.Is.Value):
		return nil
	case past.SameObject(*p.Was, *p.Is):
		now.CreateRevision, now.MayBeOlder = p.Was.CreateRevision, p.Was.MayBeOlder
	default:
		deletion.ModRevision = max(j.first-1, j.last+1)
		changes = append(changes, deletion)
	}
	return append(changes, past.Change{KeyValue: now})
}

// recordedGap is a time between two timelines of a recording. What has changed in it has the revision of [recordedGap.result].
type recordedGap struct {
	Break
	began time.Time
}

func (g recordedGap) result() int64 { return max(g.After, g.Before+1) }

// recordedGapAt returns the gap of a recording that a moment is in, including the revision of its result; or nil.
func (l *lineage) recordedGapAt(m Moment) *recordedGap {
	for i, c := range l.line[1:] {
		g := recordedGap{breakBetween(l.line[i], c), ended(l.line[i])}
		byTime := m.hasTime() && m.at.After(g.began) && m.at.Before(g.At)
		byRevision := g.Before < m.revision && m.revision <= g.result()
		if inside := byTime || byRevision; inside && c.Timeline.ID.IsRecording() && !g.Restored {
			return &g
		}
	}
	return nil
}

// firstFor returns the first revision of a period that begins in the gap. It is not known which of its changes are in the period, so
// only a list may have them all. An object that was replaced is deleted one revision before the result.
func (g recordedGap) firstFor(from Moment) (int64, error) {
	switch {
	case from.revision >= g.result()-1, from.revision == g.Before+1:
		return from.revision, nil
	case from.orKept:
		return g.Before + 1, nil
	}
	first := g.Before + 1 // the API server may still remember the result's revision, but not what led to it
	return 0, limitInGap(past.Delay{From: g.began, To: g.At}, from, rerun.Set("--since", rerun.From(&first)))
}

// checkDelays refuses a period that begins or ends while a recording's writer was not current. Coverage may be nil.
func checkDelays(c *past.Coverage, from, to Moment) error {
	if c == nil {
		return nil
	}
	for _, d := range c.Delays {
		isIn := func(m Moment) bool { return !m.orKept && m.at.After(d.From) && m.at.Before(d.To) }
		switch start, end := stamp(d.From), stamp(d.To.Add(time.Second)); {
		case isIn(from):
			return limitInGap(d, from, rerun.Set("--since", rerun.From(&start)))
		case isIn(to):
			return limitInGap(d, to, rerun.Set("--until", rerun.From(&end)))
		}
	}
	return nil
}

// checkRecordedAt refuses the state of a recording at a time at which its writer saw no changes.
func (p *Plan) checkRecordedAt(ctx context.Context, m Moment) error {
	if !p.Timeline.ID.IsRecording() || !m.hasTime() || m.orKept {
		return nil
	}
	missed, err := p.InterruptionAt(ctx, p.Archive, m.at)
	if missed == nil {
		return err
	}
	return &BetweenTimelinesError{At: m.at, Last: p.Revision, Until: missed.From, Resumed: missed.Until}
}

func limitInGap(gap past.Delay, limit Moment, whole rerun.Line) error {
	return command.WithHint(
		fmt.Errorf("the recording was interrupted from %s to %s, so it is not known which of those changes came after %s",
			stamp(gap.From), stamp(gap.To), limit.describe()),
		"to take them all, and see the plan first: %s", whole.Without("--yes"))
}
