//go:build unix

// Package cluster runs a real Kubernetes cluster on one Linux machine, for tests
// and the demo: kubeadm control planes with stacked etcd, every pod a real one.
// Other kinds of clusters have k3s, or etcd outside of Kubernetes: see [Kind].
//
// A node is a set of namespaces, and everything that belongs to a cluster can be found
// again from its name alone (a folder in the cache, a control group per node, network
// namespaces pinned in the folder). So Remove works however far Up got.
//
// Why not kind? kind needs a Docker or Podman daemon and node images from a registry. This
// needs root and Go modules, so the tests also run where neither is allowed, and the versions
// of Kubernetes and etcd are lines in a go.mod. The tests also do things to single nodes that
// kind has no command for: freeze a node or one etcd, cut two nodes from each other, make the
// link between them slower, slow down a disk. And since a cluster starts as a copy of a
// finished one, three control planes are ready sooner than kubeadm can join them. What kind
// has and this doesn't: macOS, and other people who maintain it. To try the plugin
// by hand, a kind cluster is just as good.
package cluster

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/internal/flock"
)

//go:embed node-init.sh
var nodeInit []byte

// ErrNoCluster means that there is no cluster with this name.
var ErrNoCluster = errors.New("no such cluster")

// Options describes a cluster.
type Options struct {
	Name  string // a-z, 0-9 and -; clusters of different names run side by side
	Kind  Kind   // empty means Kubeadm
	Nodes int    // control planes, 1 to 9; zero means 1
	// Version is that of Kubernetes, such as "1.30". Empty means what [binaries.FindRelease] selects. k3s brings its own.
	Version string
	// InMemory keeps the members' data on tmpfs, so that no other writer on this machine can stall them. k3s ignores it.
	InMemory bool
	// Workers is the number of worker nodes, worker0 …, at most 9. Each runs a pod with its name, in the default namespace.
	Workers int
	// Encrypted makes the API servers encrypt Secrets with "key1" (see [Node.SetEncryptionKeys]). k3s has its own key.
	Encrypted bool
	// Events stores Kubernetes' Events in a second etcd, with a member on every node.
	Events bool
	// Hidden shows only the workers, as a managed cluster does. It needs one.
	Hidden bool
	// DefaultTimings gives kubelets and static pods the timings of a stock kubeadm cluster, in place of the short ones
	// that save tests time.
	DefaultTimings bool
	Log            io.Writer // gets a line for each slow step; may be nil

	release binaries.Release // of Version
}

// Cluster is a cluster on this machine.
type Cluster struct {
	state       state
	release     binaries.Release
	dir         string
	hierarchies hierarchies
	machines    []*Node // all that the cluster ever had
	nodes       []*Node // those of the control plane
}

// Up starts a cluster and leaves it running. If it runs already, it is returned as it is; the
// remains of a crashed one are removed first. If Up fails, it removes what it has created, unless
// KUBECTL_ETCD_KEEP is set.
func Up(ctx context.Context, o Options) (*Cluster, error) {
	o, err := o.checked(ctx)
	if err != nil {
		return nil, fmt.Errorf("start cluster %s: %w", o.Name, err)
	}
	lock, clusters, err := lockCluster(ctx, o.Name)
	if err != nil {
		return nil, err
	}
	c, err := upLocked(ctx, clusters, o)
	return c, errors.Join(err, lock.Remove())
}

// Prepare builds what Up takes from the cache. That takes minutes the first time.
func Prepare(ctx context.Context, o Options) error {
	o, err := o.checked(ctx)
	if err == nil {
		_, err = baked(ctx, o)
	}
	return err
}

// checked returns o with its defaults, or an error if this machine can't run a cluster.
func (o Options) checked(ctx context.Context) (Options, error) {
	if o.Log == nil {
		o.Log = io.Discard
	}
	o.Kind = o.Kind.orDefault()
	if err := o.checkKind(); err != nil {
		return o, err
	}
	release, err := binaries.FindRelease(o.Version)
	if err != nil {
		return o, err
	}
	o.release, o.Nodes = release, max(o.Nodes, 1)
	if o.Nodes > 9 {
		return o, fmt.Errorf("%d nodes are more than 9", o.Nodes)
	}
	if o.Workers < 0 || o.Workers > 9 {
		return o, fmt.Errorf("%d workers are not 0 to 9", o.Workers)
	}
	if o.Hidden && o.Workers == 0 {
		return o, errors.New("a hidden control plane needs a worker")
	}
	return o, require(ctx, o.Log, o.Kind)
}

