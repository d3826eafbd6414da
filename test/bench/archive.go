//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"filippo.io/age"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
)

// archiveBench compares a restore from an archive with a client that replays the same events, and
// measures how far a capture lags.
type archiveBench struct {
	plugin  string
	dir     string
	keys    int    // number of keys in the base, 1 KiB each
	events  int    // number of events after the base
	profile string // file for a CPU profile of the restore; empty for none

	endpoint string
	etcdPID  int
	client   *clientv3.Client
	identity *age.X25519Identity
	archive  string
	acked    sync.Map // revision → when it was acknowledged
}

func benchArchive(ctx context.Context, b *archiveBench) (err error) {
	if err := b.makeDir(); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(b.dir)) }()
	stop, err := b.startEtcd(ctx)
	if err != nil {
		return err
	}
	defer stop()
	parts := func(ctx context.Context) error { return b.parts(ctx, filepath.Join(b.dir, "parts")) }
	for _, step := range []func(context.Context) error{b.fill, b.capture, b.sizes, parts, b.restore} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// makeDir makes the folder for all files, and the archive's key. The caller removes it.
func (b *archiveBench) makeDir() (err error) {
	if b.identity, err = age.GenerateX25519Identity(); err != nil {
		return err
	}
	if b.dir, err = os.MkdirTemp("", "kubectl-etcd-bench-"); err != nil {
		return err
	}
	b.archive = filepath.Join(b.dir, "archive")
	return os.WriteFile(b.keyFile(), []byte(b.identity.String()+"\n"), 0o600)
}

func (b *archiveBench) keyFile() string { return filepath.Join(b.dir, "key.txt") }

// restoreEtcd gives the etcd of startEtcd the data and the history of a snapshot.
func (b *archiveBench) restoreEtcd(ctx context.Context, file string) error {
	_, err := one("", b.plugin, "restore", file, "--bump-revision", "0", "--member", "m0", "--initial-cluster", oneMember,
		"--data-dir", filepath.Join(b.dir, "etcd")).time(ctx, b.dir)
	return err
}

func (b *archiveBench) startEtcd(ctx context.Context) (func(), error) {
	bin, err := binaries.Etcd(ctx, os.Stderr, binaries.EtcdVersion)
	if err != nil {
		return nil, err
	}
	client, peer := freeURL(), freeURL()
	c := exec.CommandContext(ctx, filepath.Join(bin, "etcd"), "--name=m0", "--data-dir="+filepath.Join(b.dir, "etcd"), "--unsafe-no-fsync", "--enable-pprof",
		"--quota-backend-bytes=8589934592", "--max-txn-ops=1000", "--log-level=error", "--initial-cluster=m0="+peer, "--initial-advertise-peer-urls="+peer, "--listen-peer-urls="+peer,
		"--advertise-client-urls="+client, "--listen-client-urls="+client)
	c.Stderr = os.Stderr
	if err := c.Start(); err != nil {
		return nil, err
	}
	b.endpoint, b.etcdPID = client, c.Process.Pid
	b.client, err = clientv3.New(clientv3.Config{Endpoints: []string{client}, DialTimeout: 20 * time.Second})
	for try := 0; err == nil && try < 50; try++ {
		if _, e := b.client.Get(ctx, "x"); e == nil {
			break
		}
		time.Sleep(200 * time.Millisecond)
	}
	return func() { _ = c.Process.Kill(); _ = c.Wait() }, err
}

func freeURL() string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		panic(err)
	}
	defer l.Close() //nolint:errcheck // it was never used
	return "http://" + l.Addr().String()
}

// value returns text like an object of Kubernetes: repeated words and some random ones.
func value(n int) string {
	const words = `{"metadata":{"name":"web-","namespace":"default","labels":{"app":"web","tier":"front"},"resourceVersion":""},"spec":{"containers":[{"name":"web","image":"registry.example/web:1.2.3","ports":[{"containerPort":8080}]}]},"status":{"phase":"Running"}}`
	random := make([]byte, n/5)
	for i := range random {
		random[i] = "0123456789abcdef"[rand.IntN(16)]
	}
	text := strings.Repeat(words, n/len(words)+1)
	return text[:n-len(random)] + string(random)
}

