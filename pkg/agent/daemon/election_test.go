package daemon

import (
	"slices"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

func TestElection(t *testing.T) {
	type look struct {
		second  int
		head    segment.Revision
		note    *note
		want    finding
		cluster etcd.ID // 0 means the usual one
		blind   bool
	}
	other := func(count uint64, revision segment.Revision) *note {
		return &note{Agent: "other", Count: count, Revision: revision}
	}
	for name, looks := range map[string][]look{
		"a new archive has no writer": {{want: vacant}},
		"a writer that goes on": {
			{note: other(1, 10), head: 10, want: otherWrites}, {second: 9, note: other(1, 10), head: 20},
			{second: 12, note: other(2, 25), head: 30, want: otherWrites}, {second: 21, note: other(2, 25), head: 40},
		},
		"a writer that has died": {
			{note: other(1, 10), head: 10, want: otherWrites}, {second: 9, note: other(1, 10), head: 20}, {second: 10, note: other(1, 10), head: 21, want: vacant},
		},
		"a writer that has handed over": {
			{note: other(1, 10), head: 10, want: otherWrites}, {second: 1, note: &note{Agent: "other", Count: 2, Released: true}, head: 10, want: vacant},
		},
		"a note that was deleted": {{note: other(1, 10), head: 10, want: otherWrites}, {second: 1, head: 10}, {second: 10, head: 10, want: vacant}},
		"a writer on a member without data": {
			{note: other(1, 900), head: 900, want: otherWrites}, {second: 10, note: other(2, 2), head: 950, want: vacant},
		},
		"after an outage, the writer has the first turn": {
			{note: other(1, 10), head: 10, want: otherWrites}, {second: 600, blind: true},
			{second: 601, note: other(1, 10), head: 90}, {second: 610, note: other(1, 10), head: 95, want: vacant},
		},
		"after a restore, the writer has the first turn": {
			{note: other(1, 900), head: 900, want: otherWrites}, {second: 60, cluster: 8, head: 5},
			{second: 62, cluster: 8, note: other(2, 5), head: 6, want: otherWrites},
		},
		"its own note is no other writer": {{note: &note{Agent: "self", Count: 1, Revision: 10}, head: 10}},
	} {
		e, start := election{self: "self", patience: 10 * time.Second}, time.Now()
		for _, l := range looks {
			at := start.Add(time.Duration(l.second) * time.Second)
			if l.blind {
				e.blind(at)
			} else if got := e.see(sight{at: at, cluster: 7 + l.cluster, head: l.head, note: l.note}); got != l.want {
				t.Errorf("%s: at second %d the finding is %d, want %d", name, l.second, got, l.want)
			}
		}
	}
}

func TestVoters(t *testing.T) {
	a, b := etcd.Member{ID: 1, Name: "a", ClientURLs: []string{"a"}}, etcd.Member{ID: 2, Name: "b", ClientURLs: []string{"b"}}
	c, learner := etcd.Member{ID: 3, Name: "c", ClientURLs: []string{"c"}}, etcd.Member{ID: 4, Name: "d", ClientURLs: []string{"d"}, Learner: true}
	sees := func(url string, self, cluster etcd.ID, list ...etcd.Member) view {
		return view{url, etcd.Status{MemberID: self, ClusterID: cluster}, list}
	}
	for name, test := range map[string]struct {
		views []view
		want  []string
	}{
		"learned from its own":           {[]view{sees("own", 2, 7, a, b, c, learner)}, []string{"own", "a", "c"}},
		"its own is down":                {[]view{{url: "own"}, sees("a", 1, 7, a, b, c), {url: "c"}}, []string{"a", "b", "c"}},
		"its own is back":                {[]view{sees("own", 2, 7, a, b, c), sees("a", 1, 7, a, b, c), sees("b", 2, 7, a, b, c)}, []string{"own", "a", "c"}},
		"one was removed":                {[]view{sees("own", 2, 7, a, b), sees("a", 1, 7, a, b), {url: "c"}}, []string{"own", "a"}},
		"its own started without data":   {[]view{sees("own", 1, 7, a), sees("b", 2, 7, a, b, c)}, []string{"b", "c"}},
		"one belongs to another cluster": {[]view{sees("own", 1, 7, a, b, c), sees("b", 9, 8, etcd.Member{ID: 9})}, []string{"own", "c"}},
		"none answers":                   {[]view{{url: "own"}}, nil},
	} {
		if got, _ := voters(test.views); !slices.Equal(got, test.want) {
			t.Errorf("%s: %v, want %v", name, got, test.want)
		}
	}
}
