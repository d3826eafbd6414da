package store

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
)

const (
	// rewrittenSample limits what a writer reads again, because all objects of an archive that was moved have new times.
	rewrittenSample = 16
	// onePruning is how long a pruning may take from its release to its last deletion.
	onePruning = time.Hour
)

// TakeStock is [Archive.Survey] for a writer, which adds what it finds to the inventory. It reads more of the objects that were
// written again, and records damage like a verification.
//
// A wipe deletes the inventory too. So it keeps a copy in the folder memory, unless that is empty, and it asks the bucket's
// versions if it finds no inventory. cluster tells apart the copies of archives that had the same location.
func (a *Archive) TakeStock(ctx context.Context, memory string, cluster Identity) (*Survey, error) {
	file, now := a.memoryFile(memory, cluster), deadline.ClockOf(ctx)().UTC()
	var stored *inventory
	s, err := a.Own().survey(ctx, func(v *inventory) {
		stored = v.settled(now)
		recall(file, v)
	})
	if err == nil {
		err = s.checkRewritten(ctx, rewrittenSample)
	}
	if err == nil {
		err = s.noteOverwritten(ctx, now)
	}
	if err != nil {
		return nil, err
	}
	v := s.inventory
	if !v.found || !v.Looked {
		loss, err := a.bucket.FindLoss(ctx, a.id, false)
		v.merge(&inventory{Emptied: loss})
		v.Looked = err == nil || errors.Is(err, errors.ErrUnsupported)
		s.Lost = s.findLost()
	}
	s.addListed(now)
	next := v.settled(now)
	unchanged, empty := v.found && !v.damaged && reflect.DeepEqual(next, stored), len(v.pages)+len(next.Objects) == 0 && s.Lost.IsZero()
	if !unchanged && !empty {
		if err := a.putInventory(ctx, v); err != nil {
			return s, err // pruning releases nothing that only this machine knows of
		}
	}
	remember(file, next)
	return s, nil
}

// noteOverwritten records the damage that checkRewritten has found, which later listings don't show.
func (s *Survey) noteOverwritten(ctx context.Context, now time.Time) error {
	for _, c := range s.Timelines {
		if n := s.overwritten[c.Timeline.ID]; n > 0 {
			last, _ := c.Latest()
			if err := s.archive.NoteVerified(ctx, c.Timeline.ID, Verified{At: now, Last: last, Faults: n}); err != nil {
				return err
			}
		}
	}
	return nil
}

// addListed adds the bases, changes and node files that are there to the inventory. What a pruning has released long ago, but not
// deleted, is expected again.
func (s *Survey) addListed(now time.Time) {
	page := newInventory()
	for _, c := range s.Timelines {
		id := c.Timeline.ID
		for _, b := range c.Bases {
			if b.Refused == nil {
				page.Objects[baseEntry(id, b.Mark)] = b.Stored.UnixMilli()
			}
		}
		if len(c.Segments) > 0 {
			page.Changes[id] = rangesOf(c.Segments, time.UnixMilli(c.lastPut.at.UnixMilli()).UTC())
		}
	}
	for _, o := range s.Nodes {
		page.Objects[o.String()] = 0
	}
	v := s.inventory
	maps.DeleteFunc(v.Released, func(name string, at time.Time) bool {
		_, there := page.Objects[name]
		return there && now.Sub(at) > onePruning
	})
	for id, there := range page.Changes {
		old := slices.DeleteFunc(slices.Clone(v.ReleasedChanges[id]), func(h Hole) bool { return now.Sub(h.At) <= onePruning })
		v.ReleasedChanges[id] = mergeHoles(slices.Concat(except(v.ReleasedChanges[id], old), outside(old, spansOf(there))))
	}
	v.merge(page)
}

// memoryFile returns the path of this machine's copy of the inventory, or "".
func (a *Archive) memoryFile(folder string, cluster Identity) string {
	if folder == "" {
		return ""
	}
	sum := sha256.Sum256(fmt.Appendln(nil, a.Location(), cluster.KubeSystemUID, cluster.Fingerprint, cluster.Cluster))
	return filepath.Join(folder, fmt.Sprintf("inventory-%x", sum[:8]))
}

// recall adds this machine's copy to an inventory. The store forgets a release after a day, so an older copy counts only if the
// store has no inventory at all.
func recall(path string, v *inventory) {
	file, err := os.Open(path)
	if err != nil {
		return // there is none before the first backup
	}
	defer file.Close() //nolint:errcheck // only read
	var copied memory
	if _, err := readDocument(file, &copied, maxPruned); err != nil || copied.Inventory == nil {
		return
	}
	if age := time.Since(copied.Saved); !v.found || 0 <= age && age < time.Hour {
		v.merge(copied.Inventory)
	}
}

// memory is the content of this machine's copy.
type memory struct {
	Saved     time.Time  `json:"saved"`
	Inventory *inventory `json:"inventory"`
}

// remember saves this machine's copy. The store's own inventory works without it.
func remember(path string, v *inventory) {
	content, err := encodeDocument(memory{time.Now().UTC(), v}, nil)
	if err != nil || path == "" {
		return
	}
	file, err := durable.Create(path, true)
	if err != nil {
		return
	}
	defer file.Discard()
	if _, err := file.Write(content); err == nil {
		_ = file.Commit()
	}
}

// BaseUnchanged reports whether the store still has a base's data, with its size and the time in b. It costs one request.
func (a *Archive) BaseUnchanged(ctx context.Context, timeline TimelineID, b Base) (bool, error) {
	return a.bucket.unchanged(ctx, a.key(timeline, a.baseObject(b.Mark, b.Sealed)), b.Info.StoredSize, b.Stored)
}

// Unchanged is [Archive.BaseUnchanged] for a node's files.
func (f NodeFolder) Unchanged(ctx context.Context, o NodeObject) (bool, error) {
	return f.Archive.bucket.unchanged(ctx, f.key(o), o.Size, o.Stored)
}

func (b *Bucket) unchanged(ctx context.Context, key string, size int64, stored time.Time) (bool, error) {
	now, err := b.Attributes(ctx, key)
	if errors.Is(err, ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	at := now.ModTime
	if b.dir == "" { // a listing's times are more exact
		at, stored = at.Truncate(time.Second), stored.Truncate(time.Second)
	}
	return now.Size == size && !at.After(stored), nil
}

// InventoryState returns a text that changes whenever the inventory does, for example when a loss is accepted. It costs one request.
func (a *Archive) InventoryState(ctx context.Context) (string, error) {
	pages, err := a.bucket.names(ctx, a.key(recordsFolder, inventoryFolder))
	return slices.Max(append(pages, "")), err
}

// InventoryState is [Archive.InventoryState] at the time of the survey.
func (s *Survey) InventoryState() string { return slices.Max(append(s.inventory.pages, "")) }
