package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// mostFailedSnapshots is after how many failed snapshots in a row the missed changes are given up.
const mostFailedSnapshots = 3

// connect returns a watch that goes on after the last captured change. If the member can't bear a watch of the missed changes,
// it starts one of the new changes, and passes on the missed ones from a snapshot. So one snapshot is enough, however much is
// written meanwhile.
func (f *follower) connect(ctx context.Context, source etcd.Source) (*feed, error) {
	began := f.Now()
	head, err := headAfter(ctx, source, f.at, f.Timeout)
	if err != nil {
		return nil, err
	}
	one, cancel := context.WithTimeout(ctx, f.Timeout)
	defer cancel()
	next := &feed{source: source, head: head, keepsDeletes: keepsDeletes(one, source.Client)}
	// Start at the last captured revision even if there is nothing to compare: etcd may have been compacted at that
	// revision, but it shows the next one in full.
	start, way := max(f.at.Revision, 1), f.way
	switch err := f.checkWatch(ctx, source, start, head); {
	case errors.Is(err, etcd.ErrLargeHistory) && f.Scratch != nil:
		next.live, start, f.way = true, 0, delivery{}
		way = delivery{extra: largestResponse - usualResponse} // a response that is refused could cost another snapshot
	case errors.Is(err, etcd.ErrLargeHistory):
		return nil, fmt.Errorf("%w: %w", ErrFarBehind, err)
	case err != nil:
		return nil, err
	}
	if err := next.watch(ctx, start, way, f.CaptureOptions); err != nil {
		return nil, err
	}
	f.group.open, f.group.clock.asked, f.compared = segment.Change{}, nil, f.at.Change.IsZero()
	if head == f.at.Revision {
		f.group.clock.see(head, f.group.clock.tick(began)) // nothing newer existed at that time
	}
	if next.live {
		if err := f.catchUp(ctx, next); err != nil {
			next.close()
			return nil, err
		}
	}
	return next, nil
}

// checkWatch returns [etcd.ErrLargeHistory] unless a member is known to bear a watch from a revision on.
func (f *follower) checkWatch(ctx context.Context, source etcd.Source, from, head segment.Revision) error {
	if head-from > MaxBehind {
		if ok, _, err := readable(ctx, source.Client, from, f.Timeout); !ok {
			return err // or else it is compacted, as the watch will say
		}
		return etcd.ErrLargeHistory
	}
	if f.Growth.note(ctx, source, f.Timeout).fit(from) {
		return nil
	}
	return source.Client.CheckWatch(ctx, "", int64(from))
}

// catchUp passes on the changes from before a live watch, which fills its inbox meanwhile.
func (f *follower) catchUp(ctx context.Context, live *feed) error {
	created, at, err := f.awaitCreated(ctx, live)
	if err != nil {
		return err
	}
	db, file, err := f.download(ctx, live.source.Client)
	if err != nil {
		return err
	}
	defer file.CloseGently(ctx) //nolint:errcheck // it was only read
	live.floor = segment.Revision(max(db.CompactRevision, 1))
	defer func() { live.floor = 0 }()
	return f.replay(ctx, live, db, created, at)
}

// awaitCreated returns a revision after which a live watch has every change, and a time at which that revision existed.
func (f *follower) awaitCreated(ctx context.Context, live *feed) (revision int64, at time.Time, err error) {
	ctx, cancel := context.WithTimeout(ctx, f.Timeout)
	defer cancel()
	for {
		l, err := live.inbox.next(ctx)
		if err != nil {
			return 0, at, fmt.Errorf("begin a watch: %w", err)
		}
		if l.asked {
			f.group.clock.ask(l.at)
			continue
		}
		var r pb.WatchResponse
		if err := proto.Unmarshal(l.message, &r); err != nil {
			return 0, at, fmt.Errorf("decode a response: %w", err)
		}
		if r.Created { // only a progress notification can come before it
			return r.Header.GetRevision(), l.at, f.answer(ctx, live, &r, l.at)
		}
	}
}

// download takes a snapshot. Its error is ErrFarBehind unless another try may work.
func (f *follower) download(ctx context.Context, client *etcd.Client) (db *snapshot.Database, file *durable.Scratch, err error) {
	giveUp := func(err error) error {
		return fmt.Errorf("%w: %w, and a snapshot has failed: %w", ErrFarBehind, etcd.ErrLargeHistory, err)
	}
	dir, err := f.Scratch()
	if err != nil {
		return nil, nil, giveUp(err)
	}
	one, cancel := context.WithTimeout(ctx, f.Timeout)
	defer cancel()
	status, err := client.Status(one)
	if err == nil {
		db, file, err = Download{Client: client, Silence: max(f.Timeout, time.Minute)}.Open(ctx, status.DBSize, dir)
	}
	if err == nil {
		f.failed = 0
		return db, file, nil
	}
	f.failed++
	switch {
	case errors.Is(err, restore.ErrNoSpace): // its own hint is for a restore
		return nil, nil, command.WithHint(giveUp(errors.New(err.Error())), "choose a folder with more space: %s", rerun.Set("--scratch-dir", rerun.Dir))
	case errors.Is(err, etcd.ErrPermission), errors.Is(err, rpctypes.ErrPermissionDenied): // only the role root gets a snapshot
		return nil, nil, giveUp(etcd.ErrPermission)
	case f.failed >= mostFailedSnapshots:
		return nil, nil, giveUp(err)
	}
	return nil, nil, fmt.Errorf("take a snapshot of the missed changes: %w", err)
}

// replay handles the changes of a snapshot up to a revision as the answers of a watch, so that they pass the same checks.
func (f *follower) replay(ctx context.Context, from *feed, db *snapshot.Database, last int64, at time.Time) error {
	first := max(int64(f.at.Revision), 1)
	if db.CompactRevision > first {
		return &compactedError{segment.Revision(db.CompactRevision)}
	}
	var events []*mvccpb.Event // of one revision
	flush := func() error {
		if len(events) == 0 {
			return nil
		}
		response := &pb.WatchResponse{Events: events}
		events = nil
		if err := f.answer(ctx, from, response, at); err != nil {
			return err
		}
		return ctx.Err()
	}
	err := db.Records(ctx, first, last, func(r snapshot.Record, stored []byte) error {
		if len(events) > 0 && events[0].Kv.ModRevision != r.Revision {
			if err := flush(); err != nil {
				return err
			}
		}
		event := &mvccpb.Event{Kv: &mvccpb.KeyValue{}}
		if err := proto.Unmarshal(stored, event.Kv); err != nil {
			return fmt.Errorf("decode a change of revision %d: %w", r.Revision, err)
		}
		if r.Tombstone {
			event.Type, event.Kv.ModRevision = mvccpb.Event_DELETE, r.Revision
		}
		events = append(events, event)
		return nil
	})
	if err != nil {
		return err
	}
	return flush()
}
