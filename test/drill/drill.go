//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster"
	"github.com/kubectl-etcd/kubectl-etcd/test/drill/judge"
	"github.com/kubectl-etcd/kubectl-etcd/test/drill/lab"
	"github.com/kubectl-etcd/kubectl-etcd/test/drill/operator"
)

// calm returns how long after a trouble the operator arrives. etcd refuses changes of members for 5 s after a connection has
// changed, and no person is that fast.
func (w *world) calm() time.Duration { return 6*time.Second + w.election() }

// realDelay is how much longer a real kubelet may take to stop or start a pod, and Kubernetes to miss a node.
const realDelay = 45 * time.Second

// election returns how much longer than on kubeadm the members may take to notice a lost leader, and to elect one.
func (w *world) election() time.Duration {
	if w.Layout == judge.Kubeadm {
		return 0
	}
	return 12 * time.Second // their election timeout is 5 s
}

// drill runs one drill, and writes its transcript. A broken rule is a *judge.Breach, and any other error is one of the
// set-up. The verdict has only the score, and a recording of health if the drill has failed or the order asks for one.
func drill(ctx context.Context, o order, out io.Writer) (v verdict, err error) {
	c := o.Choice
	w := &world{choice: c, programs: o.Programs, random: c.random(detailRow), out: out, began: time.Now()}
	w.judge = judge.New(w.running)
	w.operator = &operator.Operator{
		Site: w, Referee: w.judge, Console: c.Access != byKubeconfig, SSH: c.Access == bySSH || c.Access == byEndpoints, Scratch: lab.Shared + "/restored",
		Wide: true,
	}
	w.generated, _ = parseGenerated(c.Trouble)
	if c.Unforeseen {
		w.judge.Damage = w.hungAPIServers
	} else {
		w.judge.Damage, w.operator.Mends = w.damaged, w.mends
	}
	defer func() { w.end(context.WithoutCancel(ctx), err != nil) }()
	err = w.play(ctx)
	v.Score = w.score
	if err != nil || o.Record {
		v.Recording = w.record(ctx)
	}
	return v, err
}

func (w *world) play(ctx context.Context) error {
	if w.Unforeseen {
		return inOrder(ctx, w.start, w.livePasts, w.causeTrouble, w.lookAround)
	}
	if err := inOrder(ctx, w.start, w.livePasts, w.causeTrouble, w.repair); err != nil {
		return err
	}
	if !slices.Contains(w.Pasts, "archive") && !slices.Contains(w.Pasts, "snapshot") {
		return nil
	}
	w.say("restore the backup")
	return w.rehearse(ctx)
}

func (w *world) start(ctx context.Context) error {
	start := w.startInLab
	if w.Access == byKubeconfig {
		start = w.startReal
	}
	if err := inOrder(ctx, start, w.awaitWell); err != nil {
		return fmt.Errorf("start the cluster: %w", err)
	}
	for _, i := range w.random.Perm(len(w.nodes)) {
		w.victims = append(w.victims, w.nodes[i])
	}
	w.operator.Home = w.nodes[0].name
	return w.work(ctx)
}

func (w *world) livePasts(ctx context.Context) error {
	lived := w.Pasts
	if w.generated.moment == afterRepair {
		lived = append(slices.Clip(lived), map[bool]string{true: "replaced", false: "recovered"}[w.Members > 1])
	}
	for _, name := range lived {
		w.say("past: %s", name)
		live := func(ctx context.Context) error { return pastNamed(name).live(w, ctx) }
		if err := inOrder(ctx, live, w.awaitWell, w.work); err != nil {
			return fmt.Errorf("past %s: %w", name, err)
		}
	}
	return w.upgrade(ctx)
}

