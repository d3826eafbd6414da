package health

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// noon is the time of the tests' facts.
var noon = time.Date(2026, 7, 1, 12, 0, 0, 0, time.UTC)

// checkCase is a state of a cluster, and the result that a check should have.
type checkCase struct {
	id, name string
	change   func(*Facts) // changes the facts of a healthy three-member cluster in Kubernetes
	limits   []string     // values of --set
	level    Level
	says     string // a part of the summary, the evidence, or what is not measured
	fix      string // a part of the remedy
}

func allCases() []checkCase {
	all := slices.Concat(shapeCases(), raftCases(), spaceCases(), latencyCases(), integrityCases(), wiringCases(), readableCases())
	for i, c := range all {
		all[i].change = both(c.change, observeAccess)
	}
	return all
}

// TestChecks runs the checks on every state in the tables.
func TestChecks(t *testing.T) {
	t.Parallel()
	for _, c := range allCases() {
		t.Run(c.id+"/"+c.name, func(t *testing.T) {
			facts := healthy(3)
			c.change(facts)
			limits := DefaultLimits()
			for _, setting := range c.limits {
				var err error
				if limits, err = limits.With(setting); err != nil {
					t.Fatal(err)
				}
			}
			result := checkOf(t, c.id).run(facts, limits)
			if result.Level != c.level {
				t.Errorf("level %q, want %q: %s %q %q", result.Level, c.level, result.Summary, result.Evidence, result.Unmeasured)
			}
			text := strings.Join(slices.Concat([]string{result.Summary}, result.Evidence, result.Unmeasured), "\n")
			if !strings.Contains(text, c.says) {
				t.Errorf("it does not say %q, but\n%s", c.says, text)
			}
			if !strings.Contains(result.Remedy.String(), c.fix) {
				t.Errorf("the remedy is %q, want %q in it", result.Remedy, c.fix)
			}
			if c.level.AtLeast(Warning) && result.Remedy.IsZero() {
				t.Error("a finding without a remedy")
			}
		})
	}
}

// Every check needs three cases: healthy, not measured, and with a finding.
func TestEveryCheckHasItsCases(t *testing.T) {
	cases := allCases()
	for _, check := range Checks() {
		has := func(match func(Level) bool) bool {
			return slices.ContainsFunc(cases, func(c checkCase) bool { return c.id == check.ID && match(c.level) })
		}
		if !has(func(l Level) bool { return l == OK }) {
			t.Errorf("%s (%s) is never ok", check.ID, check.Title)
		}
		if !has(func(l Level) bool { return l == Unmeasured }) {
			t.Errorf("%s (%s) is always measured", check.ID, check.Title)
		}
		if !has(func(l Level) bool { return l.AtLeast(Info) }) {
			t.Errorf("%s (%s) never finds anything", check.ID, check.Title)
		}
	}
}

// The IDs in the catalogue are unique, and each row is complete.
func TestCatalogue(t *testing.T) {
	seen := map[string]bool{}
	limits := map[string]bool{}
	for _, l := range limitTable() {
		if limits[l.Name] {
			t.Errorf("two limits are called %s", l.Name)
		}
		limits[l.Name] = true
		i := slices.IndexFunc(Checks(), func(c Check) bool { return c.ID == l.Check })
		if i < 0 || !slices.Contains(Checks()[i].Limits, l.Name) {
			t.Errorf("limit %s is of check %s, which does not name it", l.Name, l.Check)
		}
		if value, err := l.Unit.parse(l.Unit.Format(l.Value)); err != nil || value != l.Value {
			t.Errorf("limit %s: %v is written as %s and read as %v, %v", l.Name, l.Value, l.Unit.Format(l.Value), value, err)
		}
	}
	for _, c := range Checks() {
		if seen[c.ID] || c.Title == "" || c.Measures == "" || c.Source == "" || c.Remedy.IsZero() || c.judge == nil {
			t.Errorf("check %+v is twice or not whole", c)
		}
		seen[c.ID] = true
		for _, name := range c.Limits {
			if !limits[name] {
				t.Errorf("%s goes by %s, which is no limit", c.ID, name)
			}
		}
	}
}

func TestHealthyClusterHasNoFinding(t *testing.T) {
	report := Judge(healthy(3), Checks(), DefaultLimits())
	for _, r := range report.Results {
		if r.Level != OK {
			t.Errorf("%s %s: %s: %s %q", r.ID, r.Title, r.Level, r.Summary, r.Unmeasured)
		}
	}
}

// If nothing could be measured, no check passes.
func TestUnmeasuredChecksDontPass(t *testing.T) {
	facts := &Facts{At: noon, WithoutKubernetes: "reached by --endpoints", Archive: Unknown[Archive]("none was given")}
	facts.Members = []Member{{View: etcd.MemberView{Name: "etcd-0", Error: "no answer in 5s"}}}
	for _, r := range Judge(facts, Checks(), DefaultLimits()).Results {
		if r.Level == OK {
			t.Errorf("%s %s passed: %s", r.ID, r.Title, r.Summary)
		}
	}
}

