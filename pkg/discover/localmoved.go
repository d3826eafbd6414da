package discover

import (
	"path"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
)

var thereOnNode = rerun.Elsewhere{Command: command.New(command.Nothing, "status", "--on-node")}

// elsewhere is the advice if this node's etcd was stopped.
var elsewhere = command.Textf("log in to another control plane node, and run there as root: %s", thereOnNode)

// movedAway returns an error if etcd's manifest is near the kubelet's manifest directory but not in it, else
// nil. People move it there to stop etcd, and so do the steps of a restore (manifests.held).
func (m *machine) movedAway() *NotFoundError {
	for _, dir := range m.manifestDirs() {
		for _, name := range m.beside(dir) {
			one, err := m.readManifest(name, m.node)
			if err != nil {
				continue // other files don't matter
			}
			if seen := m.recogniseLocal([]manifest{*one}, &Local{}); len(seen) > 0 {
				return m.stopped(seen[0], one.path, dir)
			}
		}
	}
	return nil
}

// beside returns the YAML files in the parent directory of dir, and in directories whose names begin with
// dir's. The order is reversed, so that the newest copy from a restore comes first.
func (d disk) beside(dir string) []string {
	dir = path.Clean(dir)
	found := d.glob(path.Join(path.Dir(dir), "*.yaml"))
	for _, other := range d.glob(dir + "*") {
		if other != dir {
			found = append(found, d.glob(path.Join(other, "*.yaml"))...)
		}
	}
	slices.Reverse(found)
	return found
}

// stopped returns the error for an etcd whose manifest was moved from dir to name.
func (d disk) stopped(s sighting, name, dir string) *NotFoundError {
	where := ""
	if data := s.pod.Settings["data-dir"].Value; data != "" {
		where = "; its data is in " + d.at(hostPath(s.object, containerOf(s), data))
	}
	return &NotFoundError{
		Reason: "etcd's manifest was moved away, which stops this node's member: it is at " + name + ", not in " + d.at(dir) + where,
		Instead: command.Textf("start this member again, on this node: mv %s %s; or %s",
			command.Quote(name), command.Quote(d.at(dir)+"/"), elsewhere),
	}
}