// Open returns a cluster that Up has created, even if it is incomplete or broken.
func Open(name string) (*Cluster, error) {
	if err := checkName(name); err != nil {
		return nil, err
	}
	clusters, err := clustersDir()
	if err != nil {
		return nil, err
	}
	return load(filepath.Join(clusters, name))
}

// Remove removes a cluster. It is not an error if there is none.
func Remove(ctx context.Context, name string) error {
	lock, clusters, err := lockCluster(ctx, name)
	if err != nil {
		return err
	}
	return errors.Join(removeLocked(ctx, filepath.Join(clusters, name)), lock.Remove())
}

// Down removes every process, namespace, mount, control group and file of the cluster.
func (c *Cluster) Down(ctx context.Context) error { return Remove(ctx, c.state.Name) }

// Nodes returns the cluster's control plane nodes, node0 first.
func (c *Cluster) Nodes() []*Node { return c.nodes }

// Node returns the machine called name.
func (c *Cluster) Node(name string) (*Node, error) {
	var names []string
	for _, n := range c.existing() {
		if n.Name == name {
			return n, nil
		}
		names = append(names, n.Name)
	}
	return nil, fmt.Errorf("find node %q of cluster %s: it has %s", name, c.state.Name, strings.Join(names, ", "))
}

// Release returns the versions of Kubernetes and etcd, in the kinds Kubeadm and External.
func (c *Cluster) Release() binaries.Release { return c.release }

// Dir returns the folder of everything that the cluster writes.
func (c *Cluster) Dir() string { return c.dir }

func lockCluster(ctx context.Context, name string) (*flock.Lock, string, error) {
	if err := checkName(name); err != nil {
		return nil, "", err
	}
	clusters, err := clustersDir()
	if err != nil {
		return nil, "", err
	}
	if strings.HasPrefix(clusters, "/mnt/") {
		return nil, "", fmt.Errorf("keep clusters in %s: nodes mount something else on /mnt; set KUBECTL_ETCD_CACHE to another place", clusters)
	}
	lock, err := flock.Acquire(ctx, filepath.Join(clusters, name+".lock"))
	return lock, clusters, err
}

// load reads the cluster in dir.
func load(dir string) (*Cluster, error) {
	s, err := readState(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("open cluster %s: %w", filepath.Base(dir), ErrNoCluster)
	}
	if err != nil {
		return nil, err
	}
	h, err := machineHierarchies()
	if err != nil {
		return nil, err
	}
	c := &Cluster{state: s, dir: dir, hierarchies: h, release: binaries.Releases()[0]}
	for _, r := range binaries.Releases() { // a cluster of a release that is no longer listed can still be removed
		if r.Kubernetes == s.Version {
			c.release = r
		}
	}
	for i := range s.Nodes {
		c.newMachine(fmt.Sprintf("node%d", i))
	}
	for _, name := range s.Added {
		c.newMachine(name)
	}
	c.nodes = c.having(controlPlane)
	return c, nil
}

func upLocked(ctx context.Context, clusters string, o Options) (*Cluster, error) {
	original, err := baked(ctx, o) // this may take minutes, so do it before anything else
	if err != nil {
		return nil, err
	}
	dir := filepath.Join(clusters, o.Name)
	there, err := load(dir)
	if err == nil && there.runs() {
		return there.again(ctx, o)
	}
	if err := removeLocked(ctx, dir); err != nil {
		return nil, err
	}
	c, err := claim(ctx, clusters, o)
	if err != nil {
		return nil, err
	}
	if err := c.build(ctx, original, o); err != nil {
		return nil, errors.Join(err, c.abandon(ctx))
	}
	return c, nil
}

// again handles Up for a cluster that is running.
func (c *Cluster) again(ctx context.Context, o Options) (*Cluster, error) {
	if c.Kind() != o.Kind {
		return nil, fmt.Errorf("start cluster %s: it is up already, of the kind %s; take it down first", o.Name, c.Kind())
	}
	if c.release != o.release {
		return nil, fmt.Errorf("start cluster %s: it is up already, with Kubernetes %s; take it down first", o.Name, c.release.Minor())
	}
	if workers := len(c.having(worker)); len(c.nodes) != o.Nodes || workers != o.Workers || c.state.Events != o.Events || c.state.Encrypted != o.Encrypted {
		return nil, fmt.Errorf("start cluster %s: it is up already, with %d nodes, %d workers, etcd for events: %t and encryption: %t; take it down first",
			o.Name, len(c.nodes), workers, c.state.Events, c.state.Encrypted)
	}
	_, _ = fmt.Fprintf(o.Log, "cluster %s is up already\n", o.Name)
	return c, c.startBalancer(ctx)
}

