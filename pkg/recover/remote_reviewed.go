package recover

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

// reviewStart is how the line with a node's review of a backup begins.
const reviewStart = `{"sha256":"`

var errReviewed = errors.New("the review has come")

// untilReviewed returns a shell that ends soon after a review has come. The end of an exec may be lost on its way.
func untilReviewed(shell node.Shell) node.Shell {
	return func(ctx context.Context, script string, stdin io.Reader, stdout io.Writer) error {
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		w := &reviewWatch{end: time.AfterFunc(math.MaxInt64, func() { cancel(errReviewed) })}
		defer w.end.Stop()
		if err := shell(ctx, script, stdin, io.MultiWriter(stdout, w)); !errors.Is(context.Cause(ctx), errReviewed) {
			return err
		}
		return nil
	}
}

// reviewWatch starts a timer when a whole review was written to it.
type reviewWatch struct {
	start []byte // of the current line
	end   *time.Timer
}

func (w *reviewWatch) Write(p []byte) (int, error) {
	for line := range bytes.Lines(p) {
		w.start = append(w.start, line[:min(len(line), len(reviewStart)-len(w.start))]...)
		if line[len(line)-1] != '\n' {
			break
		}
		if string(w.start) == reviewStart {
			w.end.Reset(silence)
		}
		w.start = nil
	}
	return len(p), nil
}
