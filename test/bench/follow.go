//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"filippo.io/age"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
)

const (
	followWriters = 5                // each makes 100 puts a second
	followPeriod  = 30 * time.Second // three uploads of changes
)

// followBench measures what backup --follow, with its defaults, costs the writers of three busy members that sync to one disk.
type followBench struct {
	topBench
	without phase
}

// followed is what was measured beside one build.
type followed struct {
	name, plugin      string
	snapshot, changes phase
}

// phase adds up the times in which the same thing went on beside the writers.
type phase struct {
	puts      []time.Duration
	wall, cpu time.Duration // the members' processor time
}

func benchFollow(ctx context.Context, plugin, earlier string, mib, rounds int) (err error) {
	b := &followBench{topBench: topBench{plugin: plugin, keys: mib << 20 / 4096 * 3}}
	b.bin, err = binaries.Etcd(ctx, os.Stderr, binaries.EtcdVersion)
	if err != nil {
		return err
	}
	b.dir, err = os.MkdirTemp("", "kubectl-etcd-bench-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(b.dir)) }()
	file := filepath.Join(b.dir, "snapshot.db")
	if err := b.writeSnapshot(ctx, file); err != nil {
		return err
	}
	stop, err := b.start(ctx, file)
	defer stop()
	if err != nil {
		return err
	}
	if err := b.during(ctx, &phase{}, b.period); err != nil { // so that the first compaction, which is the longest, is in no pair
		return err
	}
	builds := []*followed{{plugin: plugin}}
	if earlier != "" {
		builds = append(builds, &followed{name: ", earlier", plugin: earlier})
	}
	runs := []func(context.Context) error{func(ctx context.Context) error { return b.during(ctx, &b.without, b.period) }}
	for _, build := range builds {
		runs = append(runs, func(ctx context.Context) error { return b.withBackup(ctx, build) })
	}
	for _, run := range alternate(rounds, runs...) {
		syscall.Sync()
		if err := run(ctx); err != nil {
			return err
		}
	}
	say("%d puts a second on three members with %d MiB, %d rounds:", 100*followWriters, mib, rounds)
	b.without.print("no backup", &b.without, rounds)
	for _, build := range builds {
		build.snapshot.print("the full backup"+build.name, &b.without, rounds)
		build.changes.print("the changes after it"+build.name, &b.without, rounds)
	}
	return nil
}

func (h *phase) print(name string, without *phase, rounds int) {
	ratio := func(percent int) float64 { return float64(p(h.puts, percent)) / float64(p(without.puts, percent)) }
	// A backup could lower its p99 just by taking longer, but not this number.
	limit := 2 * p(without.puts, 99)
	slow := len(slices.DeleteFunc(slices.Clone(h.puts), func(took time.Duration) bool { return took <= limit }))
	say("  %-30s %5.1f s each; p50 %s (%.2f times), p99 %s (%.2f times), at most %s, %d each above %s; the members use %.0f %% of a core", name,
		h.wall.Seconds()/float64(rounds), p(h.puts, 50), ratio(50), p(h.puts, 99), ratio(99), p(h.puts, 100), slow/rounds, limit,
		100*h.cpu.Seconds()/h.wall.Seconds())
}

// withBackup starts a new archive in memory, since a bucket isn't on the members' disk. Waiting changes are, as an agent's.
func (b *followBench) withBackup(ctx context.Context, build *followed) (err error) {
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		return err
	}
	archive, err := os.MkdirTemp("/dev/shm", "kubectl-etcd-bench-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(archive)) }()
	writer := exec.CommandContext(ctx, build.plugin, "backup", "--follow", "--endpoints", strings.Join(b.endpoints, ","), "-o", "json",
		"--archive", archive, "--archive-name", "bench", "--recipient", identity.Recipient().String(), "--keep-all", "--scratch-dir", b.dir)
	lines := &lineBuffer{}
	writer.Env, writer.Stdout, writer.Stderr = append(os.Environ(), "KUBECONFIG="+os.DevNull), lines, lines
	if err := writer.Start(); err != nil {
		return err
	}
	defer func() { _, _ = writer.Process.Signal(syscall.SIGINT), writer.Wait() }() // it exits with 130
	if err := b.during(ctx, &build.snapshot, func(ctx context.Context) error { return lines.wait(ctx, `"event":"base"`) }); err != nil {
		return err
	}
	if err := b.during(ctx, &build.changes, b.period); err != nil {
		return err
	}
	head, err := b.clients[0].Get(ctx, "x")
	if err != nil {
		return err
	}
	return lines.wait(ctx, fmt.Sprintf(`"last":%d,`, head.Header.Revision)) // a writer that had stopped would cost nothing
}

// period waits, with a compaction in the middle. Kubernetes compacts only every five minutes, so this overstates what that costs.
func (b *followBench) period(ctx context.Context) error {
	end := time.Now().Add(followPeriod)
	head, err := b.clients[0].Get(ctx, "x")
	if err != nil {
		return err
	}
	time.Sleep(followPeriod / 2)
	if _, err := b.clients[0].Compact(ctx, head.Header.Revision+1); err != nil {
		return err
	}
	time.Sleep(time.Until(end))
	return nil
}

// during lets the writers write while do runs, and adds that to a phase.
func (b *followBench) during(ctx context.Context, to *phase, do func(context.Context) error) error {
	before, err := etcdCPU(ctx, b.endpoints...)
	if err != nil {
		return err
	}
	began := time.Now()
	var stops []func() ([]time.Duration, error)
	for range followWriters {
		stops = append(stops, b.writeSteadily(ctx))
		time.Sleep(10 * time.Millisecond / followWriters) // so that they take turns
	}
	err = do(ctx)
	for _, stop := range stops {
		puts, failed := stop()
		to.puts, err = append(to.puts, puts...), errors.Join(err, failed)
	}
	after, cpuErr := etcdCPU(ctx, b.endpoints...)
	to.wall, to.cpu = to.wall+time.Since(began), to.cpu+after-before
	return errors.Join(err, cpuErr)
}
