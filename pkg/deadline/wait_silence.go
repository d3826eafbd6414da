package deadline

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
)

// ErrSilent means that a command on a node was given up. It may have done its work.
var ErrSilent = hint.New("the node has not answered",
	hint.Plain.Say("check the node's load and the connection to it, then run this again: %s", rerun.Same()))

// UnlessSilent runs a command, and gives it up with ErrSilent when no data has moved for limit. stdin may be nil. Heartbeats
// are not enough: an API server can go on answering them, and never report that the command has ended.
func UnlessSilent(ctx context.Context, limit time.Duration, stdin io.Reader, stdout io.Writer, run func(context.Context, io.Reader, io.Writer) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	w := &watched{in: stdin, out: stdout, limit: limit}
	w.timer = time.AfterFunc(limit, func() { cancel(fmt.Errorf("%w for %s", ErrSilent, limit)) })
	defer w.hold(1)
	if stdin != nil {
		stdin = w
	}
	err := run(ctx, stdin, w)
	if cause := context.Cause(ctx); err != nil && errors.Is(cause, ErrSilent) {
		return cause
	}
	return err
}

// watched is a command's input and output. Its timer doesn't run while this machine is the one that takes time.
type watched struct {
	in    io.Reader
	out   io.Writer
	limit time.Duration

	mu    sync.Mutex
	timer *time.Timer
	holds int
}

func (w *watched) hold(more int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timer.Stop()
	if w.holds += more; w.holds == 0 {
		w.timer.Reset(w.limit)
	}
}

func (w *watched) Read(p []byte) (int, error) {
	w.hold(1)
	defer w.hold(-1)
	return w.in.Read(p)
}

func (w *watched) Write(p []byte) (int, error) {
	w.hold(1)
	defer w.hold(-1)
	return w.out.Write(p)
}
