//go:build e2e && drills && linux

package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster"
	"github.com/kubectl-etcd/kubectl-etcd/test/drill/judge"
)

// lifeDeed is something ordinary that people do to a cluster.
type lifeDeed struct {
	name              string
	do                func(*life)
	machines, workers int    // how many it adds
	after             string // the deed that it must follow directly, if any
}

func allDeeds(kind cluster.Kind) []lifeDeed {
	all := []lifeDeed{
		{name: "replace-member", do: (*life).replaceMember},
		{name: "replace-machine", do: (*life).replaceMachine},
		{name: "add-machine", do: (*life).addMachine, machines: 1},
		{name: "remove-machine", do: (*life).removeMachine, machines: -1},
		{name: "add-worker", do: (*life).addWorker, workers: 1},
		{name: "remove-worker", do: (*life).removeWorker, workers: -1},
		{name: "renew", do: (*life).renew},
		{name: "rotate-key", do: (*life).rotateKey},
		{name: "tune", do: func(l *life) { l.run("tune --apply --set snapshot-count=%d", 10000+l.named) }},
		{name: "defrag", do: func(l *life) { l.run("defrag") }},
		{name: "undelete", do: (*life).undelete},
		{name: "recover", do: (*life).goBack},
		{name: "undo", do: (*life).undo, after: "recover"},
		{name: "rebuild", do: (*life).rebuild},
	}
	if kind == cluster.K3s {
		return k3sDeeds(all)
	}
	return all
}

// chooseDeeds returns the deeds in a list, or else ten that the seed chooses. There are always three or four control plane
// machines, and up to two workers.
func chooseDeeds(seed uint64, kind cluster.Kind, list string) (story []lifeDeed, err error) {
	names := strings.Split(list, ",")
	if list == "" {
		names = make([]string, 10)
	}
	random, machines, workers, last := rand.New(rand.NewPCG(seed, 0)), 3, 0, ""
	for _, name := range names {
		possible := slices.DeleteFunc(allDeeds(kind), func(d lifeDeed) bool {
			m, w := machines+d.machines, workers+d.workers
			return m < 3 || m > 4 || w < 0 || w > 2 || d.after != "" && d.after != last
		})
		at := slices.IndexFunc(possible, func(d lifeDeed) bool { return d.name == name || name == "" && d.after != "" && random.IntN(2) == 0 })
		switch {
		case at < 0 && name != "":
			return nil, fmt.Errorf("deed %d can't be %q; choose one of %s", len(story)+1, name, deedNames(possible))
		case at < 0:
			at = random.IntN(len(possible))
		}
		d := possible[at]
		story, machines, workers, last = append(story, d), machines+d.machines, workers+d.workers, d.name
	}
	return story, nil
}

func deedNames(deeds []lifeDeed) string {
	var names []string
	for _, d := range deeds {
		names = append(names, d.name)
	}
	return strings.Join(names, ",")
}

// run lets the operator run a command, after its dry run.
func (l *life) run(format string, values ...any) {
	l.t.Helper()
	must(l.t, l.operator.Run(l.t.Context(), "", strings.Fields(fmt.Sprintf(format, values...))...))
}

func (l *life) anyMachine() *cluster.Node { return shared.Nodes()[l.random.IntN(len(shared.Nodes()))] }

// anyAccess returns the flag for SSH, or none for pods.
func (l *life) anyAccess() string {
	if l.random.IntN(2) == 0 && !onK3s() {
		return ""
	}
	return "--ssh root@{node}"
}

func (l *life) destroy(n *cluster.Node) {
	must(l.t, n.Destroy(l.t.Context()))
	l.gone = append(l.gone, n)
}

var deletesNodes = regexp.MustCompile(`kubectl (delete node[ /][a-z0-9 /-]+)`)

// deleteNodesAsPrinted reports whether the last command has asked for that.
func (l *life) deleteNodesAsPrinted() bool {
	found := deletesNodes.FindAllStringSubmatch(l.printed, -1)
	for _, line := range found {
		l.t.Log("laptop$ " + line[0])
		kubectl(l.t, append(strings.Fields(line[1]), "--ignore-not-found")...)
	}
	return len(found) > 0
}

func (l *life) replaceMember() {
	n := l.anyMachine()
	lose(l.t, n)
	settled(l.t)
	l.run("member replace %s --ssh root@{node}", n.Name)
}

func (l *life) replaceMachine() {
	n := l.anyMachine()
	l.destroy(n)
	must(l.t, shared.PointEndpoint(l.t.Context(), shared.Nodes()...))
	settled(l.t)
	if onK3s() {
		l.run("member replace %s", n.Name)
	} else {
		l.run("member replace %s --kubeadm-join", n.Name)
	}
}

