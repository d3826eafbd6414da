package store

import (
	"context"
	"iter"
)

// How many segments ReadAhead reads at once, and their maximum total size in bytes.
const (
	aheadSegments = 32
	aheadBytes    = 64 << 20
)

// aheadSmall is how many documents or indexes are read at once.
const aheadSmall = 64

// ReadAhead yields the result of get for each segment, in order. It prefetches the following segments, because each one
// is a round trip in an object store. It stops at the first error. drop receives the results that the caller no longer
// wants.
func ReadAhead[T any](ctx context.Context, segments []Segment, get func(context.Context, Segment) (T, error), drop func(T)) iter.Seq2[T, error] {
	return readAhead(ctx, segments, aheadSegments, func(s Segment) int64 { return s.Size }, get, drop)
}

// readAhead is ReadAhead for any objects, most of them at once.
func readAhead[O, T any](ctx context.Context, objects []O, most int, size func(O) int64, get func(context.Context, O) (T, error), drop func(T)) iter.Seq2[T, error] {
	type result struct {
		value T
		err   error
	}
	return func(yield func(T, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		var begun []chan result
		defer func() {
			cancel()
			for _, one := range begun {
				if r := <-one; r.err == nil {
					drop(r.value)
				}
			}
		}()
		bytes := int64(0) // size of the objects whose reads have started
		for i := range objects {
			for n := i + len(begun); n < len(objects) && (n == i || len(begun) < most && bytes+size(objects[n]) <= aheadBytes); n++ {
				one := make(chan result, 1)
				begun, bytes = append(begun, one), bytes+size(objects[n])
				go func() {
					value, err := get(ctx, objects[n])
					one <- result{value, err}
				}()
			}
			r := <-begun[0]
			begun, bytes = begun[1:], bytes-size(objects[i])
			if !yield(r.value, r.err) || r.err != nil {
				return
			}
		}
	}
}
