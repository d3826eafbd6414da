//go:build unix

package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
)

// restoreBench compares backups and restores of one database with etcd's own tools, and with the disk.
type restoreBench struct {
	archiveBench
	mb, rounds    int
	tools         string // the folder of etcdctl and etcdutl
	snapshot, out string
}

// threeMembersUpTo is in MB. More would not fit on a usual disk.
const threeMembersUpTo = 2000

func benchRestore(ctx context.Context, plugin string, mb, rounds int) error {
	sizes := []int{mb}
	if mb == 0 {
		sizes = []int{1200, 8000}
	}
	for _, mb := range sizes {
		b := &restoreBench{archiveBench: archiveBench{plugin: plugin}, mb: mb, rounds: rounds}
		if err := b.run(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (b *restoreBench) run(ctx context.Context) (err error) {
	if b.tools, err = binaries.Etcd(ctx, os.Stderr, binaries.EtcdVersion); err != nil {
		return err
	}
	if err := b.makeDir(); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(b.dir)) }()
	b.snapshot, b.out = filepath.Join(b.dir, "snapshot.db"), filepath.Join(b.dir, "out")
	for _, step := range []func(context.Context) error{b.makeData, b.backups, b.fromFile, b.fromArchive} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// makeData makes a member's data directory with values of 3 KB, a third of which can't be compressed.
func (b *restoreBench) makeData(ctx context.Context) error {
	data := []byte(value(3000))
	last, err := writeDatabase(b.snapshot, func(yield func(string, []byte) bool) {
		for i, more := 0, yield("/registry/namespaces/default", nil); more && i < b.mb*1e6/4096; i++ {
			_, _ = rand.Read(data[2000:]) // never fails
			more = yield(key(i), data)
		}
	})
	if err != nil {
		return err
	}
	if err := errors.Join(markCompacted(b.snapshot, last-1000), seal(ctx, b.snapshot)); err != nil {
		return err
	}
	if _, err := one("", b.plugin, "restore", b.snapshot, "--bump-revision", "0", "--member", "m0", "--initial-cluster", oneMember,
		"--data-dir", filepath.Join(b.dir, "etcd")).time(ctx, b.dir); err != nil {
		return err
	}
	if _, err := fmt.Fprintf(os.Stdout, "%d MB, %d keys, medians of %d:\n", b.mb, last-1, b.rounds); err != nil {
		return err
	}
	return os.Remove(b.snapshot)
}

// backups compares snapshots over a direct connection, and keeps one in a file and one in the archive.
func (b *restoreBench) backups(ctx context.Context) error {
	stop, err := b.startEtcd(ctx)
	if err != nil {
		return err
	}
	file, etcdctl := filepath.Join(b.out, "snapshot.db"), filepath.Join(b.tools, "etcdctl")
	err = race(ctx, b.rounds, b.out,
		one("backup -f", b.plugin, "backup", "--endpoints", b.endpoint, "-f", file),
		one("etcdctl snapshot save", etcdctl, "--endpoints", b.endpoint, "snapshot", "save", file))
	if err == nil {
		_, err = one("", b.plugin, "backup", "--endpoints", b.endpoint, "--archive", b.archive, "--archive-name", "bench", "--recipient", b.identity.Recipient().String()).time(ctx, b.dir)
	}
	stop()
	return errors.Join(err, os.Rename(file, b.snapshot), os.RemoveAll(filepath.Join(b.dir, "etcd")))
}

const (
	oneMember    = "m0=http://127.0.0.1:1"
	threeMembers = oneMember + ",m1=http://127.0.0.1:2,m2=http://127.0.0.1:3"
)

func (b *restoreBench) restore(name, members string, source ...string) contestant {
	return one(name, append([]string{b.plugin, "restore", "--out-dir", b.out, "--initial-cluster", members}, source...)...)
}

func (b *restoreBench) etcdutl(member int, members string) []string {
	name := fmt.Sprint("m", member)
	return []string{
		filepath.Join(b.tools, "etcdutl"), "snapshot", "restore", b.snapshot, "--bump-revision", "1000000000", "--mark-compacted", "--data-dir", filepath.Join(b.out, name),
		"--name", name, "--initial-cluster", members, "--initial-advertise-peer-urls", fmt.Sprint("http://127.0.0.1:", member+1),
	}
}

// fromFile also shows the time of the hash alone, which limits a restore without SHA instructions: GODEBUG=cpu.sha=off.
func (b *restoreBench) fromFile(ctx context.Context) error {
	info, err := os.Stat(b.snapshot)
	if err != nil {
		return err
	}
	if _, err := fmt.Fprintf(os.Stdout, "  %-44s %6.2f s\n", "the file's SHA-256, from memory", hashTime(info.Size()).Seconds()); err != nil {
		return err
	}
	err = race(ctx, b.rounds, b.out, b.restore("restore FILE", oneMember, b.snapshot), one("etcdutl snapshot restore", b.etcdutl(0, oneMember)...))
	if err != nil || b.mb > threeMembersUpTo {
		return err
	}
	return race(ctx, b.rounds, b.out, b.restore("restore FILE, three members", threeMembers, b.snapshot),
		contestant{
			name:  "etcdutl snapshot restore, three times",
			calls: [][]string{b.etcdutl(0, threeMembers), b.etcdutl(1, threeMembers), b.etcdutl(2, threeMembers)},
		})
}

func (b *restoreBench) fromArchive(ctx context.Context) error {
	from := func(name, location string) contestant {
		return b.restore("restore --archive"+name, oneMember, "--archive", location, "--identity", b.keyFile(), "--latest")
	}
	err := race(ctx, b.rounds, b.out, from("", b.archive),
		one("dd conv=fsync", "dd", "if="+b.snapshot, "of="+filepath.Join(b.out, "copy"), "bs=1M", "conv=fsync"),
		one("openssl sha256", "openssl", "sha256", b.snapshot))
	if err != nil {
		return err
	}
	far, stopFar, err := serveFar(b.archive, distance)
	if err != nil {
		return err
	}
	defer stopFar()
	near, stopNear, err := serveFar(b.archive, 0)
	if err != nil {
		return err
	}
	defer stopNear()
	return race(ctx, b.rounds, b.out, from(", S3 50 ms away", far), from(", S3 without delay", near))
}