// runs reports whether Up was completed and at least one node still runs.
func (c *Cluster) runs() bool {
	if !c.state.Complete || c.state.Boot != bootID() {
		return false
	}
	for _, n := range c.machines {
		if n.Running(Machine) {
			return true
		}
	}
	return false
}

// bootID changes with every boot of the machine.
func bootID() string {
	raw, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return "" // without /proc no cluster can run
	}
	return strings.TrimSpace(string(raw))
}

// claim records the cluster before any part of it exists.
func claim(ctx context.Context, clusters string, o Options) (*Cluster, error) {
	lock, err := flock.Acquire(ctx, filepath.Join(clusters, ".slots.lock"))
	if err != nil {
		return nil, err
	}
	_, err = claimSlot(clusters, state{
		Name: o.Name, Kind: o.Kind, Nodes: o.Nodes, Version: o.release.Kubernetes,
		InMemory: o.InMemory && o.Kind != K3s, Events: o.Events, Encrypted: o.Encrypted, Boot: bootID(),
	})
	if err := errors.Join(err, lock.Remove()); err != nil {
		return nil, err
	}
	return load(filepath.Join(clusters, o.Name))
}

// build creates the cluster as a copy of original, and returns when all pods are ready.
func (c *Cluster) build(ctx context.Context, original string, o Options) error {
	if o.Kind == K3s {
		return c.buildK3s(ctx, o.Log)
	}
	began := time.Now()
	say := func(format string, args ...any) {
		_, _ = fmt.Fprintf(o.Log, "[%5.1fs] %s\n", time.Since(began).Seconds(), fmt.Sprintf(format, args...))
	}
	if err := c.onAll(ctx, (*Node).mountMemory); err != nil {
		return err
	}
	if o.Kind == External {
		return c.buildExternal(ctx, say)
	}
	if err := c.copyBaked(ctx, original); err != nil {
		return err
	}
	if o.DefaultTimings {
		if err := c.onAll(ctx, (*Node).useDefaultTimings); err != nil {
			return err
		}
	}
	if o.Encrypted {
		if err := c.onAll(ctx, (*Node).useEncryption); err != nil {
			return err
		}
	}
	if err := c.writeAccess(); err != nil {
		return err
	}
	if err := c.boot(ctx); err != nil {
		return err
	}
	say("containerd serves on %d nodes", len(c.nodes))
	if err := c.WaitReady(ctx); err != nil {
		return err
	}
	say("every static pod is ready")
	if o.Encrypted {
		if err := c.recordEncryption(ctx); err != nil {
			return err
		}
	}
	for i := range o.Workers {
		if err := c.AddWorker(ctx, fmt.Sprint("worker", i)); err != nil {
			return err
		}
		say("worker%d runs a pod", i)
	}
	if o.Hidden {
		if err := c.hideControlPlane(ctx); err != nil {
			return err
		}
	}
	c.state.Complete = true
	return writeState(c.dir, c.state)
}

func (c *Cluster) initScript() string { return filepath.Join(c.dir, "node-init.sh") }

// boot starts the network, the load balancer and all nodes.
func (c *Cluster) boot(ctx context.Context) error {
	if err := os.WriteFile(c.initScript(), nodeInit, 0o700); err != nil {
		return fmt.Errorf("write node script: %w", err)
	}
	if err := c.createNetworks(ctx); err != nil {
		return err
	}
	if err := c.fence(ctx); err != nil {
		return err
	}
	if err := c.startBalancer(ctx); err != nil {
		return err
	}
	return c.onAll(ctx, (*Node).boot)
}

func (c *Cluster) onAll(ctx context.Context, do func(*Node, context.Context) error) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, n := range c.nodes {
		group.Go(func() error { return do(n, ctx) })
	}
	return group.Wait()
}

// abandon removes what a failed Up has created, even if ctx has ended.
func (c *Cluster) abandon(ctx context.Context) error {
	if os.Getenv("KUBECTL_ETCD_KEEP") != "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	return removeLocked(ctx, c.dir)
}

// removeLocked removes the cluster in dir, whatever its state. It removes the folder last, because
// the folder says what else there is.
func removeLocked(ctx context.Context, dir string) error {
	c, err := load(dir)
	if errors.Is(err, ErrNoCluster) { // the state is written before anything else
		return os.RemoveAll(dir)
	}
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for _, n := range c.machines {
		if err := n.halt(ctx); err != nil {
			return err
		}
		if err := n.unmountMemory(); err != nil {
			return err
		}
	}
	if err := c.removeNetworks(ctx); err != nil {
		return err
	}
	if err := os.RemoveAll(dir); err != nil {
		return fmt.Errorf("remove cluster %s: %w", c.state.Name, err)
	}
	return nil
}
