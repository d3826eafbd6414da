package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

const callTimeout = 5 * time.Second

// base is one base on its way into the archive.
type base struct {
	options  ArchiveOptions
	writer   segment.WriterID
	identity identity
	timeline store.TimelineID
	// needsWitness refuses a member whose hash no other confirms.
	needsWitness bool
	// atLeast is a revision that the timeline already has. A cluster whose head is lower has
	// another history.
	atLeast segment.Revision
	// compare is the revision whose events are read from the base, for settle to compare; 0 means
	// none.
	compare segment.Revision
	// settle chooses the timeline from the contents of the base. If it is nil, the base belongs to
	// timeline.
	settle func(ctx context.Context, c *snapshot.Base) (store.TimelineID, error)
}

// take streams a base into the archive. The base exists once its .info is written.
func (b *base) take(ctx context.Context) (*BaseNotice, error) {
	options := b.options.Snapshot
	options.Path, options.Rate = "", b.options.Rate
	options.witnessed, options.scratchDir = options.background && !b.needsWitness, cmp.Or(b.options.ScratchDir, os.TempDir())
	options.OnEvent = func(e Event) { b.options.OnNotice(Notice{Time: b.options.Now(), Progress: &e}) }
	var notice *BaseNotice
	report, err := run(ctx, b.options.Sources, options, func(ctx context.Context, a *attempt) (*Report, error) {
		report, err := b.tryMember(ctx, a, &notice)
		if err != nil && errors.Is(err, errStore) {
			return nil, &finalError{err} // another member would not help
		}
		return report, err
	})
	if err != nil {
		return nil, err
	}
	notice.Warnings, notice.Doubtful = report.Warnings, report.Doubtful
	return notice, nil
}

// errStore marks errors from the store or from scratch files, where another member would not help.
var errStore = errors.New("store base")

// tryMember streams the base from one member, reads it back, and commits it.
func (b *base) tryMember(ctx context.Context, a *attempt, notice **BaseNotice) (*Report, error) {
	if err := a.candidate.agreement.Err(); err != nil { // the changes may come from another member
		return nil, fmt.Errorf("%w, so its snapshot can go only into a file", err)
	}
	if b.needsWitness && !a.confirmed {
		return nil, fmt.Errorf("%w, and no other member confirms its data", ErrDisagree)
	}
	// Ask the member that streams: another one may be ahead of it, and the base would lack the
	// difference.
	head, _, err := Head(ctx, []etcd.Source{a.candidate.Source}, a.options.Timeout)
	if err != nil {
		return nil, fmt.Errorf("read through the member: %w", err)
	}
	if head < b.atLeast {
		return nil, fmt.Errorf("%w: it is at revision %d, and %d is in the archive", ErrFork, head, b.atLeast)
	}
	mark := store.Mark{Revision: head, Time: b.options.Now().UTC().Truncate(time.Millisecond), Writer: b.writer}
	file, err := durable.NewScratch(b.options.ScratchDir)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errStore, err)
	}
	defer a.release(ctx, file)
	witnesses := a.hear(ctx)
	defer witnesses.close(ctx)
	var report *Report
	var streamed error
	size, sum, err := b.options.Archive.PutBase(ctx, b.timeline, mark, func(w io.Writer) error {
		out := io.MultiWriter(witnesses, toStore{w}, marked{file})
		report, streamed = a.stream(witnesses.ctx, func(context.Context) io.Writer { return out })
		return streamed
	})
	switch {
	case streamed != nil:
		return nil, streamed
	case err != nil:
		return nil, fmt.Errorf("%w: %w", errStore, err)
	}
	written := a.readBack(ctx, file)
	contents, err := snapshot.ReadBase(ctx, written, file.Size(), b.compare)
	if err != nil {
		return nil, fmt.Errorf("look into the base: %w", err)
	}
	if err := witnesses.confirm(written, file.Size(), contents.Contents); err != nil {
		if ctx.Err() == nil {
			b.discard(ctx, mark, "an unconfirmed base")
		}
		return nil, err
	}
	a.inspect(ctx, report, contents.File)
	info := b.info(report, contents)
	info.StoredSize, info.StoredSHA256 = size, sum
	if info.Last < mark.Revision {
		return nil, fmt.Errorf("the base ends at revision %d, and its member had been at %d", info.Last, mark.Revision)
	}
	if *notice, err = b.commit(ctx, mark, info, contents); err != nil {
		return nil, fmt.Errorf("%w: %w", errStore, err)
	}
	return report, nil
}

func (b *base) info(report *Report, c *snapshot.Base) store.Info {
	return store.Info{
		Last: segment.Revision(c.Contents.Revision), Floor: segment.Revision(max(c.Contents.CompactRevision, 0)),
		LastChange: c.LastChange, AuthRevision: c.AuthRevision, Leases: c.Leases, Keys: int(c.Contents.Keys),
		Size: report.Size, SHA256: report.SHA256,
		Started: report.Started, Finished: report.Started.Add(report.Duration),
		Member: report.Member, ServerVersion: report.ServerVersion,
		Identity: b.identity.document(), WithoutQuorum: report.WithoutQuorum, Doubtful: report.Doubtful,
	}
}

func (b *base) commit(ctx context.Context, m store.Mark, info store.Info, c *snapshot.Base) (*BaseNotice, error) {
	timeline := b.timeline
	if b.settle != nil {
		var err error
		if timeline, err = b.settle(ctx, c); err != nil {
			return nil, err
		}
	}
	if timeline != b.timeline {
		if err := b.options.Archive.CopyBase(ctx, b.timeline, timeline, m); err != nil {
			return nil, err
		}
	}
	if err := b.options.Archive.CommitBase(ctx, timeline, m, info); err != nil {
		return nil, err
	}
	if timeline != b.timeline {
		b.discard(ctx, m, "a second copy of the base")
	}
	return &BaseNotice{Mark: m, Info: info, Timeline: timeline}, nil
}

// discard deletes data that was uploaded and not committed. what names it in a warning.
func (b *base) discard(ctx context.Context, m store.Mark, what string) {
	if err := b.options.Archive.DiscardBase(ctx, b.timeline, m); err != nil {
		b.options.OnNotice(Notice{Time: b.options.Now(), Warning: warning.Advisory(warning.Leftover, "%s stays in timeline %s: %v", what, b.timeline, err)})
	}
}

// toStore adds errStore to a writer's errors.
type toStore struct{ io.Writer }

func (s toStore) Write(p []byte) (int, error) {
	n, err := s.Writer.Write(p)
	if err != nil {
		return n, fmt.Errorf("%w: %w", errStore, err)
	}
	return n, nil
}
