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

	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tmpfile"
)

// parts repeats the restore in this process and prints the duration of each part, to show what
// limits it. With -cpuprofile it writes a profile for go tool pprof.
func (b *archiveBench) parts(ctx context.Context) (err error) {
	a, contents, err := b.open(ctx)
	if err != nil {
		return err
	}
	last, _ := contents.Latest()
	chain, err := contents.Chain(last)
	if err != nil {
		return err
	}
	file, err := tmpfile.Create(b.dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, tmpfile.Close(file)) }()
	stop, err := startProfile(b.profile)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stop()) }()

	var base *snapshot.File
	return errors.Join(
		timed("download, decrypt and verify the base", func() (err error) {
			base, err = restore.FetchBase(ctx, a, contents.Timeline.ID, chain.Base, file)
			return err
		}),
		timed("write the changes, and verify and hash the result", func() error {
			reading := restore.ReadChain(ctx, a, contents.Timeline.ID, chain)
			_, err := restore.Advance(ctx, base, int64(last), reading.Next, 1)
			return errors.Join(err, reading.Close())
		}),
	)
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
