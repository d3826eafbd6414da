//go:build linux

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kubectl-etcd/kubectl-etcd/test/drill/judge"
)

// drillLimit ends a drill that hangs in spite of the limits of its parts.
const drillLimit = 20 * time.Minute

// insideFlag begins the command line of the process of one drill. An order follows.
const insideFlag = "-inside"

// order is what the process of one drill needs to know.
type order struct {
	Choice   choice
	Programs programs
	Record   bool // also if the drill passes
}

// verdict is how a drill has ended. It is the only output of its process on stdout.
type verdict struct {
	Passed bool
	Rule   judge.Rule // 0 if the set-up has failed
	Cause  string
	Score  judge.Score // only without suspects

	Recording []byte // for health --replay
}

// result is a drill that has run.
type result struct {
	choice
	verdict
	transcript []byte
	took, cpu  time.Duration
}

// inside is the process of one drill.
func inside(text string) error {
	var o order
	if err := json.Unmarshal([]byte(text), &o); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, drillLimit)
	defer cancel()
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // if the runner is killed, a real cluster must still be removed
	v, err := drill(ctx, o, os.Stderr)
	v.Passed = err == nil
	if breach, ok := errors.AsType[*judge.Breach](err); ok && ctx.Err() == nil {
		v.Rule, v.Cause = breach.Rule, breach.Cause
	} else if err != nil {
		v.Cause = err.Error()
	}
	return json.NewEncoder(os.Stdout).Encode(v)
}

// runOne runs a drill in a process of its own. In the lab, that has no route out, and all of it ends with this process.
func runOne(ctx context.Context, o order) result {
	text, err := json.Marshal(o)
	if err != nil {
		panic(err)
	}
	// The shell is the first process of the namespace, so it has to wait for orphans.
	cmd := exec.CommandContext(ctx, "sh", "-c", `"$@"; exit`, "sh", o.Programs.Self, insideFlag, string(text))
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Cloneflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWPID | syscall.CLONE_NEWNET}
	if o.Choice.Access == byKubeconfig {
		cmd = exec.CommandContext(ctx, o.Programs.Self, insideFlag, string(text))
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
		cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	}
	var transcript bytes.Buffer
	cmd.Stderr = &transcript
	began := time.Now()
	answer, err := cmd.Output()
	r := result{choice: o.Choice, transcript: transcript.Bytes(), took: time.Since(began)}
	if err == nil {
		r.cpu, err = cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime(), json.Unmarshal(answer, &r.verdict)
	}
	if err != nil {
		r.verdict = verdict{Cause: "the drill's process: " + err.Error()}
	}
	return r
}

// runner runs drills side by side.
type runner struct {
	programs programs
	parallel int
	keep     string // the folder for all transcripts, or ""
	verbose  bool   // also print the transcripts of drills that have passed
	out      io.Writer
}

// run prints each drill when it has ended.
func (r runner) run(ctx context.Context, drills []choice) (results []result, err error) {
	var (
		mu      sync.Mutex
		running errgroup.Group
	)
	running.SetLimit(r.parallel)
	for i, c := range drills {
		if i > 0 && i < r.parallel {
			time.Sleep(time.Second) // the start of a cluster takes the most CPU
		}
		running.Go(func() error {
			ended := runOne(ctx, order{Choice: c, Programs: r.programs, Record: c.Unforeseen && r.keep != ""})
			if ctx.Err() != nil {
				return ctx.Err()
			}
			mu.Lock()
			defer mu.Unlock()
			results = append(results, ended)
			return r.report(ended)
		})
	}
	err = running.Wait()
	return results, err
}

func (r runner) report(ended result) error {
	text := ended.headline() + "\n"
	whole := fmt.Sprintf("%s%s%s\n\n", text, ended.transcript, ended.outcome()+ended.scored())
	if r.verbose || !ended.Passed && r.keep == "" {
		text = whole
	} else if !ended.Passed {
		text += "     " + ended.outcome() + "\n"
	}
	if ended.Recording != nil {
		file, err := r.saveRecording(ended)
		if err != nil {
			return err
		}
		if !ended.Passed || ended.Score.Mark == judge.Missed {
			text += "     to judge it again: kubectl etcd health --replay " + file + "\n"
		}
	}
	if _, err := io.WriteString(r.out, text); err != nil || r.keep == "" {
		return err
	}
	return errors.Join(os.MkdirAll(r.keep, 0o755), os.WriteFile(filepath.Join(r.keep, fmt.Sprint(ended.Seed, ".txt")), []byte(whole), 0o644))
}

func (r runner) saveRecording(ended result) (file string, err error) {
	dir := r.keep
	if dir == "" {
		dir, err = os.MkdirTemp("", "drill")
		if err != nil {
			return "", err
		}
	}
	file = filepath.Join(dir, fmt.Sprint(ended.Seed, ".json"))
	return file, errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(file, ended.Recording, 0o644))
}
