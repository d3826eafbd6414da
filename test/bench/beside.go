//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
)

// besideObjects is the size of the story. Its snapshot has about 400 MB.
const besideObjects = 100_000

// benchBeside measures what the writes of others feel beside each task that asks the running etcd. It gives the data of
// benchWidth to the three members of benchTop.
func benchBeside(ctx context.Context, plugin, pattern string, rounds int) (err error) {
	rows, err := chooseRows(pattern)
	if err != nil {
		return err
	}
	rows = slices.DeleteFunc(rows, func(r row) bool { return !r.loadsEtcd() })
	if len(rows) == 0 {
		return fmt.Errorf("-rows %q matches no row that reads the running etcd", pattern)
	}
	l := &lab{archiveBench: archiveBench{plugin: plugin}}
	defer func() { err = errors.Join(err, l.close()) }()
	if err := l.writeStory(ctx, besideObjects); err != nil {
		return err
	}
	l.story.changes = nil // they are large
	b := &topBench{plugin: plugin, dir: l.dir, keys: besideObjects, loadPrefix: "load"}
	b.bin, err = binaries.Etcd(ctx, os.Stderr, binaries.EtcdVersion)
	if err != nil {
		return err
	}
	stop, err := b.start(ctx, l.file("snapshot.db"))
	defer stop()
	if err != nil {
		return err
	}
	l.farEtcd = strings.Join(b.endpoints, ",")
	l.client, err = clientv3.New(clientv3.Config{Endpoints: b.endpoints[:1]}) // the puts must not queue behind the API servers' lists
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, l.client.Close()) }()
	if err := l.startAPIServers(b.endpoints[0]); err != nil {
		return err
	}
	out := l.file("out")
	contestants := []contestant{one("a pause", "sleep", "5")}
	for _, r := range rows {
		contestants = append(contestants, l.contestant(r, out, ""))
	}
	return b.beside(ctx, rounds, out, contestants)
}

// loadsEtcd reports whether the running etcd is all that a row reads. A backup counts only if it needs no bucket.
func (r row) loadsEtcd() bool { return r.source == running || r.name == "backup" && r.source != bucket }
