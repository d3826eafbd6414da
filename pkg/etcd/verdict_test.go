package etcd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// healthy returns the reading of a healthy member. It lists n members a, b, c … with IDs 1, 2, 3 …, and
// member 1 is the leader at term 5.
func healthy(id ID, n int) reading {
	return reading{
		source:  Source{Name: "etcd-" + string(rune('a'+id-1))},
		status:  &Status{ClusterID: 9, MemberID: id, Leader: 1, RaftTerm: 5, RaftIndex: 100, DBSize: 10 << 20},
		passed:  true,
		members: listOf(n),
	}
}

func listOf(n int) []Member {
	list := make([]Member, n)
	for i := range list {
		name := string(rune('a' + i))
		list[i] = Member{ID: ID(i + 1), Name: name, PeerURLs: []string{"https://" + name + ":2380"}}
	}
	return list
}

func silent(name string) reading {
	return reading{source: Source{Name: name}, err: errors.New("connection refused"), timeout: time.Second}
}

// late returns the reading of a member for which the time ran out.
func late(name string) reading {
	return reading{source: Source{Name: name}, err: context.DeadlineExceeded, timeout: 5 * time.Second}
}

// cutOffError is the error of a tunnel through a kubelet that has no API server.
type cutOffError struct{ error }

func (cutOffError) KubeletCutOff() bool { return true }

// leaderless returns the reading of a member that knows no leader, so that no read was tried.
func leaderless(id ID, n int) reading {
	return change(healthy(id, n), func(r *reading) { r.status.Leader, r.passed = 0, false })
}

// unread returns the reading of a member whose linearizable read failed with err.
func unread(id ID, n int, err error) reading {
	return change(healthy(id, n), func(r *reading) { r.health, r.passed, r.timeout = err, false, 5*time.Second })
}

// change returns r after f has changed it.
func change(r reading, f func(*reading)) reading {
	f(&r)
	return r
}

