//go:build unix

package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
)

// topBench measures top on a snapshot, and what the commands that read much cost the other clients of three running members.
type topBench struct {
	plugin, bin, dir string
	earlier          string // another build; may be empty
	endpoints        []string
	clients          []*clientv3.Client // one for each member, as API servers have
	keys             int
	loadPrefix       string // comes before the keys of the others' puts, to keep them away from the objects
}

func benchTop(ctx context.Context, b *topBench, data string, mib, rounds int) (err error) {
	b.keys = mib << 20 / 4096 * 3 // so many fit into a page
	if b.bin, err = binaries.Etcd(ctx, os.Stderr, binaries.EtcdVersion); err != nil {
		return err
	}
	b.dir, err = os.MkdirTemp(data, "kubectl-etcd-bench-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(b.dir)) }()
	file := filepath.Join(cmp.Or(data, b.dir), fmt.Sprint("top-", mib, ".db"))
	if err := b.writeSnapshot(ctx, file); err != nil {
		return err
	}
	if err := b.snapshot(ctx, file, rounds); err != nil {
		return err
	}
	stop, err := b.start(ctx, file)
	defer stop()
	if err != nil {
		return err
	}
	out, endpoints := filepath.Join(b.dir, "out"), "--endpoints="+strings.Join(b.endpoints, ",")
	if err := b.makeHistory(ctx, shortHistory); err != nil {
		return err
	}
	err = b.beside(ctx, rounds, out, append(b.builds("top", "top", "--scratch-dir", out, endpoints),
		one("top, other disk", b.plugin, "top", "--scratch-dir", "/dev/shm", endpoints), // as on any machine but a member's
		one("backup", b.plugin, "backup", "-f", filepath.Join(out, "snapshot.db"), endpoints),
		one("health --deep", b.plugin, "health", "--deep", "--sample", "0", "--fail-on", "never", endpoints),
		one("a pause", "sleep", "10")))
	if err != nil {
		return err
	}
	if err := b.makeHistory(ctx, longHistory); err != nil {
		return err
	}
	return b.beside(ctx, rounds, out, b.builds("the list of undelete", "undelete", "--etcd-prefix", "/registry", "--scratch-dir", out, endpoints))
}

// The revisions that are added for top, and then for the list of undelete.
const shortHistory, longHistory = 3000, 200_000

// builds returns a command of the plugin, and that of the earlier build if there is one.
func (b *topBench) builds(name string, args ...string) []contestant {
	all := []contestant{one(name, append([]string{b.plugin}, args...)...)}
	if b.earlier != "" {
		all = append(all, one(name+", earlier", append([]string{b.earlier}, args...)...))
	}
	return all
}

// start starts the members with the data of a snapshot. Call stop even after an error.
func (b *topBench) start(ctx context.Context, file string) (stop func(), err error) {
	var members []*exec.Cmd
	stop = func() {
		for i, c := range members {
			_, _, _ = b.clients[i].Close(), c.Process.Kill(), c.Wait()
		}
	}
	peers := []string{freeURL(), freeURL(), freeURL()}
	cluster := fmt.Sprintf("--initial-cluster=m0=%s,m1=%s,m2=%s", peers[0], peers[1], peers[2])
	if _, err := one("", b.plugin, "restore", file, "--bump-revision", "0", "--out-dir", b.dir, cluster).time(ctx, b.dir); err != nil {
		return stop, err
	}
	for i, peer := range peers {
		endpoint, name := freeURL(), fmt.Sprint("m", i)
		client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}})
		if err != nil {
			return stop, err
		}
		c := exec.CommandContext(ctx, filepath.Join(b.bin, "etcd"), "--name="+name, "--data-dir="+filepath.Join(b.dir, name),
			"--quota-backend-bytes=8589934592", "--max-txn-ops=1000", "--log-level=error", "--election-timeout=5000", cluster,
			"--initial-advertise-peer-urls="+peer, "--listen-peer-urls="+peer, "--advertise-client-urls="+endpoint, "--listen-client-urls="+endpoint)
		c.Stderr = os.Stderr
		if err := c.Start(); err != nil {
			return stop, errors.Join(err, client.Close())
		}
		members, b.clients, b.endpoints = append(members, c), append(b.clients, client), append(b.endpoints, endpoint)
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	for _, client := range b.clients {
		if _, err := client.Get(ctx, "x"); err != nil {
			return stop, err
		}
	}
	return stop, nil
}

// topKey spreads the objects over 5 resources and 200 namespaces.
func topKey(i int) string {
	return fmt.Sprintf("/registry/%s/team-%d/web-%07d", []string{"events", "pods", "secrets", "configmaps", "replicasets"}[i%5], i/5%200, i)
}

// writeSnapshot writes a snapshot with objects of 1 KiB, unless an earlier run has left it.
func (b *topBench) writeSnapshot(ctx context.Context, file string) error {
	if _, err := os.Stat(file); err == nil {
		return nil
	}
	part := filepath.Join(b.dir, "part.db")
	if _, err := writeCompacted(part, b.keys, topKey); err != nil {
		return err
	}
	if err := seal(ctx, part); err != nil {
		return err
	}
	return os.Rename(part, file)
}

