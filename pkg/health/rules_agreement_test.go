package health

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// complication is a second thing that is wrong, with what it blocks while etcd works and is not full.
type complication struct {
	change func(*facts)
	blocks Operation
}

func complications() map[string]complication {
	return map[string]complication{
		"nothing":     {func(*facts) {}, 0},
		"empty":       {func(f *facts) { f.Empty.Value = true }, ChangeMembers | Compact},
		"maybe empty": {func(f *facts) { f.Empty.Reason = TooLate }, ChangeMembers},
		"forced":      {func(f *facts) { f.Flags = of("node1", map[string]string{"force-new-cluster": "true"}) }, Restart | Defragment},
		"outvoted":    {func(f *facts) { f.Members[1].Agreement = etcd.Outvoted }, ChangeMembers | Defragment | Compact},
		"outsider":    {func(f *facts) { f.ControlPlane.Value = append(f.ControlPlane.Value, ControlNode{Name: "b"}) }, 0},
		"split": {func(f *facts) {
			f.Disagree, f.Members[1].Status = true, &etcd.Status{ClusterID: 8, MemberID: 2, Leader: 2}
		}, Compact},
	}
}

// eachObservation tries each trouble on this node, another and most, with each complication, distribution and access.
func eachObservation(t *testing.T, try func(name string, f facts)) {
	worlds := []world{{nodes: make([]node, 3)}, {nodes: make([]node, 3), alarms: []etcd.Alarm{{MemberID: 1, Type: "NOSPACE"}}},
		{nodes: []node{{}, {}, {damaged: true}}, alarms: []etcd.Alarm{{MemberID: 3, Type: "CORRUPT"}}}}
	for _, one := range troubles() {
		worlds = append(worlds, world{nodes: []node{one.node, {}, {}}}, world{nodes: []node{{}, {}, one.node}}, world{nodes: []node{{}, one.node, one.node}})
	}
	systems := []distro.ID{distro.Unknown, distro.Kubeadm, distro.K3s, distro.RKE2, distro.Kubespray, distro.External, distro.Talos, distro.K0s}
	for _, w := range worlds {
		for name, second := range complications() {
			seen := w.observe(t)
			second.change(seen)
			for _, id := range systems {
				for _, access := range []advice.Access{advice.OnNode, advice.Kubeconfig, advice.Endpoints} {
					try(fmt.Sprintf("%+v and %s, on %q with access %d", w, name, id, access), seen.at(id, access))
					if t.Failed() {
						return
					}
				}
			}
		}
	}
}

// at returns what is left of a node's facts with another access.
func (f *facts) at(id distro.ID, access advice.Access) facts {
	o := *f.Observation
	o.Node.Distro, o.System.ID, o.Kubeadm, o.Kubernetes = string(id), id, id == distro.Kubeadm, access == advice.Kubeconfig
	if access != advice.OnNode || id == distro.Talos {
		o.Node, o.Own, o.Ports = nil, "", nil
	}
	if access == advice.Endpoints {
		o.Pods, o.Kubeadm = nil, false
	}
	if !o.Kubeadm {
		o.ControlPlane.Value = nil
	}
	o.Tally = etcd.TallyOf(o.Members)
	return factsOf(&o)
}

// guarded has the commands of each operation, as the user reads them.
var guarded = map[string]Operation{
	"member add": ChangeMembers, "member remove": ChangeMembers, "member replace": ChangeMembers, "alarm disarm --overrule corrupt": DisarmCorrupt,
	"member promote": Promote, "tune --apply": Restart, "defrag": Defragment, "defrag --compact": Compact, "compact": Compact,
}

func TestEveryFixIsOneStepThatNothingBlocks(t *testing.T) {
	needs.Time(t, "it judges many situations")
	t.Parallel()
	var checks []rule
	for line := range guarded {
		remedy := command.Textf("%s", command.New(command.Cluster, strings.Fields(line)...))
		checks = append(checks, Result{ID: line, Level: Warning, Remedy: remedy}.rule(false))
	}
	eachObservation(t, func(name string, f facts) {
		all := evaluateWith(f.Observation, checks...)
		for _, found := range all {
			text := fmt.Sprint(found.ways())
			has := func(words string) bool { return strings.Contains(text, words) }
			for _, other := range all.Blocking(^0) {
				rest := text
				for _, odd := range other.odd { // it may go
					rest = strings.NewReplacer("member replace "+odd.Name, "", "member remove "+odd.Name, "").Replace(rest)
				}
				for line, op := range guarded {
					if other.blocks&op != 0 && other.Rule() != found.Rule() && strings.Contains(rest, "kubectl etcd "+line) {
						t.Errorf("%s: %s blocks %s", name, other.Rule(), text)
					}
				}
			}
			if found.blocks&^found.rule.blocks != 0 {
				t.Errorf("%s: --overrule doesn't accept %s", name, found.Rule())
			}
			foreign := f.System.Known() && (has("kubeadm") || has("/etc/kubernetes"))
			if foreign || has("; or") || has("%!") || has(" rm ") || found.Level != etcd.LevelOK && found.Fix.IsZero() {
				t.Errorf("%s: %s: %s", name, found.Text, text)
			}
		}
	})
}

func TestHealthHasTheVerdictOfStatusInAnyOrder(t *testing.T) {
	needs.Time(t, "it judges many situations")
	t.Parallel()
	eachObservation(t, func(name string, f facts) {
		status := f.judge()
		rules := append(allRules(), Result{ID: string(quorumMargin), Level: status.Level, Summary: "a symptom", Remedy: command.Textf("treat it")}.rule(false))
		slices.Reverse(rules)
		all := evaluate(f, rules)
		health, fix := all.Verdict(f.Tally), allWays(status)
		if health.Summary != status.Summary || health.State != status.State || allWays(health) != fix && !strings.Contains(fix, "etcd health") {
			t.Errorf("%s:\n%s\nwant\n%s", name, words(health), words(status))
		}
		if got := all.of(quorumMargin).Fix; (status.State == etcd.Down || status.State == etcd.Degraded) && got.String() != health.Fix.String() {
			t.Errorf("%s: the check says %q, and the verdict %q", name, got, health.Fix)
		}
		if fitting := f.causes(states()); len(fitting) > 1 {
			t.Errorf("%s: several states fit: %+v", name, fitting)
		}
	})
}

func TestNothingBlocksTheRepairOfAFullEtcd(t *testing.T) {
	for name, second := range complications() {
		for _, op := range []Operation{ChangeMembers, Restart, Defragment, Compact} {
			f := kubeadm(3)
			second.change(f)
			want := second.blocks&op != 0
			if got := len(Evaluate(f.Observation).Blocking(op)) > 0; got != want {
				t.Errorf("%s blocks %d: %t", name, op, got)
			}
			f.fill(maintain.Contents{HasHistory: true})
			all, repairs := Evaluate(f.Observation), op == Defragment || op == Compact
			if len(all.Blocking(op)) > 0 != (want && !repairs) || want && repairs && len(all.Warning(op)) == 0 {
				t.Errorf("%s, %d in a full etcd: %+v", name, op, all)
			}
		}
	}
}
