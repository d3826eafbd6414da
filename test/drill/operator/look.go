package operator

import (
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/test/drill/judge"
)

// NextLook returns the status --on-node with which the first advice in an output begins. ok is false if there is none, or if
// it leads to no node that the operator can log in to, and has not visited.
func (o *Operator) NextLook(c judge.Command, here string, visited []string) (look Call, ok bool) {
	offered := options(c.Output)
	if len(offered) == 0 {
		return Call{}, false
	}
	end := slices.IndexFunc(offered[0], func(c clause) bool { return c.command != "" })
	tasks := o.plan(offered[0][:end+1], here)
	if len(tasks) == 0 || (judge.Command{Args: tasks[0].args}).Name() != "status" || !slices.Contains(tasks[0].args, "--on-node") {
		return Call{}, false
	}
	for _, node := range tasks[0].nodes {
		if node != "" && !slices.Contains(visited, node) {
			return Call{node, tasks[0].args}, true
		}
	}
	return Call{}, false
}

// Machine returns the name of the machine that the program calls by its name, its member or its address. A name that fits
// none stays as it is.
func (o *Operator) Machine(called string) string {
	known := append(o.machines(func(m Machine) bool { return slices.Contains([]string{m.Member, m.ID}, called) }), o.named("on "+called)...)
	if called == "" || len(known) == 0 {
		return called
	}
	return known[0]
}
