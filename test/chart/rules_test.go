//go:build tools && unix

package chart

import (
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/kubectl-etcd/kubectl-etcd/test/prometheus"
)

const (
	late       = "EtcdBackupLate"
	absent     = "EtcdBackupAgentsAbsent"
	baseLate   = "EtcdFullBackupLate"
	failed     = "EtcdBackupProofFailed"
	notProven  = "EtcdBackupNotProven"
	gap        = "EtcdBackupGap"
	notPruned  = "EtcdBackupNotPruned"
	notReady   = "EtcdBackupAgentNotReady"
	noFiles    = "EtcdNodeFilesNotStored"
	unreliable = "EtcdBackupNotReliable"
	disagree   = "EtcdMembersDisagree"
	s, m, h    = time.Second, time.Minute, time.Hour
	scrapeEach = 30 * s // the default of podMonitor.interval
	// event is when something happens in a story.
	event = 20 * m
)

// page has an agent's metrics, without the prefix of their names. It is nil if the agent doesn't answer.
type page map[string]float64

// with returns the page with a metric set.
func (p page) with(name string, value float64) page {
	p[name] = value
	return p
}

func (p page) aged(name string, age time.Duration) page { return p.with(name, age.Seconds()) }

func (p page) without(names ...string) page {
	maps.DeleteFunc(p, func(name string, _ float64) bool { return slices.Contains(names, name) })
	return p
}

// standby returns the page of a healthy agent that has never written. A proof passes every 24 hours.
func standby(at time.Duration) page {
	return page{
		"agent_writing": 0, "agent_ready": 1, "flush_interval_seconds": 10, "base_interval_seconds": 1800, "proof_enabled": 1, "proof_failing": 0,
		"pruning_failing": 0, "node_files_failing": 0,
	}.aged("proof_age_seconds", at%(24*h))
}

func writer(at time.Duration) page {
	p := standby(at).with("agent_writing", 1).aged("backup_age_seconds", 12*s).aged("base_age_seconds", at%(30*m))
	p["backup_ok"] = 1
	maps.Copy(p, page{"members_disagree": 0, "segments_waiting": 0, "errors_total": 0, "segment_bytes_total": at.Seconds(), "last_base_bytes": 1e6})
	return p
}

// healthy returns the pages of three agents, of which the first writes.
func healthy(node int, at time.Duration) page {
	if node == 0 {
		return writer(at)
	}
	return standby(at)
}

// span is a time in which an alert fires: it starts between notBefore and from, and lasts at least until to. It is over
// at over, unless that is 0.
type span struct{ notBefore, from, to, over time.Duration }

// story is what three agents export over time, and which alerts fire. All others must never fire.
type story struct {
	name   string
	args   []string // for helm
	length time.Duration
	page   func(node int, at time.Duration) page
	// vanish means that an agent that doesn't answer is no target either.
	vanish bool
	fires  map[string]span
}

// after returns pages that are healthy until the event.
func after(then func(node int, at, since time.Duration) page) func(int, time.Duration) page {
	return func(node int, at time.Duration) page {
		if at < event {
			return healthy(node, at)
		}
		return then(node, at, at-event)
	}
}

