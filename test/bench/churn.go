//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// Heavy churn is 500 writes a second, for the half hour between two bases. The keys make a base of 2 GB.
const (
	churnKeys   = 1_400_000
	churnEvents = 500 * 30 * 60
)

// benchChurn compares the restore of a large base and many changes with a synced write of its result.
func benchChurn(ctx context.Context, plugin, profile string, rounds int) (err error) {
	b := &restoreBench{archiveBench: archiveBench{plugin: plugin, keys: churnKeys, events: churnEvents, profile: profile}, rounds: rounds}
	if err := b.makeDir(); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(b.dir)) }()
	stop, err := b.startEtcd(ctx)
	if err != nil {
		return err
	}
	if err = b.fill(ctx); err == nil {
		err = b.capture(ctx)
	}
	stop()
	if err := errors.Join(err, os.RemoveAll(filepath.Join(b.dir, "etcd"))); err != nil {
		return err
	}
	if profile != "" {
		if err := b.parts(ctx); err != nil {
			return err
		}
	}
	from := func() contestant {
		return b.restore("restore --archive", oneMember, "--archive", b.archive, "--identity", b.keyFile(), "--latest")
	}
	b.out = filepath.Join(b.dir, "result")
	result := filepath.Join(b.out, "m0", "member", "snap", "db")
	if _, err := from().time(ctx, b.dir); err != nil {
		return err
	}
	info, err := os.Stat(result)
	if err != nil {
		return err
	}
	if _, err := fmt.Fprintf(os.Stdout, "%d keys and %d changes make %d MB, medians of %d:\n", b.keys, b.events, info.Size()/1e6, rounds); err != nil {
		return err
	}
	b.out = filepath.Join(b.dir, "out")
	return race(ctx, rounds, b.out, from(), one("dd conv=fsync of the result", "dd", "if="+result, "of="+filepath.Join(b.out, "copy"), "bs=1M", "conv=fsync"))
}
