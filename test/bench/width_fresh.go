//go:build unix

package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
)

const (
	freshRow     = "undelete NAMESPACE --dry-run, beside 200 MB of other writes"
	freshObjects = 200_000 // of 1 KB, in 400 transactions
	freshLost    = 10
)

// benchFresh compares the plan for a small namespace with a snapshot, while etcd has 200 MB of others' writes in its history. One
// namespace is deleted just after them, and one before. There is no delay, because that would hide the plan's own work.
func benchFresh(ctx context.Context, plugin string, rounds int) (err error) {
	bin, err := binaries.Etcd(ctx, os.Stderr, binaries.EtcdVersion)
	if err != nil {
		return err
	}
	b := &pastBench{archiveBench: archiveBench{plugin: plugin}}
	if err := b.makeDir(); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(b.dir)) }()
	stop, err := b.startEtcd(ctx)
	if err != nil {
		return err
	}
	defer stop()
	lose := func(name string) error {
		return errors.Join(b.fillNamespace(ctx, name, freshLost), b.deleteNamespace(ctx, name, freshLost))
	}
	if err := errors.Join(b.fillNamespace(ctx, "kube-system", 1), lose("before"), b.fillNamespace(ctx, "other", freshObjects), lose("after")); err != nil {
		return err
	}
	out := filepath.Join(b.dir, "out")
	save := one("etcdctl snapshot save", filepath.Join(bin, "etcdctl"), "--endpoints", b.endpoint, "snapshot", "save", filepath.Join(out, "snapshot.db"))
	say("%s (goal: ratio 2):", freshRow)
	for _, when := range []string{"after", "before"} {
		plan := one("the plan, if it was deleted "+when+" them", plugin, "undelete", "namespace/"+when, "--dry-run", "--endpoints", b.endpoint)
		plan.shows = "1 namespace"
		if err := race(ctx, rounds, out, plan, save); err != nil {
			return err
		}
	}
	return nil
}
