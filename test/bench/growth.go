//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// benchGrowth compares plans for an archive of one day with those for ten and a hundred days. Work that compares
// every segment with every other one, or with every base, takes a hundred times as long. So does pruning ten days beside
// one, of which nothing is deleted.
func benchGrowth(ctx context.Context) (err error) {
	dir, err := os.MkdirTemp("", "bench-growth-")
	if err != nil {
		return fmt.Errorf("make a folder: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	bucket, err := store.OpenBucket(ctx, dir, true)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, bucket.Close()) }()
	stored, err := store.NewArchive(bucket, store.ArchiveID{Name: "growth", Etcd: "main"}, store.Keys{})
	if err != nil {
		return err
	}
	lengths := []int{1, 10, 100} // in days
	var restores, prunings [3][]time.Duration
	for i, days := range alternate(5, lengths...) {
		segments := days * daySegments
		c := listing(segments, segments)
		runtime.GC()
		began := time.Now()
		if _, err := archive.Plan(ctx, stored, c, archive.When{Latest: true}); err != nil {
			return err
		}
		restores[i], c = append(restores[i], time.Since(began)), listing(segments, 360)
		runtime.GC()
		began = time.Now()
		store.PlanPruning([]*store.Contents{c}, store.Keep{MaxSize: 1}, c.Segments[segments-1].Time)
		prunings[i] = append(prunings[i], time.Since(began))
	}
	for i := 1; i < len(lengths); i++ {
		restoring, pruning := median(restores[i]), median(prunings[i])
		say("%d days in place of %d: planning a restore takes %.0f times as long (%s), and planning to prune %.0f times (%s)", lengths[i], lengths[i-1],
			float64(restoring)/float64(median(restores[i-1])), milliseconds(restoring), float64(pruning)/float64(median(prunings[i-1])), milliseconds(pruning))
	}
	return nil
}

// listing returns the contents of an archive with a segment for every ten seconds, and a base for every perBase of them.
func listing(segments, perBase int) *store.Contents {
	c, start := &store.Contents{}, time.Now()
	for i := range segments {
		last, at := segment.Revision(1+10*i), start.Add(time.Duration(i)*10*time.Second)
		if i%perBase == 0 {
			c.Bases = append(c.Bases, store.Base{Mark: store.Mark{Revision: last, Time: at}, Info: store.Info{Last: last, Floor: last, StoredSize: 1}})
			c.Bytes++
		}
		c.Segments = append(c.Segments, store.Segment{Name: segment.Name{First: last + 1, Last: last + 10, Time: at}})
	}
	return c
}
