package distro

import (
	"cmp"
	"path"
	"strconv"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

// What Cluster API (api/core/v1beta2/common_types.go) and Rancher, which builds on it, add to their nodes.
const (
	clusterAnnotation   = "cluster.x-k8s.io/cluster-name"
	namespaceAnnotation = "cluster.x-k8s.io/cluster-namespace"
	ownerKindAnnotation = "cluster.x-k8s.io/owner-kind"
	ownerNameAnnotation = "cluster.x-k8s.io/owner-name"
	rancherLabel        = "rke.cattle.io/machine"

	rancherKind = "Rancher"
)

// ManagerOf returns what has made a node from a management cluster: Rancher, or a control plane object of Cluster API.
// It is zero if nothing has.
func ManagerOf(labels, annotations map[string]string) Owner {
	name := annotations[clusterAnnotation]
	if name == "" {
		return Owner{}
	}
	o := Owner{Kind: "KubeadmControlPlane", Name: name, Managed: true, Cluster: path.Join(annotations[namespaceAnnotation], name)}
	if labels[rancherLabel] != "" {
		o.Kind = rancherKind
		o.Advice = "add or delete the machine in Rancher, under Cluster Management: Rancher adds and removes members"
		o.Restore = "restore one of its snapshots in Rancher, under Cluster Management; for another backup, " + o.pauseFirst()
		return o
	}
	if kind := annotations[ownerKindAnnotation]; kind != "" { // other control plane providers use other kinds
		o.Kind, o.Name = kind, annotations[ownerNameAnnotation]
	}
	o.Advice = "change spec.replicas of the " + o.Kind + " or delete the Machine in the management cluster: Cluster API adds and removes members"
	o.Restore = "Cluster API can't restore etcd, and may replace a Machine meanwhile; " + o.pauseFirst()
	return o
}

func (o Owner) pauseFirst() string {
	return "pause it first, in the management cluster: " + o.setPaused(true)
}

// setPaused names the API group, because Rancher has several types that are called cluster.
func (o Owner) setPaused(paused bool) string {
	namespace, name := path.Split(o.Cluster)
	return command.Join([]string{
		"kubectl", "patch", "clusters.cluster.x-k8s.io/" + name, "-n", path.Clean(cmp.Or(namespace, "NAMESPACE")),
		"--type", "merge", "-p", `{"spec":{"paused":` + strconv.FormatBool(paused) + `}}`,
	})
}

func (o Owner) product() string {
	if o.Kind == rancherKind {
		return rancherKind
	}
	return "Cluster API"
}

// whilePaused keeps the manager, if there is one, from replacing machines during steps. better says how it does their work.
func (s System) whilePaused(better string, steps []command.Step) []command.Step {
	const where = "in the management cluster"
	m := s.Manager
	if m.Cluster == "" || len(steps) == 0 {
		return steps
	}
	now, later := []command.Step{{
		ID: "pause", Title: "Pause " + m.product() + ", which owns these machines", Where: where, Commands: []string{m.setPaused(true)},
		Why: better + "Unless it is paused, it may delete a server that is stopped.",
	}}, []command.Step{{
		ID: "resume", Title: "When all servers are ready, resume " + m.product(), Where: where, Commands: []string{m.setPaused(false)},
	}}
	for _, step := range steps {
		if step.Later {
			later = append(later, step)
		} else {
			now = append(now, step)
		}
	}
	return append(now, later...)
}

// managersRestore is the better way to restore, for whilePaused.
func (s System) managersRestore() string {
	if s.Manager.Kind != rancherKind {
		return ""
	}
	return "If Rancher lists a snapshot that will do, restore it under Cluster Management instead of all these steps. "
}

// managersChange returns the step in which the manager changes members. It would not know a server that joins by hand.
func (s System) managersChange(c Change) command.Step {
	what := "add a server"
	switch {
	case c.Old != nil && c.New != nil:
		what = "replace " + c.Old.Name()
	case c.Old != nil:
		what = "remove " + c.Old.Name()
	}
	return command.Step{
		ID: "change", Title: "Let " + s.Manager.product() + " " + what, Where: "in the management cluster",
		Why:   "It owns these machines, so " + s.Manager.Advice + ".",
		Check: "The list of members shows the change: " + c.List,
	}
}