func TestLimits(t *testing.T) {
	limits, err := DefaultLimits().With("learner-ready=80%")
	if err != nil || limits.at("learner-ready") != 0.8 || DefaultLimits().at("learner-ready") != 0.9 {
		t.Errorf("%v, %v", limits, err)
	}
	for _, bad := range []string{"learner-ready", "no-such=1", "learner-age=5", "learner-age=-5s", "learner-ready=x"} {
		if _, err := DefaultLimits().With(bad); err == nil {
			t.Errorf("%q was taken", bad)
		}
	}
}

func checkOf(t *testing.T, id string) Check {
	t.Helper()
	for _, c := range Checks() {
		if c.ID == id {
			return c
		}
	}
	t.Fatalf("there is no check %s", id)
	return Check{}
}

// healthy returns the facts of a healthy kubeadm cluster with n members. Each is on its own node and in
// its own zone, and every fact is known.
func healthy(n int) *Facts {
	facts := &Facts{At: noon, Sample: 10 * time.Second, Deep: true}
	facts.Kubernetes = healthyKubernetes()
	watchServer(facts.Kubernetes)
	facts.HandMade = Known([]HandEdits{{Part: "etcd", Node: "node0"}})
	facts.Archive = Known(Archive{
		Location: "/backup", LastBase: noon.Add(-10 * time.Minute), LastCapture: noon.Add(-5 * time.Second), LastVerify: noon.Add(-time.Hour),
	})
	list := make([]etcd.Member, n)
	for i := range list {
		list[i] = listedMember(i)
	}
	for i := range list {
		facts.Members = append(facts.Members, healthyMember(list, i))
	}
	facts.Observation = &Observation{Overview: overview(facts.Members), Etcdctl: []string{"etcdctl"}, Objects: Known(etcd.ObjectSurvey{Decoded: 40})}
	observeAccess(facts)
	return facts
}

// observeAccess gives the observation the access and the distribution that the other facts show.
func observeAccess(f *Facts) {
	if o := f.Observation; o != nil {
		o.System, o.Kubernetes = f.System, f.throughKubernetes()
		o.Kubeadm = o.Kubernetes && f.Kubernetes.Serves == mainEtcd && !f.System.Known()
	}
}

func listedMember(i int) etcd.Member {
	return etcd.Member{
		ID: etcd.ID(0x10 + i), Name: fmt.Sprintf("node%d", i),
		PeerURLs:   []string{fmt.Sprintf("https://10.0.0.%d:2380", i+1)},
		ClientURLs: []string{fmt.Sprintf("https://10.0.0.%d:2379", i+1)},
	}
}

// overview returns an overview in which the healthy voters decide on the quorum.
func overview(members []Member) etcd.Overview {
	o := etcd.Overview{At: noon}
	healthy := 0
	for _, m := range members {
		o.Members = append(o.Members, m.View)
		if m.View.Member == nil || m.View.Member.Learner {
			continue
		}
		o.Tally.Voters++
		if m.View.Status != nil {
			o.Tally.Answering++
		}
		if m.View.Healthy {
			healthy++
		}
	}
	o.Tally.Healthy, o.Tally.Quorum = healthy, o.Tally.Voters/2+1
	has := healthy >= o.Tally.Quorum
	o.Tally.HasQuorum = &has
	if has {
		spare := healthy - o.Tally.Quorum
		o.Tally.CanLose = &spare
	}
	return o
}

// kill changes the facts so that member i does not answer.
func kill(f *Facts, i int) {
	view := f.Members[i].View
	view.Status, view.Healthy, view.Error = nil, false, "no answer in 5s"
	const because = "it does not answer"
	f.Members[i] = Member{
		View: view, Pod: f.Members[i].Pod,
		List: Unknown[[]etcd.Member](because), Before: Unknown[*etcd.Metrics](because), Now: Unknown[*etcd.Metrics](because),
		Vars: Unknown[etcd.Vars](because), Reads: Unknown[Reads](because), Clock: Unknown[Clock](because),
		Ready: Unknown[map[string]bool](because), Hash: Unknown[etcd.Hash](because),
		Settings: f.Members[i].Settings, PeerCertificates: Unknown[[]etcd.Certificate](because),
	}
	f.Observation.Overview = overview(f.Members)
}

// killAll does that for all members.
func killAll(f *Facts) {
	for i := range f.Members {
		kill(f, i)
	}
	f.Observation.Tally.HasQuorum, f.Observation.Tally.CanLose = nil, nil
}

// noListAtAll changes the facts so that no member list could be read.
func noListAtAll(f *Facts) {
	killAll(f)
	for i := range f.Members {
		f.Members[i].View.Member = nil
	}
	f.Observation.Overview = overview(f.Members)
	f.Observation.Tally.HasQuorum = nil
}

// resize replaces the facts by those of a healthy cluster with n members.
func resize(n int) func(*Facts) {
	return func(f *Facts) { *f = *healthy(n) }
}
