package parallel

import (
	"context"
	"io"
)

// Ahead calls next in another goroutine, up to its first error, while the caller works on earlier values. It is about a
// megabyte ahead, by the sizes that size returns. The values must stay valid. stop waits for the goroutine.
func Ahead[T any](next func() (T, error), size func(T) int) (_ func() (T, error), stop func()) {
	type batch struct {
		values []T
		err    error // comes after the values
	}
	ctx, cancel := context.WithCancel(context.Background())
	batches := make(chan batch, 4)
	go func() {
		defer close(batches)
		for {
			var b batch
			for bytes := 0; bytes < chunkSize && ctx.Err() == nil; {
				var value T
				if value, b.err = next(); b.err != nil {
					break
				}
				b.values, bytes = append(b.values, value), bytes+size(value)
			}
			if ctx.Err() != nil || send(ctx, batches, b) != nil || b.err != nil {
				return
			}
		}
	}()
	var current batch
	stop = func() {
		cancel()
		for range batches {
			continue
		}
		current = batch{err: io.ErrClosedPipe}
	}
	return func() (value T, err error) {
		for len(current.values) == 0 {
			if current.err != nil {
				return value, current.err
			}
			current = <-batches
		}
		value, current.values = current.values[0], current.values[1:]
		return value, nil
	}, stop
}