func TestVerdict(t *testing.T) {
	three := func(f func(*reading)) []reading {
		return []reading{healthy(1, 3), healthy(2, 3), change(healthy(3, 3), f)}
	}
	tests := []struct {
		name     string
		readings []reading
		level    Level
		summary  string
		reason   string // a part of one reason; empty if there are none
	}{
		{"three", three(func(*reading) {}), LevelOK, "healthy: 3 of 3 members, leader a; 1 more can fail", ""},
		{"one", []reading{healthy(1, 1)}, LevelOK, "healthy: 1 of 1 members, leader a; it is the only one", ""},
		{"one of three silent", []reading{healthy(1, 3), healthy(2, 3), silent("etcd-c")}, LevelWarning,
			"degraded: c is down; no further member may fail", ""},
		{"one of three late", []reading{healthy(1, 3), healthy(2, 3), late("etcd-c")}, LevelWarning,
			"degraded: c did not answer in 5s; no further member may fail", "c may only be slow: to wait longer, raise --timeout"},
		{"one of five down, and one late", []reading{healthy(1, 5), healthy(2, 5), healthy(3, 5), silent("etcd-d"), late("etcd-e")}, LevelWarning,
			"degraded: d is down, and e did not answer in 5s; no further member may fail", "e may only be slow"},
		{"one behind a kubelet without an API server", []reading{healthy(1, 3), healthy(2, 3), change(silent("etcd-c"), func(r *reading) { r.err = cutOffError{r.err} })}, LevelWarning,
			"degraded: c can't be asked, because its kubelet has no API server; no further member may fail", ""},
		{"one of five silent", []reading{healthy(1, 5), healthy(2, 5), healthy(3, 5), healthy(4, 5), silent("etcd-e")}, LevelWarning,
			"degraded: e is down; 1 more can fail", ""},
		{"two of three dead", []reading{
			leaderless(1, 3), silent("etcd-b"), silent("etcd-c"),
		}, LevelCritical, "down: quorum lost, 1 of 3 members left; nothing can be changed", ""},
		{"two of three out of our reach, but a linearizable read passed", []reading{healthy(1, 3), silent("etcd-b"), silent("etcd-c")}, LevelWarning,
			"degraded: there is quorum, but b and c can't be reached from here; no further member may fail", ""},
		{"nobody answers", []reading{silent("x"), silent("y"), silent("z")}, LevelCritical,
			"unknown: no member answers", ""},
		{"nobody asked", nil, LevelCritical, "unknown: no member answers", ""},
		{"even", []reading{healthy(1, 4), healthy(2, 4), healthy(3, 4), healthy(4, 4)}, LevelWarning,
			"attention: 4 members are no safer than 3", ""},
		{"one knows no leader", []reading{healthy(1, 3), healthy(2, 3), leaderless(3, 3)}, LevelWarning,
			"degraded: c is not healthy: knows no leader; no further member may fail", ""},
		{"two leaders at a term", three(func(r *reading) { r.status.Leader = 3 }), LevelCritical, "at risk: 2 members claim to be the leader at term 5", ""},
		{"an older leader is no second one", three(func(r *reading) { r.status.Leader, r.status.RaftTerm = 3, 4 }), LevelOK,
			"healthy: 3 of 3 members, leader a; 1 more can fail", ""},
		{"linearizable read fails", []reading{healthy(1, 3), healthy(2, 3), unread(3, 3, context.DeadlineExceeded)}, LevelWarning,
			"degraded: c is not healthy: answers, but a linearizable read failed: no answer in 5s; no further member may fail", ""},
		{"space alarm", three(func(r *reading) { r.alarms, r.status.DBSizeQuota, r.status.DBSize = []Alarm{{3, "NOSPACE"}}, 100, 108 }), LevelCritical,
			"read-only: the database is full (c at 108% of its quota)", ""},
		{"corruption alarm, told only by Status", three(func(r *reading) { r.status.Errors = []string{"memberID:2  alarm:CORRUPT "} }), LevelCritical,
			"at risk: members hold different data (alarm CORRUPT: b)", ""},
		{"corruption alarm of nobody, told only by Status", three(func(r *reading) { r.status.Errors = []string{" alarm:CORRUPT"} }), LevelCritical,
			"at risk: members hold different data (alarm CORRUPT: the whole cluster)", ""},
		{"alarm of a member that was removed", three(func(r *reading) { r.alarms = []Alarm{{0xdead, "NOSPACE"}} }), LevelCritical,
			"read-only: the database is full (a member that was removed, dead)", ""},
		{"other cluster", three(func(r *reading) { r.status.ClusterID = 8 }), LevelCritical, "at risk: the members disagree about who is a member", ""},
		{"other list", three(func(r *reading) { r.members = listOf(2) }), LevelCritical, "at risk: the members disagree about who is a member", ""},
		{"nearly full", three(func(r *reading) { r.status.DBSizeQuota, r.status.DBSize = 100, 90 }), LevelWarning, "at risk: c uses 90% of its quota; etcd stops taking writes when it is full", ""},
		{"full to the mark", three(func(r *reading) { r.status.DBSizeQuota, r.status.DBSize = 100, 85 }), LevelOK,
			"healthy: 3 of 3 members, leader a; 1 more can fail", ""},
		{"huge quota", three(func(r *reading) { r.source.Quota = 16 << 30 }), LevelWarning, "attention: c has a quota of 16.0 GiB, more than the 8 GiB that etcd is made for", ""},
		{"unstarted", []reading{
			change(healthy(1, 3), func(r *reading) { r.members[2].Name = "" }),
			change(healthy(2, 3), func(r *reading) { r.members[2].Name = "" }),
		}, LevelWarning, "degraded: member 3 was added but never started; no further member may fail", ""},
		{"member without a pod", []reading{healthy(1, 3), healthy(2, 3)}, LevelWarning, "degraded: c is down; no further member may fail", ""},
		{"pod in no list", append(three(func(*reading) {}), change(healthy(7, 0), func(r *reading) { r.members = nil })), LevelWarning,
			"attention: etcd-g is in no member list", ""},
		{"the same member twice", append(three(func(*reading) {}), healthy(3, 3)), LevelOK, "healthy: 3 of 3 members, leader a; 1 more can fail", ""},
		{"learner", []reading{
			change(healthy(1, 2), func(r *reading) { r.members[1].Learner = true }),
			{source: Source{Name: "etcd-b"}, status: &Status{ClusterID: 9, MemberID: 2, Leader: 1, Learner: true, RaftTerm: 5}},
		}, LevelOK, "healthy: 1 of 1 members, leader a; it is the only one", ""},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			v := compose(test.readings, time.Now()).Verdict
			if v.Level != test.level {
				t.Errorf("level %s, want %s (%q)", v.Level, test.level, v.Reasons)
			}
			if test.summary != "" && string(v.State)+": "+v.Summary != test.summary {
				t.Errorf("got %q, want %q", string(v.State)+": "+v.Summary, test.summary)
			}
			if all := strings.Join(v.Reasons, "\n"); (test.reason == "") != (all == "") || !strings.Contains(all, test.reason) {
				t.Errorf("reasons %q, want %q among them", v.Reasons, test.reason)
			}
		})
	}
}

