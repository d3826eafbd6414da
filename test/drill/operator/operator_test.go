package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/test/drill/judge"
)

// play is a site and a referee. Its program fails with the text for a command, and succeeds if it has none.
type play struct {
	prints map[string]string // by command, without --yes
	cure   string            // the entry of did that ends the trouble
	bare   bool              // only node1 is left, and it has nothing of the cluster
	moving bool              // every command changes something

	mu  sync.Mutex
	did []string
}

func (p *play) note(format string, args ...any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.did = append(p.did, fmt.Sprintf(format, args...))
}

func (p *play) Machines() []Machine {
	return []Machine{{Name: "node0", Address: "10.0.0.9", On: true, Gone: p.bare}, {Name: "node1", Address: "10.0.0.1", On: true, Troubled: true, Bare: p.bare}, {Name: "node2", Gone: true}}
}

func (p *play) Program(_ context.Context, node string, args []string, watch func(string)) (string, int) {
	line := strings.TrimSuffix(strings.Join(args, " "), " --yes")
	if strings.HasSuffix(line, "--dry-run") || line == "status" && p.Last().Well() {
		return "", 0
	}
	if line != "status" {
		p.note("%s$ %s", cmp.Or(node, "laptop"), line)
	}
	for printed := range strings.Lines(p.prints[line]) {
		watch(printed)
	}
	if text := p.prints[line]; strings.Contains(text, "hint:") || strings.Contains(text, "Fix:") || text == "error" {
		return text, 1
	}
	return p.prints[line], 0
}

func (p *play) Shell(_ context.Context, node, script string) (string, int) {
	p.note("%s# %s", node, script)
	return "", 0
}

func (p *play) Do(_ context.Context, deed Deed) (bool, error) {
	p.note("%s %s", deed.Action, deed.Nodes)
	return p.Last().Well(), nil
}

func (p *play) Settle(context.Context) {}

func (p *play) Watch(ctx context.Context, run func(context.Context) judge.Command) (judge.Command, error) {
	return run(ctx), nil
}

func (p *play) Last() (s judge.State) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !slices.Contains(p.did, p.cure) {
		s.Down = []string{"down"}
	}
	if p.moving {
		s.Marks = map[string]string{"commands": fmt.Sprint(len(p.did))}
	}
	return s
}

func (p *play) repair(t *testing.T, ssh bool) error {
	o := &Operator{Site: p, Referee: p, Console: true, SSH: ssh, Home: "node0", Archive: "/archive", Scratch: "/new"}
	return o.Repair(t.Context(), "node0", func() []string { return nil }, func(judge.Command) bool { return p.Last().Well() })
}

func TestFollowsAdvice(t *testing.T) {
	for _, c := range []struct {
		prints map[string]string
		want   []string
	}{
		{map[string]string{"status": "Fix: kubectl etcd compact --keep DURATION; then free it: kubectl etcd defrag"}, []string{"node0$ compact --keep 1s", "node0$ defrag"}},
		{map[string]string{"status": "Fix: start etcd on node1, or replace it: kubectl etcd member replace NAME"}, []string{string(Start) + " [node1]", "node0$ member replace node1"}},
		{map[string]string{"status": "Fix: log in to node2, and run there: kubectl etcd defrag --on-node; or (if you can: kubectl etcd defrag)"}, []string{"node0$ defrag"}},
		{map[string]string{"status": "Fix: log in to node1, and run there as root: kubectl etcd defrag --on-node"}, []string{"node1$ defrag --on-node"}},
		{map[string]string{"status": "Fix: on each node: kubeadm certs renew all; then: sh -c 'x'; then this: mv 'a; b' c"}, []string{
			"node0# kubeadm certs renew all", "node1# kubeadm certs renew all", "node0# mv 'a; b' c", "node1# mv 'a; b' c",
		}},
		{map[string]string{"status": "Fix: kubectl etcd backup -f FILE; then: kubectl etcd recover FILE"}, []string{"node0$ backup -f /new.db", "node0$ recover /new.db"}},
		{map[string]string{"status": "Fix: set ETCD_QUOTA_BACKEND_BYTES=9 in /etc/etcd.env"}, []string{string(SetFlag) + " []"}},
		{map[string]string{"status": "Fix: start etcd on node2: systemctl start k3s"}, []string{string(Start) + " [node2]"}},
		{map[string]string{
			"status": "Fix: kubectl etcd member replace node2",
			"member replace node2": "1. Stop it (on node2)\n     systemctl stop k3s\n2. Delete (here)\n     kubectl delete node node2\n" +
				"3. Let it join (on node2)\n     systemctl start k3s\nhint: follow the steps above\n",
		}, []string{"node0$ member replace node2", string(DeleteNode) + " [node2]", string(Join) + " [node2]"}},
		{map[string]string{"status": "Fix: free some space on the disk of node1"}, []string{string(FreeDisk) + " [node1]"}},
		{map[string]string{"status": "Fix: look at it: vmstat 1 5; if it is idle, wait a minute"}, []string{string(Wait) + " []"}},
		{map[string]string{
			"status":                              "Fix: kubectl etcd recover --ssh USER@NODE",
			"recover --ssh root@node0,root@node1": "error: no\nhint: do it anyway: kubectl etcd defrag\nhint: name a backup:\n  kubectl etcd recover --ssh a --from-file FILE",
		}, []string{"laptop$ recover --ssh root@node0,root@node1", "laptop$ recover --ssh a --archive /archive --latest"}},
		{map[string]string{
			"status":                             "Fix: kubectl etcd recover --on-node --from-this-node",
			"recover --on-node --from-this-node": "waiting for node1; run there, as root: kubectl etcd recover --on-node",
		}, []string{"node0$ recover --on-node --from-this-node", "node1$ recover --on-node"}},
		{map[string]string{
			"status":               "Fix: kubectl etcd member replace node1",
			"member replace node1": "1. Stop (node node1)\n   why\n     rm a\n\n2. Later, delete (node node1)\n     rm b\n\n3. Vote (here)\n     kubectl etcd member promote 1 --yes\n",
		}, []string{"node0$ member replace node1", "node1# rm a", "node0$ member promote 1"}},
		{map[string]string{
			"status":               "Fix: kubectl etcd member replace node2",
			"member replace node2": "1. Stop (node node2)\n     rm a\n\nor, for a new machine:\n     kubeadm token create --print-join-command\n",
		}, []string{"node0$ member replace node2", string(Join) + " [node2]"}},
		{map[string]string{
			"status":               "Fix: kubectl etcd member replace node2",
			"member replace node2": "start etcd with:\n  ETCD_NAME=node2\nthen give it a vote:\n  kubectl etcd member promote 2 --yes\n",
		}, []string{"node0$ member replace node2", string(StartEmpty) + " []", "node0$ member promote 2"}},
	} {
		p := &play{prints: c.prints, cure: c.want[len(c.want)-1]}
		if err := p.repair(t, true); err != nil || !slices.Equal(p.did, c.want) {
			t.Errorf("%q:\ndid  %q (%v)\nwant %q", c.prints, p.did, err, c.want)
		}
	}
}

