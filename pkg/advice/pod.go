package advice

import (
	"cmp"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
)

// MountVolume is for a member that runs with its data in its container.
func MountVolume(node string) Action {
	return bySite(func(s Site) Action {
		return say("back it up: %s; then mount a hostPath volume at --data-dir in %s on %s", command.New(command.Cluster, "backup", "-f", "FILE"), s.place(), node)
	})
}

// PointAtData leads a static pod to its data again. dir is empty if it is not known.
func PointAtData(node, dir string) Action {
	return bySite(func(s Site) Action {
		return say("change --data-dir and its volume in %s on %s back to %s", s.place(), node, cmp.Or(dir, "where the data is"))
	})
}

// RaiseMemoryLimit gives a member's pod a limit in MiB.
func RaiseMemoryLimit(member string, limit int64) Action {
	return bySite(func(s Site) Action {
		if s.System.Known() {
			return say("set etcd-memory=%dMi in control-plane-resource-limits of %s; %s", limit, s.System.Config(), s.System.ThenRestart())
		}
		return say("set resources.limits.memory to %dMi in %s", limit, s.System.Place())
	}).after("raise the memory limit: on the node of %s, ", member)
}

// RaiseFileLimit allows a member more open files.
func RaiseFileLimit(member string, files int64) Action {
	return bySite(func(s Site) Action {
		if s.System.ID == distro.RKE2 {
			return say("%s; etcd's pod gets it when it is created anew", s.System.RaiseFileLimit(files))
		}
		return say("%s", s.System.RaiseFileLimit(files))
	}).after("on the node of %s, ", member)
}

// RaisePriority keeps a member's pod from giving way to others.
func RaisePriority(member string) Action {
	return bySite(func(s Site) Action {
		if s.System.Known() {
			return say("%s gives its pod a priority: on the node of %s, let it write the pod anew: %s", s.System.Name(), member, s.System.Restart())
		}
		return say("on the node of %s, in %s, set spec.priorityClassName: system-node-critical", member, s.System.Place())
	})
}
