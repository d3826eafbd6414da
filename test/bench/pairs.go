//go:build unix

package main

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"
)

// contestant is what is timed: programs that run one after the other.
type contestant struct {
	name  string
	calls [][]string
	exit  int    // a code that is no failure, besides 0
	shows string // is in the output of the last program, if that has done its work
}

func one(name string, call ...string) contestant {
	return contestant{name: name, calls: [][]string{call}}
}

// timing is one run of a contestant.
type timing struct {
	wall, cpu time.Duration
	memory    float64 // the most that was not a mapped file, in MB
	scratch   float64 // the most in files without a name, in MB
	output    string  // of the last program
}

// time runs a contestant, with no other login than that of a farStore.
func (c contestant) time(ctx context.Context, cache string) (t timing, err error) {
	for _, call := range c.calls {
		var output bytes.Buffer
		cmd := exec.CommandContext(ctx, call[0], call[1:]...)
		cmd.Env = append(os.Environ(), "KUBECONFIG="+os.DevNull, "XDG_CACHE_HOME="+cache, "KUBECACHEDIR="+cache,
			"AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=test", "AWS_EC2_METADATA_DISABLED=true")
		cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &output, &output, 10*time.Second
		began := time.Now()
		if err := cmd.Start(); err != nil {
			return t, err
		}
		peak, scratch := watchMemory(cmd.Process.Pid), watchScratch(cmd.Process.Pid)
		err := cmd.Wait()
		t.wall, t.memory, t.scratch = t.wall+time.Since(began), max(t.memory, peak()), max(t.scratch, scratch())
		t.cpu, t.output = t.cpu+cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime(), output.String()
		if err != nil && (c.exit == 0 || cmd.ProcessState.ExitCode() != c.exit) {
			return t, fmt.Errorf("%s: %w: %.2000s", strings.Join(call, " "), err, t.output)
		}
	}
	if !strings.Contains(t.output, c.shows) {
		return t, fmt.Errorf("the output of %s lacks %q: %.2000s", c.name, c.shows, t.output)
	}
	return t, nil
}

// alternate yields each of the things that are compared, with its index, once in each round. Every second round goes
// backwards, so that none always finds the caches and the disk as the same other one has left them.
func alternate[T any](rounds int, compared ...T) iter.Seq2[int, T] {
	return func(yield func(int, T) bool) {
		for round := range rounds {
			order := slices.All(compared)
			if round%2 == 1 {
				order = slices.Backward(compared)
			}
			for i, next := range order {
				if !yield(i, next) {
					return
				}
			}
		}
	}
}

// race runs contestants in alternating order, and prints their medians. It compares the first with each of the others. They
// may write to the folder out, which is empty before each run, with nothing left for the disk to write.
func race(ctx context.Context, rounds int, out string, contestants ...contestant) error {
	timings := make([][]timing, len(contestants))
	for i, c := range alternate(rounds, contestants...) {
		if err := empty(out); err != nil {
			return err
		}
		t, err := c.time(ctx, out)
		if err != nil {
			return err
		}
		timings[i] = append(timings[i], t)
	}
	wall := func(t timing) float64 { return t.wall.Seconds() }
	var text strings.Builder
	for i, c := range contestants {
		fmt.Fprintf(&text, "  %-44s %6.2f s %6.2f CPU-s %5.0f MB", c.name, medianOf(timings[i], wall),
			medianOf(timings[i], func(t timing) float64 { return t.cpu.Seconds() }), medianOf(timings[i], func(t timing) float64 { return t.memory }))
		fmt.Fprintf(&text, " %5.0f MB of scratch", medianOf(timings[i], func(t timing) float64 { return t.scratch }))
		if i > 0 {
			fmt.Fprintf(&text, "  ratio %.2f", medianOf(timings[0], wall)/medianOf(timings[i], wall))
		}
		text.WriteString("\n")
	}
	_, err := fmt.Fprint(os.Stdout, text.String())
	return err
}

func empty(dir string) error {
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	syscall.Sync()
	return os.Mkdir(dir, 0o700)
}