// makeHistory adds revisions. One in a hundred deletes an object.
func (b *topBench) makeHistory(ctx context.Context, revisions int) error {
	client := b.clients[0]
	group, all := errgroup.WithContext(ctx)
	group.SetLimit(256)
	for i := range revisions {
		group.Go(func() (err error) {
			if key := topKey(i * 7919 % b.keys); i%100 == 99 {
				_, err = client.Delete(all, key)
			} else {
				_, err = client.Put(all, key, value(1024))
			}
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	_, err := fmt.Fprintf(os.Stdout, "after %d more revisions:\n", revisions)
	return err
}

// timeAndMemory runs a program, and returns how long it took and its highest anonymous memory in MB.
func timeAndMemory(ctx context.Context, program string, args ...string) (took time.Duration, memory float64, err error) {
	var stderr bytes.Buffer
	c, began := exec.CommandContext(ctx, program, args...), time.Now()
	c.Stderr, c.Env = &stderr, append(os.Environ(), "KUBECONFIG="+os.DevNull)
	if err := c.Start(); err != nil {
		return 0, 0, err
	}
	peak := watchMemory(c.Process.Pid)
	if err = c.Wait(); err != nil {
		err = fmt.Errorf("%s: %w: %s", filepath.Base(program), err, &stderr)
	}
	return time.Since(began), peak(), err
}

func (b *topBench) snapshot(ctx context.Context, file string, rounds int) error {
	var times [2][]time.Duration
	var memory [2]float64
	top, status := []string{b.plugin, "top", file}, []string{filepath.Join(b.bin, "etcdutl"), "snapshot", "status", file}
	for i, line := range alternate(rounds, top, status) {
		took, used, err := timeAndMemory(ctx, line[0], line[1:]...)
		if err != nil {
			return err
		}
		times[i], memory[i] = append(times[i], took), max(memory[i], used)
	}
	ours, theirs, most := times[0], times[1], memory[0]
	_, err := fmt.Fprintf(os.Stdout, "top on a snapshot of %d keys: %s, %.2f times etcdutl snapshot status (goal: 2); %.0f MB of anonymous memory (goal: 150)\n",
		b.keys, p(ours, 50), float64(p(ours, 50))/float64(p(theirs, 50)), most)
	return err
}

// beside runs contestants and etcdctl's snapshot in turn, while others write. They may write to the folder out.
func (b *topBench) beside(ctx context.Context, rounds int, out string, contestants []contestant) error {
	save := one("etcdctl snapshot save", filepath.Join(b.bin, "etcdctl"), "--endpoints="+b.endpoints[0], "snapshot", "save", filepath.Join(out, "saved.db"))
	contestants = append([]contestant{save}, contestants...)
	runs, puts, memory := map[string][]time.Duration{}, map[string][]time.Duration{}, map[string]float64{}
	for _, c := range alternate(rounds, contestants...) {
		if err := empty(out); err != nil {
			return err
		}
		syscall.Sync()
		time.Sleep(5 * time.Second) // a disk discards the blocks of deleted files, and that delays every sync
		stop := b.writeSteadily(ctx)
		t, err := c.time(ctx, out)
		time.Sleep(2 * time.Second) // the disk may still be busy with what it has left
		during, failed := stop()
		if err := errors.Join(err, failed); err != nil {
			return err
		}
		runs[c.name], puts[c.name], memory[c.name] = append(runs[c.name], t.wall), append(puts[c.name], during...), max(memory[c.name], t.memory)
	}
	for _, c := range contestants {
		if _, err := fmt.Fprintf(os.Stdout, "  %-36s %6.2f s %5.0f MB; %d puts of others: at most %s, p99 %s, %.2f times that beside etcdctl (goal: 2)\n",
			c.name, p(runs[c.name], 50).Seconds(), memory[c.name], len(puts[c.name]), p(puts[c.name], 100), p(puts[c.name], 99),
			float64(p(puts[c.name], 99))/float64(p(puts[save.name], 99))); err != nil {
			return err
		}
	}
	return nil
}

// writeSteadily makes 100 puts a second, through each member in turn. A slow put doesn't delay the next ones.
func (b *topBench) writeSteadily(ctx context.Context) (stop func() ([]time.Duration, error)) {
	var mu sync.Mutex
	var latencies []time.Duration
	var puts errgroup.Group
	done := make(chan struct{})
	puts.Go(func() error {
		ticker := time.NewTicker(10 * time.Millisecond)
		defer ticker.Stop()
		for i := 0; ; i++ {
			select {
			case <-done:
				return nil
			case <-ticker.C:
			}
			puts.Go(func() error {
				ctx, cancel := context.WithTimeout(ctx, time.Minute)
				defer cancel()
				began := time.Now()
				_, err := b.clients[i%len(b.clients)].Put(ctx, b.loadPrefix+topKey(i*7919%b.keys), value(1024))
				took := time.Since(began)
				mu.Lock()
				defer mu.Unlock()
				latencies = append(latencies, took)
				return err
			})
		}
	})
	return func() ([]time.Duration, error) {
		close(done)
		err := puts.Wait()
		return latencies, err
	}
}
