package apiserver

import (
	"context"
	"errors"
	"io"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Base is all objects at one revision. They wait in encrypted temporary files.
type Base struct {
	Recorded store.Recorded
	Objects  int
	Failures []past.LeftOut

	revision segment.Revision
	builder  *snapshot.Builder
}

// Base lists each type once, exactly at a revision that etcd still has. The caller closes the result.
func (r *Recorder) Base(ctx context.Context, at segment.Progress, scratchDir string) (*Base, error) {
	builder, err := snapshot.NewBuilder(scratchDir)
	if err != nil {
		return nil, err
	}
	b := &Base{Recorded: store.Recorded{Namespace: r.options.Namespace, Excluded: r.options.LeaveOut}, revision: at.Revision, builder: builder}
	if err := r.fill(ctx, b, at); err != nil {
		return nil, errors.Join(err, b.Close())
	}
	return b, nil
}

func (r *Recorder) fill(ctx context.Context, b *Base, at segment.Progress) error {
	tables, leftOut, err := r.types(ctx, func(*table) bool { return false })
	if err != nil {
		return err
	}
	for _, t := range tables { // one at a time, which spares the API server and our memory
		err := b.addType(ctx, t, &r.sizes)
		failure, own := errors.AsType[*past.UnreadError](err)
		switch {
		case own && apierrors.IsNotFound(failure): // its definition has just gone
		case own:
			leftOut = append(leftOut, r.leftOutBy(t, failure.Err))
		case err != nil:
			return err
		default:
			b.Recorded.Types = append(b.Recorded.Types, t.name())
		}
	}
	for _, l := range leftOut {
		if l.Failure == "" {
			b.Recorded.LeftOut = append(b.Recorded.LeftOut, l.Type)
		} else {
			b.Recorded.Failed, b.Failures = append(b.Recorded.Failed, l.Type), append(b.Failures, l)
		}
	}
	b.Objects = b.builder.Len()
	coverage := coverageEntry(past.Coverage{Namespace: r.options.Namespace, LeftOut: leftOut})
	return errors.Join(b.add(coverage, b.revision), b.add(clockEntry(r.clusterTime(at.Time)), b.revision))
}

// addType adds all objects of a type, or none.
func (b *Base) addType(ctx context.Context, t *table, sizes *seenSizes) (full error) {
	before := b.builder.Len()
	t.knownPage = sizes.beginList(t.folder)
	err := t.list(ctx, t.scope, int64(b.revision), true, t.pageSize(), func(page listing) bool {
		for _, s := range page.objects {
			sizes.add(t.folder, s.value)
			full = errors.Join(full, b.add(recorded{key: s.key, value: s.value}, min(segment.Revision(s.revision), b.revision)))
		}
		return full == nil
	})
	if err != nil {
		b.builder.Truncate(before)
		return err
	}
	if full == nil {
		sizes.endList(t.folder)
	}
	return full
}

func (b *Base) add(e recorded, revision segment.Revision) error {
	return b.builder.Add(revision, e.event(revision).Record)
}

// Write writes the objects in the form of an etcd's snapshot.
func (b *Base) Write(ctx context.Context, w io.Writer) error {
	return b.builder.Write(ctx, w, b.revision)
}

// Close deletes the temporary files.
func (b *Base) Close() error { return b.builder.Close() }
