package verdict

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

const (
	// upload is how long a full backup may take, during which the last one still ages.
	upload = 10 * time.Minute
	// FailureShown is how long a gap is reported, and a failed proof after the next one has passed.
	FailureShown = 24 * time.Hour
)

// Writer is what a running writer knows of its backup. An age is nil if there is no such thing.
type Writer struct {
	// Stored is the age of the newest state that the store has confirmed, and Base that of the last full backup. Flush and Every
	// are their intervals.
	Stored, Base *time.Duration
	Flush, Every time.Duration
	Problem      string // its last error
	Gap          *time.Duration
	NotPruned    string
	Unrecorded   []string // the types that a recording can't read now

	// IsCopy means that its etcd is a restored copy that has run beside its original. OtherWriter says so while both write.
	IsCopy      bool
	OtherWriter string
	// Disagree means that etcd's members have different data. Differ names those that a proof has found.
	Disagree bool
	Differ   []string
	// NodeFiles says why a file of its node that a rebuild needs is not stored.
	NodeFiles string
	Proofs    Proofs
	// Others are problems of the agents that don't write.
	Others []string
}

// Proofs are a writer's tests of its own backup.
type Proofs struct {
	Passed, Failed  *time.Duration
	Reason, Skipped string        // why the last failed, and why the last was skipped
	Overdue         time.Duration // the age at which a passed one no longer counts; 0 for none
	// Required is for a reporter that promises a proven backup, and so doesn't wait for the first proof.
	Required bool
}

func (p Proofs) failing() bool { return p.Failed != nil && (p.Passed == nil || *p.Failed < *p.Passed) }

func (w *Writer) isProven() bool { return w != nil && w.Proofs.Passed != nil && !w.Proofs.failing() }

func (w *Writer) findings() (found []Finding) {
	if w == nil {
		return nil
	}
	add := func(code Code, text string) { found = append(found, Finding{Code: code, Text: text}) }
	switch {
	case w.Stored == nil:
		add(Missing, cmp.Or(w.Problem, "the first full backup is being taken"))
	case store.WriterBehind(*w.Stored, w.Flush):
		add(Late, cmp.Or(w.Problem, "the store has not confirmed the newest changes"))
	case w.Base != nil && store.DefaultLateLimits().JudgeAge(*w.Base-upload, w.Every).State == store.BackupLate:
		add(Late, strings.TrimSuffix(fmt.Sprintf("the last full backup is %s old: %s", w.Base.Round(time.Minute), w.Problem), ": "))
	}
	switch p := w.Proofs; {
	case p.failing():
		add(Damaged, p.Reason)
	case p.Passed == nil && p.Required:
		add(Unproven, "no proof has passed yet")
	case p.Passed != nil && p.Overdue > 0 && *p.Passed > p.Overdue:
		add(Unproven, "the proof is overdue")
	}
	if w.IsCopy {
		add(TwoHistories, cmp.Or(w.OtherWriter, "this cluster is a restored copy, and has run beside its original"))
	}
	if len(w.Unrecorded) > 0 {
		found = append(found, unrecordedFinding("the newest changes lack", w.Unrecorded))
	}
	if w.NodeFiles != "" {
		add(NoRebuild, w.NodeFiles)
	}
	return append(found, w.minorFindings()...)
}

func (w *Writer) minorFindings() (found []Finding) {
	add := func(code Code, text string) { found = append(found, Finding{Code: code, Text: text, Minor: true}) }
	if w.OtherWriter != "" && !w.IsCopy {
		add(TwoHistories, w.OtherWriter)
	}
	if w.Gap != nil && *w.Gap < FailureShown {
		add(Degraded, "the archive has a gap: etcd had compacted some changes before they were stored")
	}
	if w.NotPruned != "" {
		add(Degraded, "old backups are not deleted: "+w.NotPruned)
	}
	if w.Disagree {
		add(Degraded, "etcd's members have different data")
	} else if len(w.Differ) > 0 {
		add(Degraded, "the data of "+strings.Join(w.Differ, ", ")+" differs from the archive and the other members")
	}
	if p := w.Proofs; p.Failed != nil && *p.Failed < FailureShown && !p.failing() {
		add(Degraded, "the newest backup is proven, but an earlier one was damaged: "+p.Reason)
	}
	if w.Proofs.Skipped != "" {
		add(Degraded, "the last proof was skipped: "+w.Proofs.Skipped)
	}
	for _, text := range w.Others {
		add(Degraded, text)
	}
	return found
}
