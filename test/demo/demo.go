package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"
)

var errInterrupted = errors.New("the demo was interrupted")

// playLimit ends every wait. It is far above the normal time, so that a busy machine gets through.
const playLimit = 8 * time.Minute

// demo is what the steps share.
type demo struct {
	program string
	launch  launcher
	screen  *screen

	dir     string   // the temporary folder
	cluster *cluster // nil before the first step
	shell   *shell   // nil before the first step
	backup  *process // the continuous backup; nil until it is started
	logged  int      // lines of its log that were shown
	shop    []object // the namespace that is deleted, and what is in it
}

func newDemo(program string, out io.Writer) *demo {
	return &demo{program: program, launch: exec.CommandContext, screen: newScreen(out)}
}

// play runs the steps in a new temporary folder. When it returns, the folder and all processes are gone.
func (d *demo) play(ctx context.Context, steps []step) (err error) {
	began := time.Now()
	if d.dir, err = os.MkdirTemp("", "kubectl-etcd-demo-"); err != nil {
		return fmt.Errorf("create a temporary folder: %w", err)
	}
	err = d.run(ctx, steps)
	if ctx.Err() != nil {
		err = errInterrupted // whatever failed, this was the cause
	}
	if err := errors.Join(err, d.close()); err != nil {
		return err
	}
	d.screen.end(time.Since(began))
	return d.screen.err
}

func (d *demo) run(ctx context.Context, steps []step) (err error) {
	if d.program, err = findProgram(d.program, d.dir); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, playLimit, fmt.Errorf("the demo took longer than %s", playLimit))
	defer cancel()
	for i, s := range steps {
		d.screen.title(i+1, len(steps), s.title)
		if d.screen.err != nil {
			return d.screen.err
		}
		if err := s.run(d, ctx); err != nil {
			return fmt.Errorf("step %d (%s): %w", i+1, s.title, errors.Join(err, context.Cause(ctx)))
		}
	}
	return nil
}

// close ends all processes first, because Windows can't remove open files.
func (d *demo) close() (err error) {
	if d.backup != nil {
		d.backup.kill()
	}
	if d.cluster != nil {
		err = d.cluster.close()
	}
	return errors.Join(err, removeAll(d.dir))
}
