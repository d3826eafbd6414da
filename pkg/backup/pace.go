package backup

import (
	"context"
	"io"

	"golang.org/x/time/rate"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/hashes"
)

// This file limits the speed of a background base. At full speed, it takes the cores and the disk from the member
// that sends it, and from the one on the writer's node.

const (
	// streamPace is the usual speed of a snapshot, in bytes per second.
	streamPace = 8 << 20
	// longestStream is in seconds. A large database goes faster, because it grows while it is read, and can't be defragmented.
	longestStream = 120
	// readBackFactor is how much faster a snapshot is read back, which takes less work for each byte.
	readBackFactor = 8
)

// pace returns the speed for the member's snapshot, in bytes per second; 0 means no limit.
func (a *attempt) pace() int64 {
	size := a.candidate.status.DBSize
	if !a.options.background || size <= hashes.LittleData {
		return 0
	}
	return max(streamPace, size/longestStream)
}

// readBack returns a reader of the member's snapshot that keeps to the pace.
func (a *attempt) readBack(ctx context.Context, file io.ReaderAt) io.ReaderAt {
	return Throttle(ctx, file, readBackFactor*a.pace())
}

// release deletes the file with the member's snapshot.
func (a *attempt) release(ctx context.Context, file *durable.Scratch) {
	if a.pace() == 0 {
		_ = file.Close() // it was only needed for a moment
		return
	}
	_ = file.CloseGently(ctx)
}

// Throttle returns a reader that gives about perSecond bytes a second; 0 means no limit.
func Throttle(ctx context.Context, r io.ReaderAt, perSecond int64) io.ReaderAt {
	if perSecond <= 0 {
		return r
	}
	return throttledFile{ctx, r, limiter(perSecond)}
}

type throttledFile struct {
	ctx     context.Context
	r       io.ReaderAt
	limiter *rate.Limiter
}

func (f throttledFile) ReadAt(p []byte, offset int64) (int, error) {
	if err := f.limiter.WaitN(f.ctx, min(len(p), f.limiter.Burst())); err != nil {
		return 0, err
	}
	return f.r.ReadAt(p, offset)
}
