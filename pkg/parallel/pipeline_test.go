package parallel

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"
)

var errBroken = errors.New("broken")

func TestCopy(t *testing.T) {
	for _, size := range []int{0, 1, chunkSize, chunkSize + 1, 3*depth*chunkSize + 17} {
		data := make([]byte, size)
		_, _ = rand.Read(data) // never fails
		var a, b bytes.Buffer
		if err := Copy(t.Context(), iotest.DataErrReader(bytes.NewReader(data)), &a, &b); err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(a.Bytes(), data) || !bytes.Equal(b.Bytes(), data) {
			t.Errorf("%d bytes arrive as %d and %d others", size, a.Len(), b.Len())
		}
	}
}

type writerFunc func() error

func (f writerFunc) Write(p []byte) (int, error) { return len(p), f() }

// Whichever stage fails, the copy of an endless stream ends with its error, and leaves no goroutine.
func TestCopyFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broken := writerFunc(func() error { return errBroken })
		ctx, cancel := context.WithCancel(t.Context())
		cancels := writerFunc(func() error { cancel(); return nil })
		cut := io.MultiReader(io.LimitReader(rand.Reader, 3*chunkSize), iotest.ErrReader(io.ErrUnexpectedEOF))
		for name, one := range map[string]struct{ got, want error }{
			"first writer": {Copy(t.Context(), rand.Reader, broken, io.Discard), errBroken},
			"last writer":  {Copy(t.Context(), rand.Reader, io.Discard, broken), errBroken},
			"reader":       {Copy(t.Context(), cut, io.Discard), io.ErrUnexpectedEOF},
			"context":      {Copy(ctx, rand.Reader, cancels), context.Canceled},
		} {
			if !errors.Is(one.got, one.want) {
				t.Errorf("%s: the error is %v", name, one.got)
			}
		}
	})
}

func TestAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count, size = 10_000, 1000
		var made atomic.Int64
		numbers := func() (int64, error) {
			if made.Load() == count {
				return 0, errBroken
			}
			return made.Add(1), nil
		}
		next, stop := Ahead(numbers, func(int64) int { return size })
		synctest.Wait()
		if bytes := made.Load() * size; bytes < chunkSize || bytes > 2<<20 {
			t.Errorf("it is %d bytes ahead", bytes)
		}
		for want := int64(1); want <= count; want++ {
			if got, err := next(); got != want || err != nil {
				t.Fatalf("got %d, %v, want %d", got, err, want)
			}
		}
		for range 2 {
			if _, err := next(); !errors.Is(err, errBroken) {
				t.Errorf("at the end: %v", err)
			}
		}
		stop()

		next, stop = Ahead(func() (int64, error) { return 1, nil }, func(int64) int { return 1 })
		stop()
		if _, err := next(); err == nil {
			t.Error("it goes on after stop")
		}
	})
}