func TestFullOfDataLeadsToTop(t *testing.T) {
	for _, alarms := range [][]Alarm{nil, {{1, "NOSPACE"}}} {
		for inUse, want := range map[int64]string{66: "kubectl etcd defrag", 67: "kubectl etcd defrag; that frees little, so see what fills it: kubectl etcd top"} {
			full := change(healthy(1, 1), func(r *reading) {
				r.alarms, r.status.DBSizeQuota, r.status.DBSize, r.status.DBSizeInUse = alarms, 100, 99, inUse
			})
			if got := compose([]reading{full}, time.Now()).Verdict.Fix.String(); got != want {
				t.Errorf("%d%% in use, alarms %v: %q, want %q", inUse, alarms, got, want)
			}
		}
	}
}

// An alarm for the whole cluster, with member ID 0, doesn't belong to a pod whose member ID is unknown.
func TestAlarmsFindTheirRows(t *testing.T) {
	overview := compose([]reading{
		change(healthy(1, 1), func(r *reading) {
			r.alarms = []Alarm{{0, "CORRUPT"}, {7, "NOSPACE"}, {1, "NOSPACE"}}
			r.status.Errors = []string{"alarm:CORRUPT", "memberID:7 alarm:CORRUPT"}
		}),
		silent("stranger"),
	}, time.Now())
	got := map[string][]string{}
	for _, row := range overview.Members {
		got[row.Name] = row.Alarms
	}
	if diff := cmp.Diff(map[string][]string{"a": {"NOSPACE"}, "stranger": nil}, got); diff != "" {
		t.Errorf("alarms of the rows (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff([]Alarm{{0, "CORRUPT"}, {7, "CORRUPT"}, {7, "NOSPACE"}}, overview.Alarms); diff != "" {
		t.Errorf("the others (-want +got):\n%s", diff)
	}
}

// HasQuorum depends only on linearizable reads.
func TestVerdictOnQuorum(t *testing.T) {
	const late = "members answer, but reads do not come back in time"
	timedOut, refused := fmt.Errorf("linearizable read: %w", context.DeadlineExceeded), errors.New("etcdserver: request timed out")
	unlisted := func(id ID) reading { return change(healthy(id, 0), func(r *reading) { r.members = nil }) }
	has, lost := new(bool), new(bool)
	*has = true
	tests := []struct {
		name     string
		readings []reading
		want     *bool // nil if unknown
		summary  string
	}{
		{"the only member is corrupt, its read passed",
			[]reading{change(healthy(1, 1), func(r *reading) { r.alarms = []Alarm{{1, "CORRUPT"}} })},
			has, "members hold different data (alarm CORRUPT: a)"},
		{"reads passed, no member list was to be had", []reading{unlisted(1), unlisted(2), unlisted(3)},
			has, "no member reported the member list"},
		{"one passed, two are late", []reading{healthy(1, 3), unread(2, 3, timedOut), unread(3, 3, timedOut)},
			has, "b is not healthy: answers, but a linearizable read failed: no answer in 5s; no further member may fail"},
		{"all late", []reading{unread(1, 3, timedOut), unread(2, 3, timedOut), unread(3, 3, timedOut)},
			nil, late},
		{"late, one without a leader", []reading{unread(1, 3, timedOut), unread(2, 3, timedOut), leaderless(3, 3)},
			nil, late},
		{"one late, two without a leader", []reading{unread(1, 3, timedOut), leaderless(2, 3), leaderless(3, 3)},
			lost, "no quorum: 3 of 3 members answer, but can't agree; nothing can be changed"},
		{"refused by all", []reading{unread(1, 3, refused), unread(2, 3, refused), unread(3, 3, refused)},
			lost, "no quorum: 3 of 3 members answer, but can't agree; nothing can be changed"},
		{"one is late, and so are the others' statuses", []reading{unread(1, 3, timedOut), {source: Source{Name: "etcd-b"}, err: timedOut}, silent("etcd-c")},
			nil, late},
		{"one is late, the others are gone", []reading{unread(1, 3, timedOut), silent("etcd-b"), silent("etcd-c")},
			lost, "quorum lost, 1 of 3 members left; nothing can be changed"},
		{"a stranger's read says nothing", []reading{leaderless(1, 3), leaderless(2, 3), leaderless(3, 3), unlisted(7)},
			lost, "no quorum: 3 of 3 members answer, but can't agree; nothing can be changed"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			v := compose(test.readings, time.Now()).Verdict
			if diff := cmp.Diff(test.want, v.HasQuorum); diff != "" {
				t.Errorf("HasQuorum (-want +got):\n%s", diff)
			}
			if v.Level == LevelOK || v.Summary != test.summary {
				t.Errorf("%s: %q, want %q", v.Level, v.Summary, test.summary)
			}
			if test.want != has && v.Level != LevelCritical {
				t.Errorf("level %s without a read that passed", v.Level)
			}
		})
	}
}

