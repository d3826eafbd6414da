//go:build unix

package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
)

// churnOptions are the flags for restores of a base with many changes.
type churnOptions struct {
	plugin, earlier, profile string
	data                     string // keeps the archives for the next run; empty if they are removed
	rounds                   int
}

// benchBusy compares the restore of a base and as many changes with etcdutl, also as a snapshot, and then with ten times the changes.
func benchBusy(ctx context.Context, o churnOptions) error {
	err := o.with(ctx, 300_000, 300_000, func(b *churnBench) (err error) {
		b.tools, err = binaries.Etcd(ctx, os.Stderr, binaries.EtcdVersion)
		if err != nil {
			return err
		}
		b.snapshot = filepath.Join(b.work, "snapshot.db")
		if _, err := one("", append([]string{b.plugin, "export", "-f", b.snapshot}, b.source()...)...).time(ctx, b.work); err != nil {
			return err
		}
		etcdutl := one("etcdutl on a snapshot of that moment", b.etcdutl(0, oneMember)...)
		if err := b.race(ctx, etcdutl); err != nil {
			return err
		}
		return race(ctx, b.rounds, b.out, b.restore("restore FILE of it, half of which is history", oneMember, b.snapshot), etcdutl)
	})
	if err != nil {
		return err
	}
	return o.with(ctx, 30_000, 60_000, func(few *churnBench) error {
		return o.with(ctx, 30_000, 600_000, func(b *churnBench) error {
			return b.race(ctx, b.restore("a tenth of the changes", oneMember, few.source()...))
		})
	})
}

// benchChurn compares the restore of a large base and many changes with a synced write of its result. Heavy churn is 500
// writes a second, for the half hour between two bases.
func benchChurn(ctx context.Context, o churnOptions) error {
	return o.with(ctx, 1_400_000, 500*30*60, func(b *churnBench) error {
		result := filepath.Join(b.work, "result")
		if err := b.parts(ctx, result); err != nil {
			return err
		}
		database := filepath.Join(result, "m0", "member", "snap", "db")
		return b.race(ctx, one("dd conv=fsync of the result", "dd", "if="+database, "of="+filepath.Join(b.out, "copy"), "bs=1M", "conv=fsync"))
	})
}

// churnBench restores one archive.
type churnBench struct {
	restoreBench
	earlier, work string
}

// with calls measure with an archive of so many keys and changes.
func (o churnOptions) with(ctx context.Context, keys, events int, measure func(*churnBench) error) (err error) {
	b := &churnBench{earlier: o.earlier}
	b.plugin, b.profile, b.rounds, b.keys, b.events = o.plugin, o.profile, o.rounds, keys, events
	b.work, err = os.MkdirTemp(o.data, "kubectl-etcd-bench-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(b.work)) }()
	b.dir, b.out = b.work, filepath.Join(b.work, "out")
	if o.data != "" {
		b.dir = filepath.Join(o.data, fmt.Sprint(keys, "-", events))
	}
	if err := b.prepare(ctx); err != nil {
		return err
	}
	return measure(b)
}

func (b *churnBench) source() []string {
	return []string{"--archive", b.archive, "--identity", b.keyFile(), "--latest"}
}

// race describes the archive, and compares its restore with a peer.
func (b *churnBench) race(ctx context.Context, peer contestant) error {
	_, c, err := b.open(ctx)
	if err != nil {
		return err
	}
	base, changes := c.Bases[0].Info, int64(0)
	for _, s := range c.Segments {
		changes += s.Size
	}
	hashing := hashTime(base.Size + 2*changes) // a segment has a SHA-256 inside the encryption, and one outside
	_, err = fmt.Fprintf(os.Stdout, "%d keys in %d MB (stored: %d), %d changes stored in %d MB; their SHA-256 takes %.2f s; medians of %d:\n",
		b.keys, base.Size/1e6, base.StoredSize/1e6, b.events, changes/1e6, hashing.Seconds(), b.rounds)
	if err != nil {
		return err
	}
	contestants := []contestant{b.restore("restore --archive", oneMember, b.source()...), peer}
	if b.earlier != "" {
		earlier := b.restore("the earlier build", oneMember, b.source()...)
		earlier.calls[0][0] = b.earlier
		contestants = append(contestants, earlier)
	}
	return race(ctx, b.rounds, b.out, contestants...)
}

// hashTime returns how long one core takes for the SHA-256 of so many bytes.
func hashTime(bytes int64) time.Duration {
	h, part, began := sha256.New(), make([]byte, 256<<10), time.Now()
	for ; bytes > 0; bytes -= int64(len(part)) {
		h.Write(part)
	}
	return time.Since(began)
}