func silentStories() []story {
	return []story{
		{name: "normal operation", length: 30 * h, page: healthy},
		{name: "a fresh start", length: 3 * h, page: func(node int, at time.Duration) page {
			switch {
			case at < 1*m:
				return nil
			case at < 2*m:
				return standby(at).with("agent_ready", 0).without("proof_age_seconds")
			case at < 50*m:
				return healthy(node, at).without("proof_age_seconds")
			}
			return healthy(node, at)
		}},
		{name: "the writer's node restarts", length: h, page: after(func(node int, at, since time.Duration) page {
			if node == 0 && since < 10*m {
				return nil
			}
			if node == 1 && since >= m { // 30 s, and the next scrape
				return writer(at)
			}
			return standby(at)
		})},
		{name: "a former writer's ages grow", length: 3 * h, page: after(func(node int, at, since time.Duration) page {
			if node == 0 {
				return standby(at).aged("backup_age_seconds", since).aged("base_age_seconds", at)
			}
			return healthy(node-1, at)
		})},
		{name: "a rolling update moves the writer three times", length: h, vanish: true, page: after(func(node int, at, since time.Duration) page {
			switch turn := int(since / m); {
			case turn == node:
				return nil
			case node == (min(turn, 2)+1)%3 && (turn > 2 || since%m >= 30*s):
				return writer(at)
			}
			return standby(at)
		})},
		{name: "the only agent is updated", length: h, vanish: true, page: func(node int, at time.Duration) page {
			if node > 0 || at >= event && at < event+90*s {
				return nil
			}
			if at > event && at < event+20*m {
				return writer(at).without("proof_age_seconds")
			}
			return writer(at)
		}},
		{name: "a long flush", length: h, page: func(node int, at time.Duration) page {
			p := healthy(node, at).aged("flush_interval_seconds", 10*m)
			if node == 0 {
				p.aged("backup_age_seconds", at%(10*m)+5*s)
			}
			return p
		}},
		{name: "the proof is turned off", args: []string{"--set=proveEvery=0"}, length: 4 * h, page: func(node int, at time.Duration) page {
			return healthy(node, at).with("proof_enabled", 0).without("proof_age_seconds")
		}},
		{name: "pruning fails once", length: 4 * h, page: after(func(node int, at, since time.Duration) page {
			if node == 0 && since < 30*m {
				return writer(at).with("pruning_failing", 1)
			}
			return healthy(node, at)
		})},
		{name: "a weekly proof", args: []string{"--set=proveEvery=168h"}, length: 4 * h, page: func(node int, at time.Duration) page {
			return healthy(node, at).aged("proof_age_seconds", 160*h+at)
		}},
	}
}

func loudStories() []story {
	gone := after(func(int, time.Duration, time.Duration) page { return nil })
	soon := span{notBefore: event + 2*m, from: event + 3*m + 30*s, to: h}
	long := span{notBefore: event + 14*m, from: event + 16*m, to: h}
	return []story{
		{name: "the store is gone for 20 minutes", length: h, page: after(func(node int, at, since time.Duration) page {
			p := healthy(node, at)
			if since >= 20*m {
				return p
			}
			if node == 0 {
				p.aged("backup_age_seconds", since)
			}
			return p.with("agent_ready", 0)
		}), fires: map[string]span{
			late:     {soon.notBefore, soon.from, event + 19*m, event + 21*m},
			notReady: {long.notBefore, long.from, event + 19*m, event + 21*m},
		}},
		{name: "nothing was ever stored", length: 10 * m, page: func(_ int, at time.Duration) page { return standby(at) },
			fires: map[string]span{late: {notBefore: m, from: 3 * m, to: 10 * m}}},
		{name: "the agents keep restarting", length: h, vanish: true, page: after(func(_ int, at, since time.Duration) page {
			if since%(90*s) != 0 {
				return nil
			}
			return standby(at)
		}), fires: map[string]span{late: {notBefore: event + m, from: soon.from, to: h}}},
		{name: "no agent answers", length: h, page: gone, fires: map[string]span{absent: soon, notReady: long}},
		{name: "the targets vanish", length: h, vanish: true, page: gone, fires: map[string]span{absent: soon}},
		{name: "a standby doesn't answer", length: h, page: after(func(node int, at, _ time.Duration) page {
			if node == 2 {
				return nil
			}
			return healthy(node, at)
		}), fires: map[string]span{notReady: long}},
		{name: "full backups fail", length: 2 * h, page: func(node int, at time.Duration) page {
			if node == 0 {
				return writer(at).aged("base_age_seconds", at)
			}
			return standby(at)
		}, fires: map[string]span{baseLate: {notBefore: h, from: 75 * m, to: 2 * h}}},
		{name: "a proof fails, and the next passes before the scrape", length: 7 * h, page: after(func(node int, at, since time.Duration) page {
			return healthy(node, at).aged("proof_failure_age_seconds", since).aged("proof_age_seconds", since)
		}), fires: map[string]span{failed: {event - m, event + m, 6 * h, 7 * h}}},
		{name: "a proof fails, and the agents forget it", length: 7 * h, page: after(func(node int, at, since time.Duration) page {
			if since < m {
				return healthy(node, at).with("proof_failing", 1).aged("proof_failure_age_seconds", since)
			}
			return healthy(node, at)
		}), fires: map[string]span{failed: {event - m, event + m, 6 * h, 7 * h}}},
		{name: "proofs are skipped", length: 4 * h, page: func(node int, at time.Duration) page {
			return healthy(node, at).aged("proof_age_seconds", 23*h+at)
		}, fires: map[string]span{notProven: {notBefore: 2 * h, from: 3*h + m, to: 4 * h}}},
		{name: "no proof ever passes", length: 3 * h, page: func(node int, at time.Duration) page {
			return healthy(node, at).without("proof_age_seconds")
		}, fires: map[string]span{notProven: {notBefore: h, from: 2*h + m, to: 3 * h}}},
		{name: "a new timeline begins after a gap", length: 7 * h, page: after(func(node int, at, since time.Duration) page {
			if node == 0 {
				return writer(at).aged("gap_age_seconds", since)
			}
			return standby(at)
		}), fires: map[string]span{gap: {event - m, event + m, 6 * h, 7 * h}}},
		{name: "pruning keeps failing", length: 3 * h, page: after(func(node int, at, _ time.Duration) page {
			return healthy(node, at).with("pruning_failing", float64(1-min(node, 1)))
		}), fires: map[string]span{notPruned: {notBefore: 2 * h, from: event + 2*h + m, to: 3 * h}}},
		{name: "a standby can't read a key", length: 2 * h, page: after(func(node int, at, _ time.Duration) page {
			return healthy(node, at).with("node_files_failing", float64(node/2))
		}), fires: map[string]span{noFiles: {notBefore: event + 29*m, from: event + 31*m, to: 2 * h}}},
		{name: "backups are lost, and the loss is accepted after an hour", length: 2 * h, page: after(func(node int, at, since time.Duration) page {
			if node == 0 && since < h {
				return writer(at).with("backup_ok", 0)
			}
			return healthy(node, at)
		}), fires: map[string]span{unreliable: {long.notBefore, long.from, event + 59*m, event + h + m}}},
		{name: "members disagree, and another agent takes over", length: 7 * h, page: after(func(node int, at, since time.Duration) page {
			if node == 0 && since < m {
				return writer(at).with("members_disagree", 1)
			}
			return healthy((node+2)%3, at)
		}), fires: map[string]span{disagree: {event - m, event + m, 6 * h, 7 * h}}},
	}
}