func (b *archiveBench) fill(ctx context.Context) error {
	for at := 0; at < b.keys; at += 500 {
		var ops []clientv3.Op
		for i := at; i < min(at+500, b.keys); i++ {
			ops = append(ops, clientv3.OpPut(key(i), value(1024)))
		}
		if _, err := b.client.Txn(ctx).Then(ops...).Commit(); err != nil {
			return err
		}
	}
	return nil
}

func key(i int) string { return fmt.Sprintf("/registry/pods/default/web-%07d", i) }

// capture writes as fast as the server allows, beside a capture.
func (b *archiveBench) capture(ctx context.Context) error {
	c := exec.CommandContext(ctx, b.plugin, "backup", "--follow", "--archive", b.archive, "--archive-name", "bench", "--endpoints", b.endpoint,
		"--recipient", b.identity.Recipient().String(), "--keep-all", "-o", "json", "--every", "24h", "--scratch-dir", b.dir)
	lines := &lineBuffer{}
	c.Stdout = lines
	c.Stderr = io.Discard
	if err := c.Start(); err != nil {
		return err
	}
	if err := lines.wait(ctx, `"event":"base"`); err != nil {
		return err
	}
	peak := watchMemory(c.Process.Pid)
	rate, err := b.write(ctx, b.events)
	if err != nil {
		return err
	}
	head, err := b.client.Get(ctx, "x")
	if err != nil {
		return err
	}
	if err := lines.wait(ctx, fmt.Sprintf(`"last":%d,`, head.Header.Revision)); err != nil {
		return err
	}
	memory := peak()
	_ = c.Process.Signal(syscall.SIGINT)
	_ = c.Wait() // it exits with 130
	lags, err := b.lags(ctx)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(os.Stdout, "capture at %.0f puts/s: lag p50 %s p99 %s max %s; %.0f MB of anonymous memory\n",
		rate, p(lags, 50), p(lags, 99), p(lags, 100), memory)
	return err
}

// write puts keys from 32 clients at once.
func (b *archiveBench) write(ctx context.Context, n int) (rate float64, err error) {
	var next atomic.Int64
	var wg sync.WaitGroup
	var failed atomic.Value
	began := time.Now()
	for range 32 {
		wg.Go(func() {
			for next.Add(1) <= int64(n) {
				r, err := b.client.Put(ctx, key(rand.IntN(b.keys)), value(1024))
				if err != nil {
					failed.Store(err)
					return
				}
				if r.Header.Revision%50 == 0 {
					b.acked.Store(r.Header.Revision, time.Now())
				}
			}
		})
	}
	wg.Wait()
	if err, ok := failed.Load().(error); ok {
		return 0, err
	}
	return float64(n) / time.Since(began).Seconds(), nil
}

func p(d []time.Duration, percent int) time.Duration {
	if len(d) == 0 {
		return 0
	}
	slices.Sort(d)
	return d[min(len(d)*percent/100, len(d)-1)].Round(10 * time.Microsecond)
}

func (b *archiveBench) open(ctx context.Context) (*store.Archive, *store.Contents, error) {
	bucket, err := store.OpenBucket(ctx, b.archive, false)
	if err != nil {
		return nil, nil, err
	}
	a, err := store.NewArchive(bucket, store.ArchiveID{Name: "bench", Etcd: "main"}, store.Keys{Identities: []age.Identity{b.identity}})
	if err != nil {
		return nil, nil, err
	}
	timelines, err := a.Timelines(ctx)
	if err != nil {
		return nil, nil, err
	}
	c, err := a.Contents(ctx, timelines[0])
	return a, c, err
}

// each calls fn with every captured change.
func (b *archiveBench) each(ctx context.Context, fn func(segment.Change) error) error {
	a, c, err := b.open(ctx)
	if err != nil {
		return err
	}
	reading := archive.ReadSegments(ctx, a, c.Timeline.ID, c.Segments)
	defer reading.Close() //nolint:errcheck // only read
	for {
		record, err := reading.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if change, ok := record.(segment.Change); ok {
			if err := fn(change); err != nil {
				return err
			}
		}
	}
}

// lags returns the times from the answer to a put until the archive's writer received its event.
func (b *archiveBench) lags(ctx context.Context) (lags []time.Duration, err error) {
	err = b.each(ctx, func(c segment.Change) error {
		if at, ok := b.acked.Load(int64(c.Revision)); ok {
			lags = append(lags, max(c.Upper.Sub(at.(time.Time)), 0))
		}
		return nil
	})
	return lags, err
}