func TestMergeMembers(t *testing.T) {
	at := func(r reading, term uint64) reading {
		return change(r, func(r *reading) { r.status.RaftTerm = term })
	}
	tests := []struct {
		name     string
		readings []reading
		want     int // number of members in the list
		disagree bool
	}{
		{"all the same", []reading{healthy(1, 3), healthy(2, 3), healthy(3, 3)}, 3, false},
		{"most common", []reading{healthy(1, 2), healthy(2, 3), healthy(3, 3)}, 3, true},
		{"highest term before most common", []reading{at(healthy(1, 4), 6), healthy(2, 3), healthy(3, 3)}, 4, true},
		{"the larger cluster before the highest term", []reading{healthy(1, 3), healthy(2, 3), change(at(healthy(3, 1), 6), func(r *reading) { r.status.ClusterID = 8 })}, 3, true},
		{"two with etcdutl's defaults", []reading{healthy(1, 1), change(healthy(1, 1), func(r *reading) { r.members[0].Name = "b" })}, 1, true},
		{"tie: the leader's", []reading{healthy(2, 3), healthy(1, 2)}, 2, true},
		{"only one has a list", []reading{silent("x"), healthy(2, 3), change(healthy(3, 3), func(r *reading) { r.members = nil })}, 3, false},
		{"none", []reading{silent("x")}, 0, false},
		{"the order of a list means nothing", []reading{healthy(1, 2), change(healthy(2, 2), func(r *reading) {
			r.members[0], r.members[1] = r.members[1], r.members[0]
		})}, 2, false},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			list, disagree := mergeMembers(test.readings)
			if len(list) != test.want || disagree != test.disagree {
				t.Errorf("%d members, disagree %t, want %d, %t", len(list), disagree, test.want, test.disagree)
			}
		})
	}
}

func TestRowsFindTheirMembers(t *testing.T) {
	silentAs := func(s Source) reading { return reading{source: s, err: errors.New("gone")} }
	readings := []reading{
		healthy(1, 5),
		silentAs(Source{Name: "p-2", Peers: []string{"https://b:2380/"}}),
		silentAs(Source{Name: "p-3", Pod: "etcd-c"}),
		silentAs(Source{Name: "p-4", Node: "d"}),
		silentAs(Source{Name: "p-6"}),
	}
	overview := compose(readings, time.Now())
	got := map[string]string{}
	for _, row := range overview.Members {
		member := "no member"
		if row.Member != nil {
			member = row.Member.ID.String()
		}
		got[row.Name] = member + ": " + row.Error
	}
	want := map[string]string{
		"a": "1: ", "b": "2: gone", "c": "3: gone", "d": "4: gone",
		"e":   "5: no pod or endpoint is known for it",
		"p-6": "no member: gone",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("rows (-want +got):\n%s", diff)
	}
}

// A member that has started anew has its old ID, but is not the member that the others list.
func TestStrayLeavesItsSeat(t *testing.T) {
	stray := change(healthy(1, 1), func(r *reading) { r.status.ClusterID = 8 })
	if rows := compose([]reading{stray, healthy(2, 3), healthy(3, 3)}, time.Now()).Members; len(rows) != 4 {
		t.Errorf("%d rows, want one for the stray and three for the members", len(rows))
	}
}

