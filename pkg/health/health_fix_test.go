package health

import (
	"regexp"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

func TestFixIsNotHealthAgain(t *testing.T) {
	again := command.Textf("find the cause: %s", command.New(command.Cluster, "health"))
	finds := func(id string, level Level, fix command.Text) Check {
		return Check{ID: id, judge: func(_ *Facts, _ Limits, o *outcome) { o.say(level, "found"); o.remedy = fix }}
	}
	for want, checks := range map[string][]Check{
		"etcd's log": {finds("a", Info, command.Textf("this can wait"))},
		"do this":    {finds("a", Critical, again), finds("b", Warning, command.Textf("do this"))},
	} {
		facts := healthy(3)
		facts.Observation.Disagree = true
		if report := Judge(facts, checks, DefaultLimits()); !strings.Contains(report.Fix.String(), want) {
			t.Errorf("%q, want %q", report.Fix, want)
		}
	}
}

// In every state of the tables, on every distribution, a check gives one step, and none that a finding blocks.
func TestNoRemedyIsBlocked(t *testing.T) {
	needs.Time(t, "it judges many situations")
	t.Parallel()
	forbidden := regexp.MustCompile(`etcd (member (add|remove|replace)|compact|defrag|tune --apply)|; or\b|\brm .*(\.key|\.pem|/pki|/tls)`)
	blocking := &Observation{Overview: healthy(3).Observation.Overview, Empty: Known(true)}
	blocking.Flags = map[string]Fact[map[string]string]{"": Known(map[string]string{"force-new-cluster": "true"})}
	for _, c := range allCases() {
		if !c.level.AtLeast(Info) {
			continue
		}
		facts, check := healthy(3), checkOf(t, c.id)
		c.change(facts)
		for _, id := range append([]distro.ID{distro.Kubeadm, distro.Unknown}, systems...) {
			facts.System.ID, blocking.System.ID, blocking.Kubeadm, blocking.Kubernetes = id, id, id == distro.Kubeadm, facts.throughKubernetes()
			observeAccess(facts)
			if facts.inapplicable(check) != "" {
				continue
			}
			remedy := evaluateWith(blocking, check.run(facts, DefaultLimits()).rule(true)).of(RuleID(c.id)).Fix
			if forbidden.MatchString(remedy.String()) {
				t.Errorf("%s, %s, %s: %s", id, c.id, c.name, remedy)
			}
		}
	}
}

func TestTheRulesOfStatusCountForAWholeRun(t *testing.T) {
	facts := healthy(3)
	facts.Observation.Empty = Known(true)
	for want, checks := range map[Level][]Check{Critical: Checks(), OK: Checks()[:1]} {
		if report := Judge(facts, checks, DefaultLimits()); report.Level != want || report.State != etcd.AtRisk {
			t.Errorf("%d checks: %s, %s", len(checks), report.Level, report.State)
		}
	}
}
