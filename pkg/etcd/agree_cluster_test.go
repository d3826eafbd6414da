package etcd_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/test/steady"
)

// Observe's own requests for the alarms are raft entries, which must not explain a difference away.
func TestOneRevisionTooManyIsSeen(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 3, etcdtest.Options{Plain: true, Configure: steady.Leader})
	cluster.Fill(3, 10)
	odd := cluster.Members[cluster.Follower()]
	odd.Server.Server.KV().Put([]byte("past raft"), nil, 0)

	overview := etcd.Observe(t.Context(), cluster.Sources(), deadline)
	for _, m := range overview.Members {
		if (m.Agreement == etcd.Outvoted) != (m.Name == odd.Name) {
			t.Errorf("%s is %q, and %s differs", m.Name, m.Agreement, odd.Name)
		}
	}
}

// writtenTo is a member that applies some writes before each answer.
type writtenTo struct {
	etcd.Reader
	status etcd.Status
	writes []uint8 // the last one repeats
	fails  int     // so many requests fail first
	asked  int
}

func (w *writtenTo) Status(context.Context) (etcd.Status, error) {
	n := w.writes[min(w.asked, len(w.writes)-1)]
	w.asked++
	w.status.Revision += int64(n)
	w.status.RaftIndex += uint64(n)
	w.status.RaftApplied += uint64(n)
	if w.asked <= w.fails {
		return etcd.Status{}, context.DeadlineExceeded
	}
	return w.status, nil
}

func TestCompareDuringWrites(t *testing.T) {
	t.Parallel()
	const agree, outvoted = `["" "" ""]`, `["outvoted" "" ""]`
	for name, test := range map[string]struct {
		lost   [3]int64 // revisions that each member lacks
		stale  int64    // revisions that only the first answer of the first member lacks
		fails  int      // of the last member
		writes []uint8
		want   string
		asked  int
	}{
		"no difference":             {writes: []uint8{9}, want: agree},
		"an answer that took long":  {stale: 5, writes: []uint8{0}, want: agree, asked: 1},
		"a large difference":        {lost: [3]int64{10}, writes: []uint8{3}, want: outvoted, asked: 1},
		"a small one, and a pause":  {lost: [3]int64{1}, writes: []uint8{9, 9, 0}, want: outvoted, asked: 3},
		"a small one, and no pause": {lost: [3]int64{1}, writes: []uint8{9}, want: agree, asked: 5},
		"a large and a small one":   {lost: [3]int64{10, 1}, writes: []uint8{3, 0}, want: `["disputed" "disputed" "disputed"]`, asked: 2},
		"the third fails once":      {lost: [3]int64{1}, fails: 1, writes: []uint8{0}, want: outvoted, asked: 2},
		"the third is gone":         {lost: [3]int64{1}, fails: 9, writes: []uint8{0}, want: `["disputed" "disputed" ""]`, asked: 5},
	} {
		var members [3]writtenTo
		var sources []etcd.Source
		var first []*etcd.Status
		for i := range etcd.ID(len(members)) {
			status := etcd.Status{MemberID: i + 1, Revision: 43 - test.lost[i], RaftIndex: 50, RaftApplied: 50}
			members[i] = writtenTo{status: status, writes: test.writes}
			sources, first = append(sources, etcd.Source{Reader: &members[i]}), append(first, &status)
		}
		members[2].fails = test.fails
		first[0].Revision -= test.stale
		got := fmt.Sprintf("%q", etcd.Compare(t.Context(), sources, first, deadline))
		if got != test.want || members[0].asked != test.asked {
			t.Errorf("%s: %s after %d more answers, want %s after %d", name, got, members[0].asked, test.want, test.asked)
		}
	}
}

// unapplied is a member that applies an entry without a revision, such as a request for the alarms, after some answers.
type unapplied struct {
	etcd.Reader
	status  etcd.Status
	answers int
}

func (u *unapplied) Status(context.Context) (etcd.Status, error) {
	status := u.status
	if u.answers > 0 {
		u.answers--
		status.RaftApplied--
	}
	return status, nil
}

func TestAnEntryOnItsWayHidesNoDifference(t *testing.T) {
	t.Parallel()
	for n := range 2 * 4 * 4 * 4 {
		synctest.Test(t, func(t *testing.T) {
			extra, answers := int64(n%2), []int{n / 2 % 4, n / 8 % 4, n / 32}
			var sources []etcd.Source
			var first []*etcd.Status
			for i := range etcd.ID(3) {
				member := &unapplied{status: etcd.Status{MemberID: i + 1, Revision: 43, RaftIndex: 50, RaftApplied: 50}, answers: answers[i]}
				if i == 0 {
					member.status.Revision += extra
				}
				status, _ := member.Status(t.Context())
				sources, first = append(sources, etcd.Source{Reader: member}), append(first, &status)
			}
			want := []etcd.Agreement{[]etcd.Agreement{etcd.Agrees, etcd.Outvoted}[extra], etcd.Agrees, etcd.Agrees}
			if got := etcd.Compare(t.Context(), sources, first, deadline); !slices.Equal(got, want) {
				t.Errorf("with %d revisions too many, and an entry that is applied after %v answers: %q", extra, answers, got)
			}
		})
	}
}
