package agent

import (
	"fmt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
)

// Facts returns what a writer's report says about its backup.
func (r Report) Facts() verdict.Facts {
	w := &verdict.Writer{
		Flush: r.Flush, Every: r.Every, Problem: r.Problem, Gap: r.GapAge, NotPruned: r.NotPruned, Unrecorded: r.Unrecorded,
		IsCopy: r.IsCopy, OtherWriter: r.OtherWriter, Disagree: r.Disagree,
	}
	if r.Stored != nil {
		w.Stored = &r.Stored.Age
	}
	if r.Base != nil {
		w.Base = &r.Base.Age
	}
	if r.NodeFiles != nil && r.NodeFiles.Problem != "" {
		w.NodeFiles = fmt.Sprintf("the node files of %s: %s", r.Node, r.NodeFiles.Problem)
	}
	if p := r.Proofs.Passed; p != nil {
		w.Proofs.Passed, w.Differ = &p.Age, p.Differ
	}
	if p := r.Proofs.Failed; p != nil {
		w.Proofs.Failed, w.Proofs.Reason = &p.Age, p.Reason
	}
	if p := r.Proofs.Skipped; p != nil {
		w.Proofs.Skipped = p.Reason
	}
	if r.ProveEvery > 0 {
		w.Proofs.Overdue = r.ProveEvery + ProofGrace(r.Every)
	}
	return verdict.Facts{Writer: w, Listing: r.Listing, OtherCluster: r.OtherCluster}
}

// Verdict judges a backup by its writer's report.
func (r Report) Verdict() verdict.Verdict { return verdict.Judge(r.Facts()) }
