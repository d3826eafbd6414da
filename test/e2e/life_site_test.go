//go:build e2e && drills && linux

package e2e

import (
	"context"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/drill/judge"
	drill "github.com/kubectl-etcd/kubectl-etcd/test/drill/operator"
)

// judged returns the control plane's machines.
func (l *life) judged() (nodes []judge.Node) {
	for _, n := range shared.Nodes() {
		if root, err := n.Root(); err == nil {
			pid, _ := strconv.Atoi(strings.Split(root, "/")[2]) // it is /proc/PID/root
			nodes = append(nodes, judge.Node{Name: n.Name, PID: pid, Layout: judge.Layout(shared.Kind())})
		}
	}
	return nodes
}

// Machines implements [drill.Site].
func (l *life) Machines() (machines []drill.Machine) {
	for _, n := range slices.Concat(shared.Nodes(), l.leaving, l.gone) {
		gone := slices.Contains(l.gone, n)
		works := slices.ContainsFunc(l.judge.Last().Members, func(m judge.Member) bool { return m.Node == n.Name && !m.Learner })
		machines = append(machines, drill.Machine{Name: n.Name, Member: n.Name, Address: n.IP, On: !gone, Gone: gone, Troubled: !works})
	}
	return machines
}

// Program implements [drill.Site]. The operator has SSH, so no command waits for another, and watch is not needed.
func (l *life) Program(ctx context.Context, on string, args []string, _ func(string)) (output string, exit int) {
	if on != "" {
		return l.onMachine(ctx, on, plugin, args...)
	}
	output, exit = l.show(ctx, "laptop$ kubectl etcd", args, l.laptop.command(append(l.laptop.store.env(), sshEnv(l.t)...), args))
	if exit != 0 && strings.Contains(output, "needs your permission to start temporary pods") && !slices.Contains(args, "--relay") {
		return l.Program(ctx, on, append(slices.Clone(args), "--relay"), nil) // at a terminal, the person would say yes
	}
	l.printed = output
	return output, exit
}

// Shell implements [drill.Site].
func (l *life) Shell(ctx context.Context, on, script string) (output string, exit int) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	return l.onMachine(ctx, on, "sh", "-c", script)
}

func (l *life) onMachine(ctx context.Context, on, program string, args ...string) (output string, exit int) {
	c, err := node(l.t, on).Command(ctx, program, args...)
	if err != nil {
		return err.Error(), -1
	}
	return l.show(ctx, on+"$ "+program, args, c)
}

// show runs a command until ctx ends, and adds it to the transcript.
func (l *life) show(ctx context.Context, prompt string, args []string, c *exec.Cmd) (output string, exit int) {
	var all strings.Builder
	c.Stdout, c.Stderr, c.WaitDelay = &all, &all, 10*time.Second
	began := time.Now()
	if err := c.Start(); err != nil {
		return err.Error(), -1
	}
	defer context.AfterFunc(ctx, func() { _ = c.Process.Kill() })()
	_ = c.Wait() // the exit code says it
	l.t.Logf("%s %s\n%s[exit code %d after %.0fs]", prompt, strings.Join(args, " "), &all, c.ProcessState.ExitCode(), time.Since(began).Seconds())
	return all.String(), c.ProcessState.ExitCode()
}

// Do implements [drill.Site]. Nothing in a life is merely stopped, full or expired.
func (l *life) Do(ctx context.Context, deed drill.Deed) (changed bool, err error) {
	switch deed.Action {
	case drill.Wait:
		time.Sleep(10 * time.Second)
		return true, nil
	case drill.DeleteNode:
		changed = l.deleteNodesAsPrinted()
		if onK3s() { // which removes the member then
			l.judge.Await(ctx, time.Minute, judge.State.Well)
		}
		return changed, nil
	case drill.Join:
		l.deleteNodesAsPrinted()
		l.addMachine()
		return true, nil
	}
	l.t.Logf("person: can't %s", deed.Action)
	return false, nil
}

// Settle implements [drill.Site].
func (l *life) Settle(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 6*time.Minute) // the kubelet waits up to five before it restarts a container
	defer cancel()
	if l.judge.Await(ctx, 2*time.Minute, judge.State.Well).Well() {
		_ = shared.WaitReady(ctx) // status shows what is missing
	}
}
