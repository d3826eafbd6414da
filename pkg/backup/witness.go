package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/hashes"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// This file confirms a base without a pause in any member.
//
// A member applies no write while it makes a hash (hashByRev in server/storage/mvcc/kvstore.go), but it does while it sends a
// snapshot. So other members, the witnesses, send theirs at the same time, and the writer makes the hashes. That can only
// confirm a base. If it doesn't, the base is dropped, and the members are asked for their hashes as before any other snapshot.
//
// The hashes that members have stored can't serve: each covers records that its compaction has deleted, and none covers the newest.

// errUnwitnessed means that the member may still give a snapshot, after the members have compared their hashes.
var errUnwitnessed = errors.New("the other members' snapshots don't confirm this one")

// witnessed returns an attempt for the best candidate, with enough witnesses for a majority. It returns nil if the members
// should make the hashes: if that is quick, if anything is wrong already, or if there is no room for the snapshots.
func witnessed(ctx context.Context, candidates []candidate, options Options) *attempt {
	unsound := func(c candidate) bool { return c.agreement != etcd.Agrees || c.withoutQuorum || c.corrupt() }
	if !options.witnessed || len(candidates) < 2 || slices.ContainsFunc(candidates, unsound) {
		return nil
	}
	members := len(candidates)
	if others := candidates[0].Others; others != nil {
		members += len(others(ctx))
	}
	var majority []candidate
	room := int64(spareRoom)
	for _, c := range candidates { // the leader is last
		again := slices.ContainsFunc(majority, func(m candidate) bool { return m.status.MemberID == c.status.MemberID }) // it may have two addresses
		if !again && 2*len(majority) <= members {
			majority, room = append(majority, c), room+c.status.DBSize
		}
	}
	if 2*len(majority) <= members || majority[0].status.DBSizeInUse <= hashes.LittleData {
		return nil
	}
	if restore.CheckFree("the snapshots", room, options.scratchDir) != nil {
		return nil
	}
	return &attempt{candidate: majority[0], witnesses: majority[1:], options: options}
}

// hearing is the snapshots of an attempt's witnesses.
type hearing struct {
	attempt *attempt
	// ctx is for the attempt's own stream too. It ends when a witness fails.
	ctx    context.Context
	cancel context.CancelCauseFunc

	begin     sync.Once
	streaming sync.WaitGroup
	copies    []witnessCopy
}

// witnessCopy is the snapshot of one witness.
type witnessCopy struct {
	*attempt
	file *durable.Scratch // nil until it has begun
}

// hear prepares a hearing, which may have no witness. The caller closes it.
func (a *attempt) hear(ctx context.Context) *hearing {
	h := &hearing{attempt: a}
	h.ctx, h.cancel = context.WithCancelCause(ctx)
	options := a.options
	options.OnEvent = func(Event) {} // only the base reports progress
	for _, c := range a.witnesses {
		h.copies = append(h.copies, witnessCopy{attempt: &attempt{candidate: c, options: options}})
	}
	return h
}

// Write starts the witnesses at the first bytes of the base. So their snapshots have all its revisions, and almost always the
// same compaction, however long it takes.
func (h *hearing) Write(p []byte) (int, error) {
	h.begin.Do(func() {
		for i := range h.copies {
			h.streaming.Go(func() {
				if err := h.copies[i].fetch(h.ctx); err != nil {
					h.cancel(h.copies[i].failure(err))
				}
			})
		}
	})
	return len(p), nil
}

// confirm compares the witnesses' snapshots with the base, which has these contents. The error is errUnwitnessed, or that of
// the context.
func (h *hearing) confirm(base io.ReaderAt, size int64, contents etcd.Contents) error {
	if len(h.copies) == 0 {
		return nil
	}
	h.streaming.Wait()
	if err := context.Cause(h.ctx); err != nil {
		return err
	}
	for _, w := range h.copies {
		if err := w.compare(h.ctx, base, size, contents); err != nil {
			return w.failure(err)
		}
	}
	h.attempt.confirmed = true
	return nil
}

func (h *hearing) close(ctx context.Context) {
	h.cancel(nil)
	h.streaming.Wait()
	for _, w := range h.copies {
		if w.file != nil {
			w.release(ctx, w.file)
		}
	}
}

func (w *witnessCopy) fetch(ctx context.Context) (err error) {
	w.file, err = durable.NewScratch(w.options.scratchDir)
	if err == nil {
		_, err = w.stream(ctx, func(context.Context) io.Writer { return w.file })
	}
	return err
}

// failure doesn't wrap err, because nothing that happens to a witness is final for the base.
func (w *witnessCopy) failure(err error) error {
	return fmt.Errorf("%w (%s: %s)", errUnwitnessed, w.candidate.Name, etcd.Shorten(err))
}

// compare returns nil if the witness has the same records as the base, up to the last revision of that.
func (w *witnessCopy) compare(ctx context.Context, base io.ReaderAt, size int64, contents etcd.Contents) error {
	theirs, err := snapshot.OpenDatabase(ctx, w.readBack(ctx, w.file), w.file.Size())
	if err != nil {
		return err
	}
	revision, compacted, want := contents.Revision, max(contents.CompactRevision, theirs.CompactRevision), contents.HashKV
	if theirs.Revision < revision || compacted > revision {
		return fmt.Errorf("it lacks revision %d", revision)
	}
	if compacted != contents.CompactRevision {
		ours, err := snapshot.OpenDatabase(ctx, base, size)
		if err == nil {
			want, err = ours.HashKVWith(ctx, nil, revision, compacted)
		}
		if err != nil {
			return err
		}
	}
	got, err := theirs.HashKVWith(ctx, nil, revision, compacted)
	if err == nil && got != want {
		err = fmt.Errorf("it has other data at revision %d", revision)
	}
	return err
}