// The file for promtool test rules.
type (
	ruleTests struct {
		RuleFiles []string   `json:"rule_files"`
		Interval  string     `json:"evaluation_interval"`
		Tests     []ruleTest `json:"tests"`
	}
	ruleTest struct {
		Interval string     `json:"interval"`
		Series   []series   `json:"input_series"`
		Checks   []exprTest `json:"promql_expr_test"`
	}
	series struct {
		Series string `json:"series"`
		Values string `json:"values"`
	}
	exprTest struct {
		Expr    string   `json:"expr"`
		At      string   `json:"eval_time"`
		Samples []sample `json:"exp_samples"`
	}
	sample struct {
		Labels string  `json:"labels"`
		Value  float64 `json:"value"`
	}
)

// scrape returns the series that Prometheus has after the story, for an archive.
func (st story) scrape(archive string) (list []series) {
	for node := range 3 {
		var pages []page
		names := map[string]bool{}
		for at := time.Duration(0); at <= st.length; at += scrapeEach {
			p := page{}
			for name, value := range st.page(node, at) {
				p["kubectl_etcd_"+name] = value
			}
			if len(p) > 0 || !st.vanish {
				p["up"] = float64(min(len(p), 1))
			}
			for name := range p {
				names[name] = true
			}
			pages = append(pages, p)
		}
		for name := range names {
			values := slices.Repeat([]string{"stale"}, len(pages))
			for i, p := range pages {
				if value, ok := p[name]; ok {
					values[i] = strconv.FormatFloat(value, 'f', -1, 64)
				}
			}
			list = append(list, series{fmt.Sprintf(`%s{archive=%q, node="node%d", instance="10.0.0.%[3]d:9979"}`, name, archive, node), strings.Join(values, " ")})
		}
	}
	return list
}

