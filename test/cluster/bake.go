//go:build unix

package cluster

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
)

// A cluster starts as a copy of one that kubeadm has created before. kubeadm joins control
// planes one after the other, which takes a minute for three; copies start all at once.

const (
	// bakedRevision must be raised with every change in how a cluster is baked that is not in
	// kubeadm's configuration.
	bakedRevision = "1"

	// bakedFor is how long a baked cluster is used: its certificates are valid for a year.
	bakedFor = 90 * 24 * time.Hour
)

// bakedDirs returns the directories that a copy needs from a node. containerd starts from the
// images again.
func bakedDirs() []string {
	return []string{"/etc/kubernetes", "/var/lib/kubelet", dataDir, eventsDataDir}
}

// baked returns the folder of a stopped cluster that kubeadm has created with o's nodes. It creates
// the cluster first if necessary. k3s has none, and starts from its supplies.
func baked(ctx context.Context, o Options) (string, error) {
	if o.Kind == K3s {
		_, _, err := k3sSupplies(ctx, o.Log, o.release)
		return "", err
	}
	if _, err := fetchSupplies(ctx, o.Log, o.release); err != nil {
		return "", err
	}
	if o.Kind == External {
		return "", nil
	}
	recipe := sha256.Sum256([]byte(o.release.Kubernetes + etcdTag(o.release) + initTemplate + joinTemplate + startupPatch + bakedRevision))
	name := fmt.Sprintf("%d-%x", o.Nodes, recipe[:4])
	if o.Events {
		name = "events-" + name
	}
	name = filepath.Join("baked", name)
	if err := removeStale(name); err != nil {
		return "", err
	}
	return binaries.Cached(ctx, name, func(ctx context.Context, dir string) error {
		_, _ = fmt.Fprintf(o.Log, "making a control plane of %d with kubeadm (once; about a minute)\n", o.Nodes)
		return bake(ctx, dir, Options{Name: "baking-" + filepath.Base(name), Nodes: o.Nodes, Events: o.Events, release: o.release})
	})
}

// removeStale removes a folder from the cache if its certificates are too old, or not valid yet
// because the machine's clock was set back.
func removeStale(name string) error {
	cache, err := binaries.CacheDir()
	if err != nil {
		return err
	}
	dir := filepath.Join(cache, name)
	info, err := os.Stat(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if age := time.Since(info.ModTime()); age >= 0 && age < bakedFor {
		return nil
	}
	return os.RemoveAll(dir)
}

// bake creates a cluster with kubeadm, stops it, and moves what copies need to dir.
func bake(ctx context.Context, dir string, o Options) error {
	lock, clusters, err := lockCluster(ctx, o.Name)
	if err != nil {
		return err
	}
	return errors.Join(bakeLocked(ctx, clusters, dir, o), lock.Remove())
}

func bakeLocked(ctx context.Context, clusters, dir string, o Options) error {
	if err := removeLocked(ctx, filepath.Join(clusters, o.Name)); err != nil {
		return err
	}
	c, err := claim(ctx, clusters, o)
	if err != nil {
		return err
	}
	if err := c.bake(ctx, dir); err != nil {
		return errors.Join(err, c.abandon(ctx))
	}
	return removeLocked(ctx, c.dir)
}

func (c *Cluster) bake(ctx context.Context, dir string) error {
	if err := c.boot(ctx); err != nil {
		return err
	}
	if err := c.controlPlanes(ctx); err != nil {
		return err
	}
	if c.state.Events {
		if err := c.addEvents(ctx); err != nil {
			return err
		}
	}
	if err := c.WaitReady(ctx); err != nil {
		return err
	}
	if err := c.rest(ctx); err != nil {
		return err
	}
	for _, n := range c.nodes {
		if err := n.moveBaked(filepath.Join(dir, n.Name)); err != nil {
			return err
		}
	}
	return nil
}

// rest stops a cluster so that copies of it start quickly. It deletes the controllers' Leases,
// because new holders would wait until they expire.
func (c *Cluster) rest(ctx context.Context) error {
	for _, n := range c.nodes {
		if err := n.Stop(ctx, Kubelet); err != nil { // the kubelet would restart the pods that are stopped next
			return err
		}
	}
	for _, n := range c.nodes {
		for _, part := range []Part{ControllerManager, Scheduler} {
			if err := n.Kill(ctx, part); err != nil {
				return err
			}
		}
	}
	if _, err := c.nodes[0].Run(ctx, "kubectl delete lease -n kube-system kube-controller-manager kube-scheduler"); err != nil {
		return err
	}
	return c.onAll(ctx, (*Node).halt)
}

// moveBaked moves what copies need from a stopped node to dir.
func (n *Node) moveBaked(dir string) error {
	if err := os.RemoveAll(n.Path("/var/lib/kubelet/pods")); err != nil { // kubelet makes them again
		return err
	}
	for _, from := range bakedDirs() {
		to := filepath.Join(dir, from)
		if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
			return err
		}
		if err := os.Rename(n.Path(from), to); err != nil {
			return fmt.Errorf("keep %s of %s: %w", from, n.Name, err)
		}
	}
	return nil
}

// copyBaked copies a baked node's directories to each node.
func (c *Cluster) copyBaked(ctx context.Context, from string) error {
	return c.onAll(ctx, func(n *Node, ctx context.Context) error {
		if err := os.MkdirAll(n.Path("/"), 0o755); err != nil {
			return err
		}
		// etcd preallocates its logs, so they are mostly zeros.
		return run(ctx, "cp", "--archive", "--sparse=always", filepath.Join(from, n.Name)+"/.", n.Path("/"))
	})
}
