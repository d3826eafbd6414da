package restorecmd

import (
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/internal/cli/views"
	"github.com/kubectl-etcd/kubectl-etcd/internal/recover/machines"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// viewMachines names each machine that has joined or left since the restored state, and what happens to it.
func viewMachines(s *render.Screen, changes machines.Changes) {
	switch changes.Unknown {
	case "":
	case machines.NoNewerData:
		views.Fact(s, "machines", "not compared: %s. If a worker has joined since, restart its kubelet afterwards, and label it again", changes.Unknown)
	default:
		views.Fact(s, "machines", "not compared: %s", changes.Unknown)
	}
	show := func(fate machines.Fate, happens string) {
		if names := changes.With(fate); len(names) > 0 {
			views.Fact(s, string(fate), "%s: %s", strings.Join(names, ", "), happens)
		}
	}
	show(machines.Joined, "kept, with today's labels, taints and pod range; pods that the restored state lacks are stopped there")
	show(machines.Rejoined, "today's Node is kept, with its role and pod range")
	show(machines.Left, "the Node comes back; delete it afterwards if the machine is gone")
	show(machines.Replaced, "the Node stays deleted, because another machine has its pod range or its address; if it still runs, restart its kubelet")
	show(machines.Displaced, "the Node comes back with a new pod range, because another machine has the old one; restart its pods afterwards")
	show(machines.Stale, "the Node is deleted again; it has not reported since a recovery brought it back")
}

// besideMachines returns a loss without what viewMachines says about Nodes: a recovery doesn't undo all that happened to them.
func besideMachines(loss *restore.LossReport, changes machines.Changes) *restore.LossReport {
	if loss == nil || len(changes.Nodes) == 0 {
		return loss
	}
	const nodes = "nodes"
	rest := *loss
	rest.Outside = slices.DeleteFunc(slices.Clone(loss.Outside), func(o restore.LossObject) bool {
		return o.Object.ResourceName() == nodes && slices.ContainsFunc(changes.Nodes, func(c machines.Change) bool { return c.Node == o.Object.Name })
	})
	rest.Resources = slices.Clone(loss.Resources)
	for i, count := range rest.Resources {
		if count.Resource == nodes {
			rest.Resources[i] = restore.LossCount{Resource: nodes, Changed: max(0, count.Changed-len(changes.With(machines.Rejoined)))}
		}
	}
	return &rest
}

// viewGone shows how to remove the Nodes of machines that are gone. way are the flags that choose the cluster.
func viewGone(s *render.Screen, gone, way []string) {
	if len(gone) == 0 {
		return
	}
	s.Say(4, render.Cell{Text: "  "}, s.State("Kubernetes still lists machines that have left or are lost; delete those that are gone for good:", render.Warn))
	s.Line(render.Cell{Text: "    " + command.Join(slices.Concat([]string{"kubectl", "delete", "node"}, gone, way))})
}