func (w *world) causeTrouble(ctx context.Context) error {
	r := w.random // the pasts have taken some of its numbers
	w.random = w.choice.random(troubleDetailRow)
	defer func() { w.random = r }()
	t, leader, home := troubleNamed(w.Trouble), w.nodes[w.random.IntN(w.Members)], w.victims[w.random.IntN(2)*w.random.IntN(w.Members)]
	hit := w.victims[:t.hits(w.Members)]
	switch {
	case w.generated.scope == theLeader:
		leader = hit[0]
	case w.generated.scope == oneNode && leader == hit[0]:
		leader = w.victims[1]
	}
	switch {
	case w.generated.showsOnlyThere():
		home = hit[0]
	case w.generated.has(remote):
		home = w.writer()
	}
	if err := errors.Join(w.awaitReady(ctx), w.lead(ctx, leader)); err != nil {
		return err
	}
	w.judge.NoteKeys(leader.judged())
	w.wasUntidy = len(w.judge.Last().Untidy) > 0
	w.say("trouble: %s (%s), while %s leads", t.name, names(hit, func(n *node) string { return n.name }), leader.name)
	if err := t.cause(w, ctx, hit); err != nil {
		return fmt.Errorf("trouble %s: %w", t.name, err)
	}
	if home.PID() == 0 {
		home = w.writer()
	}
	w.operator.Home = home.name
	time.Sleep(w.calm())
	if w.Unforeseen && w.lab == nil && !hit[0].frozen { // a frozen etcd would be killed
		time.Sleep(realDelay)
	}
	s := w.judge.Look(ctx)
	mayBeWell := t.harmless || w.Unforeseen || w.generated.has(destroys) // a new leader may have sent it all data
	if s.Well() && len(s.Untidy) == 0 && !mayBeWell {
		return fmt.Errorf("trouble %s has no effect", t.name)
	}
	w.say("judge: %s", describe(s))
	return nil
}

func describe(s judge.State) string {
	if s.Well() {
		return strings.Join(append([]string{"well"}, s.Untidy...), "; ")
	}
	return s.Trouble()
}

// repair calls the operator.
func (w *world) repair(ctx context.Context) error {
	node, flags := w.operator.Home, func() []string { return []string{"--on-node"} }
	switch w.Access {
	case byEndpoints:
		node, flags = "", w.endpoints
	case byKubeconfig:
		node, flags = "", func() []string { return nil }
	}
	// A warning may stay after a repair, such as that two members are left. A cluster that was never ill, or is as before, deserves none.
	fine := (w.Trouble == "none" || len(w.damages) > 0 && !w.generated.has(destroys)) && len(w.judge.Last().Untidy) == 0
	w.operator.Examine = w.examine
	w.operator.Tidies = !w.wasUntidy && w.Access != byEndpoints // the trouble's own doing, where status can see it
	defer func() { w.operator.Tidies = false }()
	return w.operator.Repair(ctx, node, flags, func(c judge.Command) bool {
		mayWarn := !fine
		if len(w.judge.Last().Untidy) > 0 {
			mayWarn = w.wasUntidy || mayWarn && !w.operator.Tidies
		}
		return w.judge.Last().Well() && c.Exit == 0 && (c.Healthy() || mayWarn)
	})
}

var harmlessLine = regexp.MustCompile(`"level":"(info|warn)"`)

// end stops everything. After a failure, it adds the judge's view and the last words of each etcd to the transcript.
func (w *world) end(ctx context.Context, failed bool) {
	if failed {
		w.say("judge: %s", describe(w.judge.Last()))
	}
	w.stopArchive()
	if w.Access == byKubeconfig {
		if err := cluster.Remove(ctx, clusterName()); err != nil {
			w.say("the cluster is not removed: %v", err)
		}
		return
	}
	for _, n := range w.nodes {
		if n.lab == nil {
			continue
		}
		log := strings.Split(n.lab.Log(), "\n")
		for _, line := range slices.Backward(log) {
			if failed && strings.Contains(line, `"level":"warn"`) && strings.Contains(line, `"error"`) {
				w.say("etcd's last warning on %s: %.600s", n.name, line)
				break
			}
		}
		log = slices.DeleteFunc(log[min(1, len(log)):], func(line string) bool { return line == "" || harmlessLine.MatchString(line) })
		if failed && len(log) > 0 {
			w.say("etcd's log on %s: %.400s", n.name, log[len(log)-1])
		}
		_ = n.SwitchOff(ctx) // the drill's namespace ends next
	}
}