// checks returns queries of ALERTS that pass if exactly the story's alerts fire.
func (st story) checks(alerts []string) (list []exprTest) {
	check := func(at time.Duration, expr string, want ...sample) {
		list = append(list, exprTest{expr, at.String(), want})
	}
	for _, name := range alerts {
		firing := fmt.Sprintf(`ALERTS{alertname=%q, alertstate="firing"}`, name)
		sp, fires := st.fires[name]
		if !fires {
			check(st.length, fmt.Sprintf("count_over_time(%s[1w])", firing))
			continue
		}
		check(sp.notBefore, fmt.Sprintf("count_over_time(%s[1w])", firing))
		// It fires at every evaluation in between. Only Prometheus 2 counts the one at the start of a range.
		evaluations := (sp.to - sp.from) / scrapeEach
		check(sp.to, fmt.Sprintf("max by (archive) (count_over_time(%s[%.0fs])) >= bool %d", firing, (sp.to-sp.from).Seconds()+1, evaluations+1),
			sample{fmt.Sprintf("{archive=%q}", Archive), 1})
		if sp.over != 0 {
			check(sp.over, firing)
		}
	}
	return list
}

type rule struct {
	Alert, Expr         string
	Labels, Annotations map[string]string
}

func parseRules(t *testing.T, file []byte) []rule {
	t.Helper()
	var parsed struct{ Groups []struct{ Rules []rule } }
	if err := yaml.Unmarshal(file, &parsed); err != nil || len(parsed.Groups) != 1 {
		t.Fatalf("want one group of rules: %v: %s", err, file)
	}
	return parsed.Groups[0].Rules
}

// Each story also has another archive in the same Prometheus. It is broken if this one is healthy, and healthy if this
// one is broken.
func TestToolAlerts(t *testing.T) {
	t.Parallel()
	broken := func(_ int, at time.Duration) page {
		return writer(at).with("agent_ready", 0).with("proof_failing", 1).with("members_disagree", 1).with("pruning_failing", 1).with("node_files_failing", 1).aged("gap_age_seconds", 0).
			aged("backup_age_seconds", 99*h).aged("base_age_seconds", 99*h).aged("proof_age_seconds", 999*h).aged("proof_failure_age_seconds", 0).
			with("backup_ok", 0)
	}
	defaults := Rules(t)
	var alerts []string
	for _, r := range parseRules(t, defaults) {
		alerts = append(alerts, r.Alert)
		if !slices.ContainsFunc(loudStories(), func(st story) bool { return st.fires[r.Alert] != span{} }) {
			t.Errorf("%s fires in no story", r.Alert)
		}
	}
	if want := []string{late, absent, baseLate, failed, notProven, gap, notPruned, notReady, noFiles, unreliable, disagree}; !slices.Equal(alerts, want) {
		t.Fatalf("the alerts are %v, want %v", alerts, want)
	}
	for _, st := range slices.Concat(silentStories(), loudStories()) {
		t.Run(st.name, func(t *testing.T) {
			t.Parallel()
			rules, other := defaults, story{length: st.length, page: healthy}
			if st.args != nil {
				rules = Rules(t, st.args...)
			}
			if st.fires == nil {
				other.page = broken
			}
			file, err := yaml.Marshal(ruleTests{[]string{write(t, string(rules))}, scrapeEach.String(), []ruleTest{
				{scrapeEach.String(), slices.Concat(st.scrape(Archive), other.scrape("other/main")), st.checks(alerts)},
			}})
			if err != nil {
				t.Fatal(err)
			}
			if out, err := exec.CommandContext(t.Context(), prometheus.Promtool(t), "test", "rules", write(t, string(file))).CombinedOutput(); err != nil {
				t.Errorf("promtool: %v\n%s", err, out)
			}
		})
	}
}

func TestToolAlertLabels(t *testing.T) {
	t.Parallel()
	for _, r := range parseRules(t, Rules(t, "--set-string=prometheusRule.alertLabels.team=007")) {
		if r.Labels["team"] != "007" || !slices.Contains([]string{"critical", "warning"}, r.Labels["severity"]) {
			t.Errorf("%s has the labels %v", r.Alert, r.Labels)
		}
	}
}
