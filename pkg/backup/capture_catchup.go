package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// mostCatchUps is how many snapshots are read in a row. Each has what was written during the last.
const mostCatchUps = 3

var errReplayed = errors.New("the changes of a snapshot have been read")

// catchUpIfLarge calls catchUp unless the member can bear a watch of the missed changes.
func (f *follower) catchUpIfLarge(ctx context.Context, source etcd.Source) error {
	if f.Scratch == nil {
		return nil
	}
	err := source.Client.CheckWatch(ctx, "", max(int64(f.at.Revision), 1))
	if errors.Is(err, etcd.ErrLargeHistory) {
		return f.catchUp(ctx, source)
	}
	return err
}

// catchUp reads from a snapshot the changes that are too large to be watched. It returns errReplayed if a watch can be tried.
func (f *follower) catchUp(ctx context.Context, source etcd.Source) (err error) {
	if f.catchUps == mostCatchUps {
		return fmt.Errorf("%w: %w", ErrFarBehind, etcd.ErrLargeHistory)
	}
	f.catchUps++
	one, cancel := context.WithTimeout(ctx, f.Timeout)
	defer cancel()
	status, err := source.Client.Status(one)
	if err != nil {
		return err
	}
	from := &feed{source: source, keepsDeletes: keepsDeletes(one, source.Client)}
	failed := func(err error) error {
		return fmt.Errorf("%w: %w, and a snapshot has failed: %w", ErrFarBehind, etcd.ErrLargeHistory, err)
	}
	dir, err := f.Scratch()
	if err != nil {
		return failed(err)
	}
	db, file, err := Download{Client: source.Client, Silence: max(f.Timeout, time.Minute)}.Open(ctx, status.DBSize, dir)
	if err != nil {
		return failed(err)
	}
	defer file.CloseGently(ctx) //nolint:errcheck // it was only read
	if err := f.replay(ctx, from, db); err != nil {
		return err
	}
	return errReplayed
}

// replay handles the changes of a snapshot as the answers of a watch, so that they pass the same checks.
func (f *follower) replay(ctx context.Context, from *feed, db *snapshot.Database) error {
	first := max(int64(f.at.Revision), 1)
	if db.CompactRevision > first {
		return &compactedError{segment.Revision(db.CompactRevision)}
	}
	f.group.open = segment.Change{}
	compared, at := f.at.Change.IsZero(), f.Now()
	var events []*mvccpb.Event // of one revision
	flush := func() error {
		if len(events) == 0 {
			return nil
		}
		answer := captureAnswer{response: &pb.WatchResponse{Events: events}, at: at}
		events = nil
		if err := f.answer(ctx, from, answer, &compared); err != nil {
			return err
		}
		return ctx.Err()
	}
	err := db.Records(ctx, first, db.Revision, func(r snapshot.Record, stored []byte) error {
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
