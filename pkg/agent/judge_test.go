package agent_test

import (
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
)

func TestJudge(t *testing.T) {
	writer := func(change func(*agent.Report)) agent.Agent {
		r := &agent.Report{
			Node: "a", Writes: true, Ready: true, Flush: 10 * time.Second, Every: 30 * time.Minute,
			Stored: &agent.Stored{Revision: 7, Age: 6 * time.Second}, Base: &agent.Base{Age: time.Minute},
		}
		change(r)
		return agent.Agent{Node: "a", Report: r}
	}
	good := writer(func(*agent.Report) {})
	since := func(node string, since time.Duration) agent.Agent {
		return agent.Agent{Node: node, Report: writer(func(r *agent.Report) { r.Since = since }).Report}
	}
	standby := func(writer, problem string) agent.Agent {
		return agent.Agent{Node: "b", Report: &agent.Report{Node: "b", Writer: writer, Ready: problem == "", Problem: problem}}
	}
	proofs := func(p agent.Proofs) agent.Agent { return writer(func(r *agent.Report) { r.Proofs = p }) }
	failed := &agent.Proof{Age: time.Hour, Reason: "a wrong byte"}
	for name, test := range map[string]struct {
		agents []agent.Agent
		want   agent.State
		says   string
	}{
		"no agent":                       {nil, agent.None, ""},
		"all is well":                    {[]agent.Agent{good, standby("a", "")}, agent.Good, ""},
		"the store is away":              {[]agent.Agent{writer(func(r *agent.Report) { r.Stored.Age, r.Problem = 31*time.Second, "503" })}, agent.Late, "503"},
		"a long flush is not late":       {[]agent.Agent{writer(func(r *agent.Report) { r.Stored.Age, r.Flush = time.Minute, time.Minute })}, agent.Good, ""},
		"no base yet":                    {[]agent.Agent{writer(func(r *agent.Report) { r.Stored = nil })}, agent.Late, "first full backup"},
		"two write, and one keeps up":    {[]agent.Agent{writer(func(r *agent.Report) { r.Stored.Age = time.Hour }), good}, agent.Good, ""},
		"two write for a long time":      {[]agent.Agent{since("a", time.Hour), since("b", time.Minute)}, agent.Degraded, "two agents write, on a and b"},
		"one takes over":                 {[]agent.Agent{since("a", time.Hour), since("b", 5*time.Second)}, agent.Good, ""},
		"a copy writes too":              {[]agent.Agent{writer(func(r *agent.Report) { r.OtherWriter = "a copy" })}, agent.Degraded, "a copy"},
		"bases fail":                     {[]agent.Agent{writer(func(r *agent.Report) { r.Base.Age, r.Problem = 2*time.Hour, "no space" })}, agent.Degraded, "2h0m0s old: no space"},
		"a gap":                          {[]agent.Agent{writer(func(r *agent.Report) { r.GapAge = new(time.Hour) })}, agent.Degraded, "has a gap"},
		"a gap last week":                {[]agent.Agent{writer(func(r *agent.Report) { r.GapAge = new(170 * time.Hour) })}, agent.Good, ""},
		"pruning fails":                  {[]agent.Agent{writer(func(r *agent.Report) { r.NotPruned = "403" })}, agent.Degraded, "not deleted: 403"},
		"it is taking over":              {[]agent.Agent{writer(func(r *agent.Report) { r.Stored, r.TakingOver = nil, true })}, agent.Unknown, "taking over"},
		"members disagree":               {[]agent.Agent{writer(func(r *agent.Report) { r.Disagree = true })}, agent.Degraded, "different data"},
		"one member differs":             {[]agent.Agent{proofs(agent.Proofs{Passed: &agent.Proof{Differ: []string{"c"}}})}, agent.Degraded, "the data of c differs"},
		"the proof has failed":           {[]agent.Agent{proofs(agent.Proofs{Failed: failed, Passed: &agent.Proof{Age: 2 * time.Hour}})}, agent.Damaged, "a wrong byte"},
		"and was skipped after that":     {[]agent.Agent{proofs(agent.Proofs{Failed: failed, Skipped: &agent.Proof{}})}, agent.Damaged, "a wrong byte"},
		"and has passed after that":      {[]agent.Agent{proofs(agent.Proofs{Failed: failed, Passed: &agent.Proof{}})}, agent.Degraded, "an earlier one was damaged"},
		"it failed last week":            {[]agent.Agent{proofs(agent.Proofs{Failed: &agent.Proof{Age: 170 * time.Hour}, Passed: &agent.Proof{}})}, agent.Good, ""},
		"the proof was skipped":          {[]agent.Agent{proofs(agent.Proofs{Skipped: &agent.Proof{Reason: "no room"}})}, agent.Degraded, "no room"},
		"a standby is down":              {[]agent.Agent{good, {Node: "b", Down: "it has ended"}}, agent.Degraded, "on b can't take over: it has ended"},
		"a standby can't use the store":  {[]agent.Agent{good, standby("", "403")}, agent.Degraded, "403"},
		"none can write":                 {[]agent.Agent{standby("", "403"), {Node: "c", Down: "its node is not ready"}}, agent.Stopped, "403"},
		"only a standby answers":         {[]agent.Agent{standby("a", ""), {Node: "a", Down: "its node is not ready"}}, agent.Unknown, "on a, could not be asked"},
		"none can be asked":              {[]agent.Agent{{Node: "a", Silent: "forbidden"}}, agent.Unknown, "forbidden"},
		"a single agent on a dead node":  {[]agent.Agent{{Node: "a", Single: true, Down: "its node is not ready"}}, agent.Stopped, "not ready"},
		"a single agent beside new ones": {[]agent.Agent{good, {Node: "b", Single: true, Silent: "of an older kind"}}, agent.Degraded, "older kind"},
	} {
		got := agent.Judge(test.agents)
		if reasons := strings.Join(got[0].Reasons, "; "); len(got) != 1 || got[0].State != test.want || !strings.Contains(reasons, test.says) || test.says == "" && reasons != "" {
			t.Errorf("%s: %s (%s), want %s (%s)", name, got[0].State, reasons, test.want, test.says)
		}
	}
}

// One good backup doesn't hide another that has stopped.
func TestJudgeEachBackup(t *testing.T) {
	got := agent.Judge([]agent.Agent{
		{Name: "near", Report: &agent.Report{Writes: true, Stored: &agent.Stored{}}}, {Name: "far", Down: "it has ended"},
	})
	if len(got) != 2 || got[0].State != agent.Good || got[1].State != agent.Stopped {
		t.Errorf("%+v", got)
	}
}
