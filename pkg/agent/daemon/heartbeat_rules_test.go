package daemon

import (
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/heartbeat"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

func TestWhySilent(t *testing.T) {
	now := time.Now()
	finds := func(l verdict.Listing) func(*Agent) {
		return func(a *Agent) { a.progress.review = &backup.Review{Listing: l} }
	}
	doubtful, failed := finds(verdict.Listing{Doubtful: true}), "it differs"
	for _, test := range []struct {
		name   string
		change func(*Agent)
		want   string
	}{
		{"all is well", func(*Agent) {}, ""},
		{"a standby", func(a *Agent) { a.turn = nil }, "this agent doesn't write"},
		{"no base", func(a *Agent) { a.progress.stored = 0 }, "the first full backup is being taken"},
		{"a frozen store", func(a *Agent) { a.progress.until = now.Add(-31 * time.Second) }, "the store has not confirmed the newest changes"},
		{"a watch that lags", func(a *Agent) { a.progress.sample(sample{now.Add(-time.Minute), 9}) }, "the store has not confirmed the newest changes"},
		{"only changes", func(a *Agent) { a.progress.lastBase = now.Add(-71 * time.Minute) }, "the last full backup is 1h11m0s old"},
		{"a wiped store", finds(verdict.Listing{Lost: verdict.Loss{Nodes: []string{"a"}}}), "deleted other than by pruning: node files of a"},
		{"known damage", finds(verdict.Listing{Faults: 2}), "it had 2 faults when it was last read back"},
		{"a listing that fails", finds(verdict.Listing{Unread: "no"}), "it is not known whether the archive is complete: no"},
		{"a missing key", finds(verdict.Listing{Lacks: []store.KeyID{"k"}}), "the newest backups are not encrypted for the archive's key k"},
		{"cold storage", finds(verdict.Listing{Cold: 3}), ""},
		{"a copy beside it", finds(verdict.Listing{Rival: "t"}), ""},
		{"it is the copy", func(a *Agent) { a.progress.review = &backup.Review{IsCopy: true} }, "this cluster is a restored copy, and has run beside its original"},
		{"no proof yet", func(a *Agent) { a.proofs.Passed = nil }, "no proof has passed yet"},
		{"a failed proof", func(a *Agent) { a.proofs.Failed = &agent.Proof{Reason: failed} }, failed},
		{"an earlier failure", func(a *Agent) { a.proofs.Failed = &agent.Proof{Age: 25 * time.Hour} }, ""},
		{"a skipped proof", func(a *Agent) { a.proofs.Skipped = &agent.Proof{} }, ""},
		{"only a skipped one", func(a *Agent) { a.proofs.Passed, a.proofs.Skipped = nil, &agent.Proof{} }, "no proof has passed yet"},
		{"skipped after a failure", func(a *Agent) {
			a.proofs.Failed, a.proofs.Skipped = &agent.Proof{Age: time.Hour, Reason: failed}, &agent.Proof{}
		}, failed},
		{"skipped for too long", func(a *Agent) { a.proofs.Passed.Age, a.proofs.Skipped = 27*time.Hour, &agent.Proof{} }, "the proof is overdue"},
		{"a proof that never ends", func(a *Agent) { a.proofs.Passed.Age = 27 * time.Hour }, "the proof is overdue"},
		{"the proof is off", func(a *Agent) { a.options.ProveEvery, a.proofs.Passed = 0, nil }, ""},
		{"a doubt that a proof has ended", doubtful, ""},
		{"a doubt and no proof", func(a *Agent) { doubtful(a); a.options.ProveEvery, a.proofs.Passed = 0, nil },
			"the last full backup is doubtful: its member may lack data, or have wrong data"},
	} {
		a := New(Options{ProveEvery: 24 * time.Hour, Backup: backup.ArchiveOptions{Every: 30 * time.Minute, Flush: 10 * time.Second}})
		a.options.Backup.Archive, a.blind, a.joined = &store.Archive{}, trouble{}, true
		a.turn, a.progress = &turn{}, progress{stored: 5, until: now.Add(-29 * time.Second), lastBase: now.Add(-time.Hour)}
		a.options.Heartbeat = &heartbeat.Caller{}
		a.proofs.at, a.proofs.Passed = now, &agent.Proof{Age: 24 * time.Hour}
		test.change(a)
		if got := whySilent(a.Report()); got != test.want {
			t.Errorf("%s: got %q, want %q", test.name, got, test.want)
		}
	}
}
