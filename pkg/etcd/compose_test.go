package etcd

import (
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

// leaderless returns the reading of a member that knows no leader, so that no read was tried.
func leaderless(id ID, n int) reading {
	return change(healthy(id, n), func(r *reading) { r.status.Leader, r.passed = 0, false })
}

// change returns r after f has changed it.
func change(r reading, f func(*reading)) reading {
	f(&r)
	return r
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
		{"the larger cluster before the highest term",
			[]reading{healthy(1, 3), healthy(2, 3), change(at(healthy(3, 1), 6), func(r *reading) { r.status.ClusterID = 8 })}, 3, true},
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
		has, hasNot string // parts of the tally
	}{
		{name: "with quorum", readings: []reading{healthy(1, 3), healthy(2, 3), silent("etcd-c")}, has: `"canLose":0`},
		{name: "nobody answers", readings: []reading{silent("a"), silent("b"), silent("c")}, hasNot: "canLose"},
		{name: "quorum lost", readings: []reading{
			leaderless(1, 3), silent("etcd-b"), silent("etcd-c"),
		}, has: `"hasQuorum":false`, hasNot: "canLose"},
	} {
		overview := compose(test.readings, time.Now())
		verdict, err := json.Marshal(overview.Tally)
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
