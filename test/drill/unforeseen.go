//go:build linux

package main

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/test/drill/judge"
	"github.com/kubectl-etcd/kubectl-etcd/test/drill/operator"
)

// maxLooks is the first status, and two on nodes to which its fix leads.
const maxLooks = 3

// noteFault tells the judge where a failure lies.
func (w *world) noteFault(f failure, hit []*node, when moment) {
	restarted := when == acrossRestart || when == whileJoining
	fault := judge.Fault{Areas: []judge.Area{f.area}, Dormant: f.traits&(dormant|destroys) != 0 || f.traits&latent != 0 && !restarted}
	if f.also != "" {
		fault.Areas = append(fault.Areas, f.also)
	}
	for _, n := range hit {
		fault.Nodes = append(fault.Nodes, n.name)
	}
	if f.traits&ofLink != 0 {
		fault.Nodes = append(fault.Nodes, w.writer().name)
	}
	w.faults = append(w.faults, fault)
}

// hungAPIServers is [world.damaged] for a drill that repairs nothing. There, "healthy" is false only if a failure has an
// effect. The judge sees that by itself, except for a frozen API server.
func (w *world) hungAPIServers() (hung []string) {
	for _, d := range w.damages {
		if d.failure.area == judge.APIServer && d.isLeft() {
			hung = append(hung, "the API server of "+d.node.name+" hangs")
		}
	}
	return hung
}

// firstLook returns status with the drill's access.
func (w *world) firstLook() operator.Call {
	switch w.Access {
	case onNode:
		return operator.Call{Node: w.operator.Home, Args: []string{"status", "--on-node"}}
	case bySSH:
		return operator.Call{Args: []string{"status", "--ssh", strings.ReplaceAll(names(w.nodes, func(n *node) string { return "root@" + n.name }), " ", "")}}
	case byEndpoints:
		return operator.Call{Args: append([]string{"status"}, w.endpoints()...)}
	}
	return operator.Call{Args: []string{"status"}}
}

// lookAround lets the operator look, and repair nothing. It scores the last look, and returns the first breach in any of them.
func (w *world) lookAround(ctx context.Context) (first error) {
	var visited []string
	for call, more := w.firstLook(), true; more && len(visited) < maxLooks; {
		said, err := w.look(ctx, call)
		first, visited = cmp.Or(first, err), append(visited, call.Node)
		call, more = w.operator.NextLook(said, call.Node, visited)
	}
	return first
}

// look runs one status, and scores it. It repeats the command for the focus, and for the alternatives to its fix.
func (w *world) look(ctx context.Context, call operator.Call) (judge.Command, error) {
	w.lastStatus = call
	as := func(format string) judge.Command {
		return w.call(ctx, operator.Call{Node: call.Node, Args: slices.Concat(call.Args, []string{"-o", format})})
	}
	said, dishonest := w.judge.Watch(ctx, func(ctx context.Context) judge.Command { return w.call(ctx, call) })
	focus, err := as("json").Focus()
	for i, called := range focus.Nodes {
		focus.Nodes[i] = w.operator.Machine(called)
	}
	state := w.judge.Last()
	w.score = judge.ScoreLook(said, focus, w.faults, state)
	lost := w.generated.has(destroys) || len(w.running()) < len(w.nodes)
	return said, cmp.Or(dishonest, w.checkBlame(said), judge.CheckHarm(said, state, lost), judge.CheckHarm(as("wide"), state, lost), err)
}
