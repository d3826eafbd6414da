//go:build unix

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
)

// topBench measures top on a snapshot, and what it costs the other clients of three running members.
type topBench struct {
	plugin, bin, dir string
	endpoints        []string
	clients          []*clientv3.Client // one for each member, as API servers have
	keys             int
}

func benchTop(ctx context.Context, plugin string, mib, rounds int) (err error) {
	b := &topBench{plugin: plugin}
	if b.bin, err = binaries.Etcd(ctx, os.Stderr, binaries.EtcdVersion); err != nil {
		return err
	}
	if b.dir, err = os.MkdirTemp("", "kubectl-etcd-bench-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(b.dir)) }()
	stop, err := b.start(ctx)
	defer stop()
	if err != nil {
		return err
	}
	if err := b.fill(ctx, mib); err != nil {
		return fmt.Errorf("fill: %w", err)
	}
	if err := b.snapshot(ctx, rounds); err != nil {
		return err
	}
	return b.live(ctx, rounds)
}

// start starts the members. Call stop even after an error.
func (b *topBench) start(ctx context.Context) (stop func(), err error) {
	var members []*exec.Cmd
	stop = func() {
		for i, c := range members {
			_, _, _ = b.clients[i].Close(), c.Process.Kill(), c.Wait()
		}
	}
	peers := []string{freeURL(), freeURL(), freeURL()}
	for i, peer := range peers {
		endpoint, name := freeURL(), fmt.Sprint("m", i)
		client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}})
		if err != nil {
			return stop, err
		}
		c := exec.CommandContext(ctx, filepath.Join(b.bin, "etcd"), "--name="+name, "--data-dir="+filepath.Join(b.dir, name),
			"--quota-backend-bytes=8589934592", "--max-txn-ops=1000", "--log-level=error", "--election-timeout=5000",
			fmt.Sprintf("--initial-cluster=m0=%s,m1=%s,m2=%s", peers[0], peers[1], peers[2]),
			"--initial-advertise-peer-urls="+peer, "--listen-peer-urls="+peer, "--advertise-client-urls="+endpoint, "--listen-client-urls="+endpoint)
		c.Stderr = os.Stderr
		if err := c.Start(); err != nil {
			return stop, errors.Join(err, client.Close())
		}
		members, b.clients, b.endpoints = append(members, c), append(b.clients, client), append(b.endpoints, endpoint)
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	_, err = b.clients[0].Get(ctx, "x")
	return stop, err
}

// topKey spreads the objects over 5 resources and 200 namespaces.
func topKey(i int) string {
	return fmt.Sprintf("/registry/%s/team-%d/web-%07d", []string{"events", "pods", "secrets", "configmaps", "replicasets"}[i%5], i/5%200, i)
}

// fill writes objects of 1 KiB up to the size, compacts, and then makes 3000 revisions of history.
func (b *topBench) fill(ctx context.Context, mib int) error {
	client := b.clients[0]
	for {
		status, err := client.Status(ctx, b.endpoints[0])
		if err != nil {
			return err
		}
		if status.DbSize >= int64(mib)<<20 {
			if _, err := client.Compact(ctx, status.Header.Revision, clientv3.WithCompactPhysical()); err != nil {
				return err
			}
			break
		}
		ops := make([]clientv3.Op, 500)
		for i := range ops {
			ops[i] = clientv3.OpPut(topKey(b.keys+i), value(1024))
		}
		if _, err := client.Txn(ctx).Then(ops...).Commit(); err != nil {
			return err
		}
		b.keys += len(ops)
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(32)
	for i := range 3000 {
		group.Go(func() error { _, err := client.Put(ctx, topKey(i*7919%b.keys), value(1024)); return err })
	}
	return group.Wait()
}

// timeAndMemory runs a program, and returns how long it took and its highest anonymous memory in MB.
func timeAndMemory(ctx context.Context, program string, args ...string) (took time.Duration, memory float64, err error) {
	var stderr bytes.Buffer
	c, began := exec.CommandContext(ctx, program, args...), time.Now()
	c.Stderr = &stderr
	if err := c.Start(); err != nil {
		return 0, 0, err
	}
	peak := watchMemory(c.Process.Pid)
	if err = c.Wait(); err != nil {
		err = fmt.Errorf("%s: %w: %s", filepath.Base(program), err, &stderr)
	}
	return time.Since(began), peak(), err
}

func (b *topBench) snapshot(ctx context.Context, rounds int) error {
	file := filepath.Join(b.dir, "snapshot.db")
	if _, _, err := timeAndMemory(ctx, b.plugin, "backup", "-f", file, "--endpoints", b.endpoints[0]); err != nil {
		return err
	}
	var ours, theirs []time.Duration
	most := 0.0
	for range rounds {
		took, memory, err := timeAndMemory(ctx, b.plugin, "top", file)
		if err != nil {
			return err
		}
		other, _, err := timeAndMemory(ctx, filepath.Join(b.bin, "etcdutl"), "snapshot", "status", file)
		if err != nil {
			return err
		}
		ours, theirs, most = append(ours, took), append(theirs, other), max(most, memory)
	}
	_, err := fmt.Fprintf(os.Stdout, "top on a snapshot of %d keys: %s, %.2f times etcdutl snapshot status (goal: 2); %.0f MB of anonymous memory (goal: 150)\n",
		b.keys, p(ours, 50), float64(p(ours, 50))/float64(p(theirs, 50)), most)
	return errors.Join(err, os.Remove(file))
}

// live alternates between a run of top, a backup and a pause, while others write.
func (b *topBench) live(ctx context.Context, rounds int) error {
	var with, alone, runs, backups, beside []time.Duration
	most := 0.0
	for range rounds {
		stop := b.writeSteadily(ctx)
		took, memory, err := timeAndMemory(ctx, b.plugin, "top", "--scratch-dir", b.dir, "--endpoints", strings.Join(b.endpoints, ","))
		during, failed := stop()
		if err := errors.Join(err, failed); err != nil {
			return err
		}
		stop = b.writeSteadily(ctx)
		file := filepath.Join(b.dir, "snapshot.db")
		backup, _, err := timeAndMemory(ctx, b.plugin, "backup", "-f", file, "--endpoints", strings.Join(b.endpoints, ","))
		duringBackup, failed := stop()
		if err := errors.Join(err, failed, os.Remove(file)); err != nil {
			return err
		}
		backups, beside = append(backups, backup), append(beside, duringBackup...)
		stop = b.writeSteadily(ctx)
		time.Sleep(took)
		after, err := stop()
		if err != nil {
			return err
		}
		with, alone, runs, most = append(with, during...), append(alone, after...), append(runs, took), max(most, memory)
	}
	_, err := fmt.Fprintf(os.Stdout, "top on running members: %s, %.2f times backup (goal: 1.5); %.0f MB of anonymous memory; p99 of %d other puts %s, beside backup %s, alone %s\n",
		p(runs, 50), float64(p(runs, 50))/float64(p(backups, 50)), most, len(with), p(with, 99), p(beside, 99), p(alone, 99))
	return err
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
				_, err := b.clients[i%len(b.clients)].Put(ctx, topKey(i*7919%b.keys), value(1024))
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
