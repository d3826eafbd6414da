package etcd_test

import (
	"context"
	"slices"
	"testing"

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
	if overview.Verdict.Level != etcd.LevelCritical {
		t.Errorf("verdict %+v", overview.Verdict)
	}
}

// writtenTo is a member that applies some writes before each answer.
type writtenTo struct {
	etcd.Reader
	status etcd.Status
	writes []uint8 // the last one repeats
	asked  int
}

func (w *writtenTo) Status(context.Context) (etcd.Status, error) {
	n := w.writes[min(w.asked, len(w.writes)-1)]
	w.asked++
	w.status.Revision += int64(n)
	w.status.RaftIndex += uint64(n)
	w.status.RaftApplied += uint64(n)
	return w.status, nil
}

func TestCompareDuringWrites(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		lost, stale int64 // revisions that the first member lacks, and that only its first answer lacks
		writes      []uint8
		want        etcd.Agreement
		asked       int
	}{
		"no difference":              {0, 0, []uint8{9}, etcd.Agrees, 0},
		"an answer that took long":   {0, 5, []uint8{0}, etcd.Agrees, 1},
		"a large difference":         {10, 0, []uint8{3}, etcd.Outvoted, 1},
		"a small one, and a pause":   {1, 0, []uint8{9, 9, 0}, etcd.Outvoted, 3},
		"a small one is never shown": {1, 0, []uint8{9}, etcd.Agrees, 5},
	} {
		var members [3]writtenTo
		var sources []etcd.Source
		var first []*etcd.Status
		for i := range etcd.ID(len(members)) {
			status := etcd.Status{MemberID: i + 1, Revision: 43, RaftIndex: 50, RaftApplied: 50}
			members[i] = writtenTo{status: status, writes: test.writes}
			sources, first = append(sources, etcd.Source{Reader: &members[i]}), append(first, &status)
		}
		members[0].status.Revision -= test.lost
		first[0].Revision -= test.lost + test.stale
		got := etcd.Compare(t.Context(), sources, first, deadline)
		if !slices.Equal(got, []etcd.Agreement{test.want, etcd.Agrees, etcd.Agrees}) || members[0].asked != test.asked {
			t.Errorf("%s: %q after %d more answers, want %q after %d", name, got, members[0].asked, test.want, test.asked)
		}
	}
}
