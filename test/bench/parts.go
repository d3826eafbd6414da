//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime/pprof"
	"syscall"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// parts restores into out in this process, and prints the duration of each part, to show what
// limits it. With -cpuprofile it writes a profile for go tool pprof.
func (b *archiveBench) parts(ctx context.Context, out string) (err error) {
	a, contents, err := b.open(ctx)
	if err != nil {
		return err
	}
	plan, err := archive.Plan(ctx, a, contents, archive.When{Latest: true})
	if err != nil {
		return err
	}
	file, err := durable.CreateTemp(b.dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, durable.CloseTemp(file)) }()
	stop, err := startProfile(b.profile)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stop()) }()

	var state *restore.Advanced
	err = timed("read and verify the base and the changes", func() (err error) {
		state, err = restore.Fetch(ctx, a, plan, file, func() {})
		return err
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, state.File.Overlay().Close()) }()
	return timed("write the result, and read it back", func() error {
		members := []restore.Target{{Name: "m0", PeerURLs: []string{"http://127.0.0.1:1"}}}
		build, err := restore.NewPlan(state.File, restore.Options{Members: members, OutDir: out, Bump: restore.DefaultBump, Consume: true})
		if err == nil {
			_, err = restore.Run(ctx, build, nil)
		}
		return err
	})
}

func timed(what string, do func() error) error {
	began, used := time.Now(), processTime()
	err := do()
	_, printed := fmt.Fprintf(os.Stdout, "restore, %s: %s (%s of CPU)\n", what, time.Since(began).Round(time.Millisecond), (processTime() - used).Round(time.Millisecond))
	return errors.Join(err, printed)
}

// processTime returns the CPU time that this process has used.
func processTime() time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		panic(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func startProfile(path string) (stop func() error, err error) {
	if path == "" {
		return func() error { return nil }, nil
	}
	file, err := os.Create(path)
	if err != nil {
		return nil, err
	}
	if err := pprof.StartCPUProfile(file); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return func() error { pprof.StopCPUProfile(); return file.Close() }, nil
}
