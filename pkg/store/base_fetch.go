package store

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"os"

	"golang.org/x/sync/errgroup"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
)

// FetchBase copies what ReadBase returns into an empty file, and then calls examine, which may read that file.
//
// Without SHA instructions, the hash takes longer than all other work, so it goes on meanwhile. What examine finds counts
// only if FetchBase returns nil. The error of a wrong hash comes first, because it explains any other.
func (a *Archive) FetchBase(ctx context.Context, timeline TimelineID, b Base, file *os.File, examine func(context.Context) error) error {
	r, err := a.openBase(ctx, timeline, b, true, nil)
	if err != nil {
		return err
	}
	work, cancel := context.WithCancel(ctx)
	defer cancel()
	hashing, work := errgroup.WithContext(work)
	written := &growth{sizes: make(chan int64, 1)}
	hashing.Go(func() error {
		sum, err := written.hash(work, file)
		if err == nil && sum != b.Info.SHA256 {
			err = fmt.Errorf("read %s: %w", a.key(timeline, a.baseObject(b.Mark, b.Sealed)), damaged("it doesn't match its .info"))
		}
		return err
	})
	err = parallel.Copy(ctx, r, io.MultiWriter(file, written))
	close(written.sizes)
	_ = r.Close() // only read
	if err != nil {
		cancel()
		_ = hashing.Wait() // a part has no meaningful hash
		return err
	}
	err = examine(work)
	return cmp.Or(hashing.Wait(), err)
}

// growth lets a reader follow the writer of a file, which never waits for it.
type growth struct {
	size  int64
	sizes chan int64 // has the newest size, if the reader hasn't seen it; closed at the end
}

// Write reports that p was added to the file.
func (g *growth) Write(p []byte) (int, error) {
	g.size += int64(len(p))
	select {
	case <-g.sizes:
	default:
	}
	g.sizes <- g.size
	return len(p), nil
}

// hash returns the SHA-256 of the whole file, in hex.
func (g *growth) hash(ctx context.Context, file io.ReaderAt) (string, error) {
	sum, buffer, at := sha256.New(), make([]byte, 256<<10), int64(0)
	for size := range g.sizes {
		for at < size {
			n, err := file.ReadAt(buffer[:min(int64(len(buffer)), size-at)], at)
			if err := cmp.Or(err, ctx.Err()); err != nil {
				return "", fmt.Errorf("read the base back: %w", err)
			}
			sum.Write(buffer[:n])
			at += int64(n)
		}
	}
	return hex.EncodeToString(sum.Sum(nil)), nil
}
