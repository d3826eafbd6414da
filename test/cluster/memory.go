//go:build unix

package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
)

// memberDirs returns the data directories of the members that a machine can have.
func memberDirs() []string { return []string{dataDir, eventsDataDir, twinDataDir} }

// mountMemory puts the data directories of a new machine on tmpfs, if the cluster is [Options.InMemory]. They are mounted
// on the host, so that the data survives a restart of the machine.
func (n *Node) mountMemory(ctx context.Context) error {
	if !n.cluster.state.InMemory {
		return nil
	}
	for _, dir := range memberDirs() {
		if err := os.MkdirAll(n.Path(dir), 0o755); err != nil {
			return err
		}
		// The size reserves nothing. It is what the product sees as free space, which must hold etcd's quota several times.
		if err := run(ctx, "mount", "-t", "tmpfs", "-o", "size=64g,mode=755", "tmpfs", n.Path(dir)); err != nil {
			return fmt.Errorf("keep %s of %s in memory: %w", dir, n.Name, err)
		}
	}
	return nil
}

// unmountMemory undoes mountMemory on a machine that is off. It deletes the data first: the nodes of clusters that started
// later have copies of the mounts, which would keep it in memory.
func (n *Node) unmountMemory() error {
	if !n.cluster.state.InMemory {
		return nil
	}
	for _, dir := range memberDirs() {
		_ = os.RemoveAll(n.Path(dir)) // it empties the mount point, and then fails to remove it
		if err := errors.Join(unmount(n.Path(dir)), os.RemoveAll(n.Path(dir))); err != nil {
			return fmt.Errorf("unmount %s of %s: %w", dir, n.Name, err)
		}
	}
	return nil
}
