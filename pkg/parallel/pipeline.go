package parallel

import (
	"context"
	"errors"
	"io"
	"sync"

	"golang.org/x/sync/errgroup"
)

// This part of the package runs the stages of a stream at the same time, in bounded memory.

// A chunk stays in the processor's cache on its way through the stages. depth is how many a copy has under way.
const chunkSize, depth = 256 << 10, 16

type chunk struct {
	data [chunkSize]byte
	size int
}

var chunks = sync.Pool{New: func() any { return new(chunk) }}

// Copy reads r to its end, and writes it to each of to. The reader and each writer work in their own goroutine, and
// none is left when Copy returns. A writer may have got bytes that another one has refused.
func Copy(ctx context.Context, r io.Reader, to ...io.Writer) error {
	group, ctx := errgroup.WithContext(ctx)
	first := make(chan *chunk, depth/len(to))
	group.Go(func() error {
		defer close(first)
		return read(ctx, r, first)
	})
	next := first
	for _, w := range to {
		in, out := next, make(chan *chunk, depth/len(to))
		group.Go(func() error {
			defer close(out)
			return write(ctx, w, in, out)
		})
		next = out
	}
	for c := range next {
		chunks.Put(c)
	}
	return group.Wait()
}

func read(ctx context.Context, r io.Reader, out chan<- *chunk) error {
	for {
		c, _ := chunks.Get().(*chunk)
		var err error
		for c.size = 0; c.size < chunkSize && err == nil; {
			if err = ctx.Err(); err == nil {
				var n int
				n, err = r.Read(c.data[c.size:])
				c.size += n
			}
		}
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		if sendErr := send(ctx, out, c); sendErr != nil || err != nil {
			return sendErr
		}
	}
}

func write(ctx context.Context, w io.Writer, in <-chan *chunk, out chan<- *chunk) error {
	for c := range in {
		if _, err := w.Write(c.data[:c.size]); err != nil {
			return err
		}
		if err := send(ctx, out, c); err != nil {
			return err
		}
	}
	return nil
}

func send[T any](ctx context.Context, to chan<- T, value T) error {
	select {
	case to <- value:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