func TestSavesFilesAndRebuilds(t *testing.T) {
	const rebuild = "recover --rebuild --ssh root@node1 --archive /archive --latest"
	p := &play{bare: true, cure: string(Join) + " [node1]", prints: map[string]string{
		"backup": "make a tar file of its keys: sudo tar -czf keys.tgz -C / etc\n",
		"status": "Fix: on a control plane node: kubectl etcd defrag --on-node; if all are gone: kubectl etcd recover --rebuild --ssh USER@NODE --identity FILE --latest",
		rebuild:  "hint: kubectl etcd " + rebuild + " --node-files FILE",

		rebuild + " --node-files /files": "join more:\n  kubeadm token create --print-join-command\n",
	}}
	o := &Operator{Site: p, Referee: p, Console: true, SSH: true, Home: "node0", Archive: "/archive"}
	err := errors.Join(
		o.SaveFiles(t.Context(), "node0", "/files", "backup"),
		o.Repair(t.Context(), "node0", func() []string { return nil }, func(judge.Command) bool { return p.Last().Well() }),
	)
	want := []string{"laptop$ backup", "node0# tar -czf /files -C / etc", "laptop$ " + rebuild, "laptop$ " + rebuild + " --node-files /files", p.cure}
	if err != nil || !slices.Equal(p.did, want) {
		t.Errorf("did  %q (%v)\nwant %q", p.did, err, want)
	}
	if breach, ok := errors.AsType[*judge.Breach](o.SaveFiles(t.Context(), "node0", "/files", "defrag")); !ok || breach.Rule != judge.LeadsOut {
		t.Errorf("without a tar command: %v, want rule 2", breach)
	}
}

func TestAdviceThatLeadsNowhere(t *testing.T) {
	for _, c := range []struct {
		*play
		want string
	}{
		{&play{prints: map[string]string{"status": "error"}}, "gives no advice"},
		{&play{prints: map[string]string{"status": "Fix: give etcd a faster disk"}}, "can't be carried out"},
		{&play{prints: map[string]string{"status": "Fix: kubectl etcd recover --ssh root@node0"}}, "can't be carried out"},
		{&play{prints: map[string]string{"status": "Fix: kubectl etcd restore --identity KEY"}}, "can't be carried out"},
		{&play{prints: map[string]string{"status": "Fix: log in to a control plane node, and run there: kubectl etcd status"}}, "comes twice"},
		{&play{prints: map[string]string{"status": "Fix: kubectl etcd defrag", "defrag": "hint: run this again: kubectl etcd defrag --yes"}}, "comes twice"},
		{&play{prints: map[string]string{"status": "Fix: start etcd on node1"}}, "changes nothing"},
		{&play{prints: map[string]string{"status": "Fix: kubectl etcd defrag"}, moving: true}, "after 4 commands"},
	} {
		err := c.repair(t, false)
		if breach, ok := errors.AsType[*judge.Breach](err); !ok || breach.Rule != judge.LeadsOut || !strings.Contains(breach.Cause, c.want) {
			t.Errorf("%q: %v, want rule 2 with %q", c.prints, err, c.want)
		}
	}
}

func TestAWayThatDependsOnALookIsNotOnOffer(t *testing.T) {
	const recovery = "recover: kubectl etcd recover --ssh root@10.0.0.1\n"
	for fix, want := range map[string]int{
		"Fix: " + recovery: 1,
		"Fix: start it; if it has no data, " + recovery:                                  1,
		"Fix: look on node1: kubectl etcd status --on-node\nOr: " + recovery:             1,
		"Fix: look on node1: kubectl etcd status --on-node; if it has none, " + recovery: 0,
	} {
		o := Operator{Site: &play{}, Console: true, SSH: true, Home: "node0"}
		if got := o.Offers(judge.Command{Output: fix}, "node0"); len(got) != want {
			t.Errorf("got %v for\n%s", got, fix)
		}
	}
}
