package backup

import (
	"context"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/hashes"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// longPause is how old the last captured change may be before a member's data is compared, ahead of a watch.
const longPause = 2 * time.Minute

// isOutvoted reports whether a member must not give the changes of a long pause. It reads those from its disk, and not from raft, so
// they have any damage that its data has.
func (f *follower) isOutvoted(ctx context.Context, member int) bool {
	paused := f.Now().Sub(f.group.clock.now) > longPause
	return f.Hashes && paused && hashes.Confirm(ctx, f.Sources, member, hashes.Current, f.Timeout).Agreement == etcd.Outvoted
}

// watch checks for compactions, and asks the members for their hash after each.
func (n *notes) watch(ctx context.Context) error {
	w := &compactions{options: n.options}
	for deadline.Sleep(ctx, n.options.Every) == nil {
		for i, source := range n.options.Sources {
			if checkMember(ctx, n.options.Sources, i, n.options.Timeout) != nil {
				continue
			}
			records, err := w.check(ctx, source)
			if err == nil {
				n.add(records...)
				break
			}
		}
	}
	return ctx.Err()
}

// compactions remembers at which revision etcd was last compacted.
type compactions struct {
	options CaptureOptions
	floor   segment.Revision // 0 before the first check
	unasked segment.Revision // the compaction whose hashes are still to be asked for, or 0
}

// check returns a record of the compaction since the last check, with the members' hashes. The
// first check only notes the revision: the members may have kept no hash of that compaction.
func (w *compactions) check(ctx context.Context, source etcd.Source) ([]segment.Record, error) {
	floor, err := w.find(ctx, source)
	if err != nil {
		return nil, err
	}
	before := w.floor
	w.floor = floor
	if before == 0 || floor == before {
		return nil, nil
	}
	records := []segment.Record{segment.Compact{Revision: floor}}
	if w.options.Hashes {
		records = append(records, w.dueHashes(ctx, floor)...)
	}
	return records, nil
}

// find returns the revision of the last compaction, which is the lowest that can be read; at least
// 1.
func (w *compactions) find(ctx context.Context, source etcd.Source) (segment.Revision, error) {
	can := func(revision segment.Revision) (bool, segment.Revision, error) {
		return readable(ctx, source.Client, revision, w.options.Timeout)
	}
	low := max(w.floor, 1)
	ok, _, err := can(low)
	if ok || err != nil {
		return low, err
	}
	for {
		_, high, err := can(0)           // the head
		for err == nil && high-low > 1 { // low is compacted, high was readable
			middle := low + (high-low)/2
			if ok, _, err = can(middle); ok {
				high = middle
			} else {
				low = middle
			}
		}
		if err != nil {
			return 0, err
		}
		if ok, _, err = can(high); ok || err != nil {
			return high, err
		}
		low = high // compacted again in the meantime
	}
}

// dueHashes returns the hashes that can be asked for after a new compaction.
//
// A member keeps the hash of each compaction that has ended. Asked earlier, it reads its whole database instead, and applies no
// write meanwhile. So unless that is small, it is asked after the next compaction: then it has the hash, or refuses at once
// (HashByRev in server/storage/mvcc/hash.go).
func (w *compactions) dueHashes(ctx context.Context, floor segment.Revision) (records []segment.Record) {
	if w.unasked != 0 {
		records, w.unasked = w.hashes(ctx, w.unasked), 0
	}
	if !w.small(ctx) {
		w.unasked = floor
		return records
	}
	return append(records, w.hashes(ctx, floor)...)
}

// small reports whether the members are known to have little data: one says so, and none has more.
func (w *compactions) small(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, w.options.Timeout)
	defer cancel()
	sizes := parallel.Map(w.options.Sources, func(source etcd.Source) int64 {
		status, err := source.Client.Status(ctx)
		if err != nil {
			return 0
		}
		return status.DBSizeInUse
	})
	largest := slices.Max(sizes)
	return 0 < largest && largest <= hashes.LittleData
}

// hashes asks all members at once for their hash at a compaction.
func (w *compactions) hashes(ctx context.Context, floor segment.Revision) (records []segment.Record) {
	found := parallel.Map(w.options.Sources, func(source etcd.Source) segment.Hash { return w.hash(ctx, source, floor) })
	for _, hash := range found {
		if !hash.IsZero() {
			records = append(records, hash)
		}
	}
	w.judge(ctx, found)
	return records
}

func (w *compactions) hash(ctx context.Context, source etcd.Source, floor segment.Revision) segment.Hash {
	ctx, cancel := context.WithTimeout(ctx, w.options.Timeout)
	defer cancel()
	answer, err := source.Client.HashKV(ctx, int64(floor))
	if err != nil || answer.HashRevision != 0 && answer.HashRevision != int64(floor) {
		return segment.Hash{}
	}
	hash := segment.Hash{
		Member: segment.ID(answer.MemberID), Revision: floor,
		CompactRevision: segment.Revision(answer.CompactRevision), Hash: answer.Hash,
	}
	if hash.Validate() != nil {
		return segment.Hash{}
	}
	return hash
}

// judge reports how many of the voting members agree, or that they don't. Hashes of different
// compactions can't be compared.
func (w *compactions) judge(ctx context.Context, found []segment.Hash) {
	type span struct{ from, to segment.Revision }
	agree := map[span]int{}
	first := map[span]segment.Hash{}
	for _, hash := range found {
		if hash.IsZero() {
			continue
		}
		at := span{hash.CompactRevision, hash.Revision}
		if other, there := first[at]; there && other.Hash != hash.Hash {
			w.options.OnEvent(CaptureEvent{Warning: warning.Advisory(warning.Endless, "CRITICAL: %v at revision %d: member %s has the hash %d, member %s %d",
				ErrDisagree, hash.Revision, other.Member, other.Hash, hash.Member, hash.Hash), Disagree: true})
			return
		}
		first[at] = hash
		agree[at]++
	}
	voters := w.voters(ctx)
	for at, count := range agree {
		w.options.OnEvent(CaptureEvent{Attested: first[at], Agree: count, Voters: voters})
	}
}

// voters returns the number of voting members; 0 if no member answers.
func (w *compactions) voters(ctx context.Context) (count int) {
	for _, source := range w.options.Sources {
		ctx, cancel := context.WithTimeout(ctx, w.options.Timeout)
		members, err := source.Client.Members(ctx)
		cancel()
		if err != nil {
			continue
		}
		for _, member := range members {
			if !member.Learner {
				count++
			}
		}
		return count
	}
	return 0
}