func TestLagIsWithinACluster(t *testing.T) {
	readings := []reading{
		healthy(1, 3),
		change(healthy(2, 3), func(r *reading) { r.status.RaftIndex = 90 }),
		change(healthy(3, 3), func(r *reading) { r.status.ClusterID, r.status.RaftIndex = 8, 5000 }),
	}
	var lags []string
	for _, row := range compose(readings, time.Now()).Members {
		lags = append(lags, fmt.Sprint(row.Name, *row.Lag))
	}
	if diff := cmp.Diff([]string{"a0", "b10", "c0"}, lags); diff != "" {
		t.Errorf("lags (-want +got):\n%s", diff)
	}
}

// The JSON omits unknown values, because 0 would be misleading.
func TestJSONOmitsUnknownValues(t *testing.T) {
	for _, test := range []struct {
		name        string
		readings    []reading
		has, hasNot string // parts of the verdict
	}{
		{name: "with quorum", readings: []reading{healthy(1, 3), healthy(2, 3), silent("etcd-c")}, has: `"canLose":0`},
		{name: "nobody answers", readings: []reading{silent("a"), silent("b"), silent("c")}, hasNot: "canLose"},
		{name: "quorum lost", readings: []reading{
			leaderless(1, 3), silent("etcd-b"), silent("etcd-c"),
		}, has: `"hasQuorum":false`, hasNot: "canLose"},
	} {
		overview := compose(test.readings, time.Now())
		verdict, err := json.Marshal(overview.Verdict)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(verdict), test.has) || test.hasNot != "" && strings.Contains(string(verdict), test.hasNot) {
			t.Errorf("%s: %s", test.name, verdict)
		}
		for _, m := range overview.Members {
			row, err := json.Marshal(m)
			if err != nil {
				t.Fatal(err)
			}
			for key, want := range map[string]bool{`"lag":`: m.Status != nil, `"quota":`: false} { // no reading has a quota
				if has := strings.Contains(string(row), key); has != want {
					t.Errorf("%s: %s: %s is there: %t", test.name, row, key, has)
				}
			}
		}
	}
	set := silent("a")
	set.source.Quota = 8 << 30
	if got := compose([]reading{set}, time.Now()).Members[0].Quota; got != 8<<30 {
		t.Errorf("the quota in the settings of a silent member: %d", got)
	}
}

func TestErrorsAreShort(t *testing.T) {
	long := errors.New(strings.Repeat("ü", 500) + "\nsecond line")
	got := explainShortly(long, time.Second)
	if len(got) > maxError+len(" …") || strings.Contains(got, "\n") || !strings.HasPrefix(got, "üü") {
		t.Errorf("%d bytes: %q", len(got), got)
	}
	words := errors.New(strings.Repeat("no route to host; ", 20))
	if got := explainShortly(words, time.Second); len(got) > maxError+len(" …") || !strings.HasSuffix(got, "no route to …") {
		t.Errorf("%d bytes, not in whole words: %q", len(got), got)
	}
}

func TestRegainQuorum(t *testing.T) {
	for peers, want := range map[string]string{
		"https://10.0.0.2:2380 https://10.0.0.1:2380": "recover --ssh root@10.0.0.1,root@10.0.0.2",
		"https://[fd00::1]:2380":                      "recover --ssh root@fd00::1",
		"":                                            "help recovery",
		"https://10.0.0.1:2381":                       "help recovery", // a second etcd on the node
		"https://10.0.0.1:2380 https://etcd-1.etcd.svc:2380": "help recovery",
		"https://[fe80::1%$(id)]:2380":                       "help recovery",
		"https://127.0.0.1:2380":                             "help recovery",
	} {
		members := []MemberView{{Name: "not in the list"}}
		for peer := range strings.FieldsSeq(peers) {
			members = append(members, MemberView{Member: &Member{PeerURLs: []string{peer}}})
		}
		if got := RegainQuorum(members).String(); !strings.HasSuffix(got, ": kubectl etcd "+want) {
			t.Errorf("%q: %s, want %s", peers, got, want)
		}
	}
}
