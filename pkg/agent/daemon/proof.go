package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// This part of the package shows that an archive can be restored. It reads the newest state back from the store, and compares
// its HashKV with that of etcd's members at the same revision.
//
// Nothing reaches a disk in plain text: the base is kept in an encrypted scratch file, and the changes are laid over
// it in another one, as in a restore.

// proofOptions say what to prove.
type proofOptions struct {
	Archive  *store.Archive // with an identity that opens the base and the segments
	Timeline store.TimelineID
	Base     store.Mark
	// Await returns once the store has confirmed the changes from the base up to a revision. It returns their writers.
	Await   func(context.Context, segment.Revision) ([]segment.WriterID, error)
	Sources []etcd.Source
	// ScratchDir needs room for the base and the compressed changes.
	ScratchDir string
	// Rate limits the download and each pass over the base, in bytes per second.
	Rate int
}

var errDiffers = errors.New("the archive differs from etcd")

// prove proves the archive. If it can't find out, the outcome is Skipped.
func prove(ctx context.Context, o proofOptions) agent.Proof {
	var p agent.Proof
	err := run(ctx, o, &p)
	switch {
	case err == nil:
		p.Outcome = agent.Passed
	case ctx.Err() != nil:
		p.Outcome, p.Reason = agent.Skipped, context.Cause(ctx).Error()
	case isDamage(err):
		p.Outcome, p.Reason = agent.Failed, err.Error()
	default:
		p.Outcome, p.Reason = agent.Skipped, err.Error()
	}
	return p
}

// isDamage reports whether an error means that a restore would fail or be wrong.
func isDamage(err error) bool {
	return slices.ContainsFunc([]error{
		errDiffers, store.ErrDamaged, store.ErrNotFound, store.ErrSealed, store.ErrOrigin, store.ErrGap, store.ErrNoBase,
		segment.ErrDamaged, segment.ErrVersion, archive.ErrFork, restore.ErrGap, snapshot.ErrDamaged, snapshot.ErrNotSnapshot,
	}, func(damage error) bool { return errors.Is(err, damage) })
}

func run(ctx context.Context, o proofOptions, p *agent.Proof) error {
	revision, hashes, err := memberHashes(ctx, o.Sources) // first: etcd soon forgets a revision, the archive doesn't
	if err != nil {
		return err
	}
	p.Revision = revision
	writers, err := o.Await(ctx, segment.Revision(revision))
	if err != nil {
		return err
	}
	chain, err := findChain(ctx, o, writers, segment.Revision(revision))
	if err != nil {
		return err
	}
	file, err := fetch(ctx, o, chain.Base)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // a scratch file
	over := snapshot.NewOverlay(backup.Throttle(ctx, file, int64(o.Rate)), file.Size(), o.ScratchDir)
	defer over.Close() //nolint:errcheck // a scratch file
	if err := replay(ctx, o, chain, over, revision); err != nil {
		return err
	}
	restored, err := snapshot.OpenDatabase(ctx, over, over.Size())
	if err != nil {
		return err
	}
	archived := map[int64]uint32{} // by the revision of the last compaction, on which a hash depends
	for _, h := range hashes {
		if _, known := archived[h.CompactRevision]; !known {
			contents, err := restored.ContentsAt(ctx, revision, h.CompactRevision)
			if err != nil {
				return err
			}
			archived[h.CompactRevision] = contents.HashKV
		}
		if archived[h.CompactRevision] == h.Hash.Hash {
			p.Agree = append(p.Agree, h.Member)
		} else {
			p.Differ = append(p.Differ, h.Member)
		}
	}
	if silent := len(o.Sources) - len(hashes); len(p.Agree) > 0 && len(p.Agree) <= len(p.Differ) && len(p.Agree)+silent > len(p.Differ) {
		return fmt.Errorf("the members differ at revision %d, and too few gave a hash to tell which is right", revision)
	}
	if len(p.Agree) <= len(p.Differ) {
		return fmt.Errorf("%w: at revision %d, its hash is not that of %s", errDiffers, revision, strings.Join(p.Differ, ", "))
	}
	return nil
}

// findChain returns the base and the segments of these writers up to a revision. It takes no other base in its
// place: that would hide damage.
func findChain(ctx context.Context, o proofOptions, writers []segment.WriterID, revision segment.Revision) (store.Chain, error) {
	all, err := o.Archive.Contents(ctx, store.Timeline{ID: o.Timeline})
	if err != nil {
		return store.Chain{}, err
	}
	own := &store.Contents{Timeline: all.Timeline}
	own.Bases = slices.DeleteFunc(all.Bases, func(b store.Base) bool { return b.Writer != o.Base.Writer || !b.Time.Equal(o.Base.Time) })
	own.Segments = slices.DeleteFunc(all.Segments, func(s store.Segment) bool { return !slices.Contains(writers, s.Writer) })
	if len(own.Bases) == 0 {
		return store.Chain{}, fmt.Errorf("%w: the full backup of revision %d is missing or incomplete", store.ErrDamaged, o.Base.Revision)
	}
	return own.Chain(revision)
}

// fetch copies a base into an encrypted scratch file.
func fetch(ctx context.Context, o proofOptions, b store.Base) (_ *durable.Scratch, err error) {
	// The disk may be etcd's, and the next base needs a scratch file too.
	const reserve = 256 << 20
	if err := restore.CheckFree("the proof", 2*b.Info.Size+reserve, o.ScratchDir); err != nil {
		return nil, err
	}
	r, err := o.Archive.OpenBase(ctx, o.Timeline, b)
	if err != nil {
		return nil, err
	}
	defer r.Close() //nolint:errcheck // reading it to its end has checked it
	file, err := durable.NewScratch(o.ScratchDir)
	if err != nil {
		return nil, err
	}
	if _, err := io.Copy(file, slowStream{newPace(ctx, o.Rate), r}); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// replay lays the changes up to a revision over the base. Unlike a restore, it reads the last segment to its end, because
// only then is all of it checked.
func replay(ctx context.Context, o proofOptions, chain store.Chain, over *snapshot.Overlay, revision int64) error {
	reading := archive.ReadChain(ctx, o.Archive, o.Timeline, chain)
	defer reading.Close() //nolint:errcheck // only read
	_, err := restore.Replay(ctx, over, revision, func() (segment.Record, error) {
		record, err := reading.Next()
		if change, ok := record.(segment.Change); ok && int64(change.Revision) > revision {
			for err == nil {
				record, err = reading.Next()
			}
		}
		return record, err
	})
	return err
}