func (l *life) addMachine() {
	ctx, n := l.t.Context(), addMachine(l.t, l.newName("machine"))
	if onK3s() {
		must(l.t, n.JoinK3s(ctx))
	} else {
		must(l.t, n.SetEncryptionKeys(l.keys...))
		line, err := shared.Nodes()[0].Run(ctx,
			`kubeadm token create --print-join-command --certificate-key "$(kubeadm init phase upload-certs --upload-certs | tail -n 1)"`)
		must(l.t, err)
		must(l.t, n.Join(ctx, line))
	}
	must(l.t, shared.PointEndpoint(ctx, append(slices.Clone(shared.Nodes()), n)...))
	settled(l.t)
}

func (l *life) removeMachine() {
	n := l.anyMachine()
	must(l.t, shared.PointEndpoint(l.t.Context(), slices.DeleteFunc(slices.Clone(shared.Nodes()), func(other *cluster.Node) bool { return other == n })...))
	settled(l.t)
	l.leaving = []*cluster.Node{n}
	l.run("member remove %s", n.Name)
	l.leaving = nil
	l.destroy(n)
	kubectl(l.t, "delete", "node", n.Name, "--ignore-not-found") // the steps for k3s have done it
}

func (l *life) addWorker() {
	name := l.newName("worker")
	must(l.t, shared.AddWorker(l.t.Context(), name))
	l.workers = append(l.workers, node(l.t, name))
}

func (l *life) removeWorker() {
	must(l.t, l.workers[0].Destroy(l.t.Context()))
	kubectl(l.t, "delete", "node", l.workers[0].Name)
	l.workers = l.workers[1:]
}

// restart returns when the cluster is ready again.
func (l *life) restart(n *cluster.Node, parts ...cluster.Part) {
	for _, part := range parts {
		must(l.t, n.Kill(l.t.Context(), part))
	}
	waitReady(l.t)
}

func (l *life) renew() {
	for _, n := range shared.Nodes() {
		shell(l.t, n, "kubeadm certs renew all")
		l.restart(n, cluster.ControllerManager, cluster.Scheduler, cluster.APIServer, cluster.Etcd)
	}
}

// rotateKey keeps the old keys, because the backups need them. All API servers know the new one before any uses it.
func (l *life) rotateKey() {
	key := []string{l.newName("key")}
	for _, keys := range [][]string{slices.Concat(l.keys, key), slices.Concat(key, l.keys)} {
		l.keys = keys
		for _, n := range shared.Nodes() {
			must(l.t, n.SetEncryptionKeys(keys...))
			l.restart(n, cluster.APIServer)
		}
	}
	shell(l.t, shared.Nodes()[0], "kubectl get secrets -A -o json | kubectl replace -f -")
	l.judge.NoteKeys(l.judged()[0])
}

func (l *life) undelete() {
	name := l.marks[l.random.IntN(len(l.marks))]
	kubectl(l.t, "delete", "secret", name)
	l.run("undelete secret/%s -n default --yes", name)
	wantSecret(l.t, name)
}

func (l *life) goBack() {
	to := l.moments[l.random.IntN(len(l.moments))]
	l.restore(fmt.Sprintf("recover --identity archive-key.txt --at %s %s", to.at.UTC().Format(time.RFC3339), l.anyAccess()))
	l.undone, l.marks = l.marks, to.marks
}

func (l *life) undo() {
	l.restore("recover undo " + l.anyAccess())
	l.marks = l.undone
}

func (l *life) restore(line string) {
	if onK3s() { // its encryption keys are part of the data
		l.judge.ForgetKeys()
		defer l.judge.NoteKeys(l.judged()[0])
		l.allowEarlierKeys(line)
	}
	l.run("%s", line)
	settled(l.t)
	l.deleteNodesAsPrinted()
}

// rebuild loses all control plane machines, and ends with as many new ones.
func (l *life) rebuild() {
	t, old := l.t, shared.Nodes()
	for _, n := range old {
		l.destroy(n)
	}
	first := addMachine(t, l.newName("machine"))
	must(t, shared.PointEndpoint(t.Context(), first))
	c, err := l.judge.Watch(t.Context(), func(ctx context.Context) (c judge.Command) {
		c.Args = strings.Fields("recover --rebuild --identity archive-key.txt --latest --yes --ssh root@" + first.Name)
		c.Output, c.Exit = l.Program(ctx, "", c.Args, nil)
		return c
	})
	must(t, err)
	rebuilt := result{args: c.Args, stdout: c.Output, code: c.Exit}
	rebuilt.wantExit(t, 0)
	settled(t)
	l.deleteNodesAsPrinted()
	for range old[1:] {
		l.addMachine()
	}
	waitReady(t)
	l.run("%s --yes", strings.TrimPrefix(remaining(t, rebuilt, "kubectl etcd agent install"), "kubectl etcd "))
}
