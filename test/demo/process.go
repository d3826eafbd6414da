package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"
)

// process is a program that runs in the background, and writes its output to a file.
type process struct {
	name  string
	log   string
	cmd   *exec.Cmd
	ended chan struct{}
}

func startProcess(name string, cmd *exec.Cmd, log string) (*process, error) {
	file, err := os.Create(log)
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	defer file.Close() //nolint:errcheck // only the process writes to it, through its own handle
	cmd.Stdout, cmd.Stderr = file, file
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	p := &process{name: name, log: log, cmd: cmd, ended: make(chan struct{})}
	go func() {
		defer close(p.ended)
		_ = cmd.Wait() // await reports the exit code
	}()
	return p, nil
}

// kill ends the process at once, as a power failure would, and waits until it is gone. Unlike an
// interrupt, this works on Windows too.
func (p *process) kill() {
	_ = p.cmd.Process.Kill() // an error means that it has already ended
	<-p.ended
}

// lines returns the complete lines that the process has written so far.
func (p *process) lines() ([]string, error) {
	text, err := os.ReadFile(p.log)
	if err != nil {
		return nil, fmt.Errorf("read the output of %s: %w", p.name, err)
	}
	lines := strings.Split(string(text), "\n")
	return lines[:len(lines)-1], nil
}

// await calls ready until it returns no error, the process ends, or two minutes have passed.
func (p *process) await(ctx context.Context, ready func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	for {
		err := ready(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-p.ended:
			return p.explain(fmt.Errorf("%s ended: %s", p.name, p.cmd.ProcessState))
		case <-ctx.Done():
			return p.explain(fmt.Errorf("wait for %s: %w", p.name, err))
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// explain adds the last lines of the output to cause, because the file is about to be removed.
func (p *process) explain(cause error) error {
	lines, err := p.lines()
	if err != nil || len(lines) == 0 {
		return errors.Join(cause, err)
	}
	return fmt.Errorf("%w; its last output:\n%s", cause, strings.Join(lines[max(0, len(lines)-10):], "\n"))
}

// removeAll removes a folder in which processes ran. On Windows, their files may stay locked for a moment
// after they have ended, for example by a virus scanner.
func removeAll(dir string) error {
	err := os.RemoveAll(dir)
	for try := 0; err != nil && try < 25; try++ {
		time.Sleep(200 * time.Millisecond)
		err = os.RemoveAll(dir)
	}
	return err
}
