package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"gocloud.dev/blob"
	"golang.org/x/sync/errgroup"
)

// Prune deletes what a Pruning lists. It first records which revisions will be missing, and deletes the .info of a base
// before its data and a timeline's document last, so that an interruption leaves a valid archive. Objects that are
// already gone are not an error.
func (a *Archive) Prune(ctx context.Context, p *Pruning) error {
	if p.Empty() {
		return nil
	}
	unreleased := a.release(ctx, p)
	if unreleased != nil && !IsFull(unreleased) {
		return unreleased
	}
	if err := a.deleteListed(ctx, p); err != nil || unreleased == nil {
		return err
	}
	return a.release(ctx, p) // now there is room for it
}

func (a *Archive) deleteListed(ctx context.Context, p *Pruning) error {
	if err := a.recordWithRoom(ctx, p); err != nil {
		return fmt.Errorf("record the revisions to prune: %w", err)
	}
	for _, b := range p.Bases {
		for _, object := range a.baseObjects(b) {
			if err := a.remove(ctx, p.Timeline, object); err != nil {
				return err
			}
		}
	}
	if err := a.removeRest(ctx, p); err != nil {
		return err
	}
	if err := a.removeIndexes(ctx, p); err != nil || !p.Whole { // a failure here keeps no backup from being deleted
		return err
	}
	for _, object := range []string{verifiedObject, prunedObject} {
		if err := (record{a, p.Timeline, object}).removeAll(ctx); err != nil {
			return err
		}
	}
	if err := a.remove(ctx, p.Timeline, timelineObject); err != nil {
		return err
	}
	if a.bucket.dir != "" {
		for _, folder := range []string{indexFolder, editionsFolder + "pruned", editionsFolder + "verified", editionsFolder, ""} {
			_ = os.Remove(filepath.Join(a.bucket.dir, filepath.FromSlash(a.key(p.Timeline, folder)))) // it stays if other files are in it
		}
	}
	return nil
}

// recordHoles adds a Pruning's holes to the stored ones, which another pruning may have changed since the plan.
func (a *Archive) recordHoles(ctx context.Context, p *Pruning) error {
	if len(p.Holes) == 0 || p.Whole { // without its oldest bases, a timeline only begins later
		return nil
	}
	r := record{a, p.Timeline, prunedObject}
	return untilFirst(func() error {
		var first []Hole
		_, unread := a.getDocument(ctx, p.Timeline, prunedObject, &first)
		if unusable(unread) {
			first = nil
		} else if unread != nil {
			return unread
		}
		later, editions, err := newestEdition[[]Hole](ctx, r)
		if unusable(err) {
			later = nil
		} else if err != nil {
			return err
		}
		switch holes := mergeHoles(slices.Concat(first, later, p.Holes)); {
		case a.bucket.dir != "" || errors.Is(unread, ErrDamaged):
			err = a.replaceDocument(ctx, p.Timeline, prunedObject, holes)
		case unread != nil:
			err = a.putDocument(ctx, p.Timeline, prunedObject, holes, nil)
		default:
			err = putEdition(ctx, r, editions, holes)
		}
		if err == nil {
			_ = r.remove(ctx, editions) // a bucket may protect them for some days, and the next pruning tries again
		}
		return err
	})
}

// removeRest deletes the segments, idle notes and leftovers of a Pruning.
func (a *Archive) removeRest(ctx context.Context, p *Pruning) error {
	objects := append([]string{}, p.Data...)
	for _, s := range p.Segments {
		objects = append(objects, s.object())
	}
	for _, m := range p.Idle {
		objects = append(objects, m.name("idle"))
	}
	return a.removeAll(ctx, p.Timeline, objects)
}

func (a *Archive) removeAll(ctx context.Context, timeline TimelineID, objects []string) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(32) // one by one, the hundred thousand segments of ten days would take an hour in an object store
	for _, object := range objects {
		group.Go(func() error { return a.remove(ctx, timeline, object) })
	}
	return group.Wait()
}

func (a *Archive) remove(ctx context.Context, timeline TimelineID, object string) error {
	err := a.bucket.Delete(ctx, a.key(timeline, object))
	if err != nil && !errors.Is(err, ErrNotFound) {
		return fmt.Errorf("delete %s: %w", a.key(timeline, object), err)
	}
	return nil
}

// replaceDocument writes a document, and replaces an existing one.
func (a *Archive) replaceDocument(ctx context.Context, timeline TimelineID, object string, v any) error {
	b, err := encodeDocument(v, nil)
	if err != nil {
		return err
	}
	return a.bucket.upload(ctx, a.key(timeline, object), blob.WriterOptions{ContentType: "application/json"}, func(w io.Writer) error {
		_, err := io.Copy(w, bytes.NewReader(b))
		return err
	})
}
