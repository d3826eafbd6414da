package verdict

import (
	"slices"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// healthyWriter is current and proven, until change has run.
func healthyWriter(change func(*Writer)) *Writer {
	w := &Writer{Stored: new(time.Second), Base: new(time.Minute), Flush: 10 * time.Second, Every: 30 * time.Minute, Proofs: Proofs{Passed: new(time.Hour)}}
	change(w)
	return w
}

func TestJudge(t *testing.T) {
	type codes = []Code
	writer := func(change func(*Writer)) Facts { return Facts{Writer: healthyWriter(change)} }
	lost, late := Loss{Bases: 1, From: noon, To: noon}, store.Freshness{State: store.BackupLate}
	none := store.Freshness{State: store.BackupMissing}
	for name, test := range map[string]struct {
		facts Facts
		want  codes
		minor bool
	}{
		"a sound listing":            {facts: Facts{Listing: &Listing{}}},
		"cold documents":             {facts: Facts{Listing: &Listing{Cold: 3}}},
		"nothing but cold backups":   {facts: Facts{Listing: &Listing{Cold: 3}, Freshness: none}, want: codes{NotVerified, Missing}},
		"a healthy writer":           {facts: writer(func(*Writer) {})},
		"late":                       {facts: Facts{Freshness: late}, want: codes{Late}},
		"another cluster, and late":  {facts: Facts{OtherCluster: true, Freshness: late}, want: codes{OtherCluster, Late}},
		"a loss explains the damage": {facts: Facts{Listing: &Listing{Lost: lost, Damaged: 1}}, want: codes{Lost, Damaged}},
		"a missing segment":          {facts: Facts{Listing: &Listing{Lost: Loss{Revisions: 1}, Damaged: 1}}, want: codes{Damaged, Lost}},
		"lost node files":            {facts: Facts{Listing: &Listing{Lost: Loss{Nodes: []string{"a"}}}}, want: codes{Lost}},
		"a loss despite a writer":    {facts: Facts{Listing: &Listing{Lost: lost}, Writer: healthyWriter(func(*Writer) {})}, want: codes{Lost}},
		"a loss despite a reading":   {facts: Facts{Listing: &Listing{Lost: lost}, Reading: &Reading{Restored: true}}, want: codes{Lost}},
		"earlier faults":             {facts: Facts{Listing: &Listing{Faults: 1}}, want: codes{Damaged}},
		"earlier faults, now read":   {facts: Facts{Listing: &Listing{Faults: 1}, Reading: &Reading{}}},
		"unreadable records":         {facts: Facts{Listing: &Listing{BadRecords: true}, Reading: &Reading{}}, want: codes{Damaged}},
		"no listing":                 {facts: Facts{Listing: &Listing{Unread: "denied"}}, want: codes{Failed}},
		"cold data":                  {facts: Facts{Reading: &Reading{Cold: 1}}, want: codes{NotVerified}},
		"the wrong private key":      {facts: Facts{Reading: &Reading{LacksKey: true}}, want: codes{NotVerified}},
		"the wrong node files":       {facts: Facts{Reading: &Reading{NoRebuild: true}}, want: codes{NoRebuild}},
		"a lacking recipient":        {facts: Facts{Listing: &Listing{Lacks: []store.KeyID{"a"}}}, want: codes{WrongKeys}},
		"a dropped recipient":        {facts: Facts{Listing: &Listing{Dropped: []store.KeyID{"a"}}}, want: codes{WrongKeys}},
		"an unknown signer":          {facts: Facts{Listing: &Listing{UnknownSigner: true}}, want: codes{WrongKeys}},
		"a drill beside":             {facts: Facts{Listing: &Listing{Rival: "a"}}, want: codes{TwoHistories}, minor: true},
		"a drill that has outlived":  {facts: Facts{Listing: &Listing{Rival: "a", Outlived: true}}, want: codes{TwoHistories}},
		"the writer of a drill":      {facts: writer(func(w *Writer) { w.IsCopy = true }), want: codes{TwoHistories}},
		"a doubtful base":            {facts: Facts{Listing: &Listing{Doubtful: true}}, want: codes{Doubtful}},
		"a doubtful base, proven":    {facts: Facts{Listing: &Listing{Doubtful: true}, Writer: healthyWriter(func(*Writer) {})}},
		"nothing stored":             {facts: writer(func(w *Writer) { w.Stored = nil }), want: codes{Missing}},
		"changes are not stored":     {facts: writer(func(w *Writer) { w.Stored = new(time.Hour) }), want: codes{Late}},
		"full backups fail":          {facts: writer(func(w *Writer) { w.Base = new(9 * time.Hour) }), want: codes{Late}},
		"a failed proof":             {facts: writer(func(w *Writer) { w.Proofs.Failed = new(time.Minute) }), want: codes{Damaged}},
		"an earlier failed proof":    {facts: writer(func(w *Writer) { w.Proofs.Failed = new(2 * time.Hour) }), want: codes{Degraded}, minor: true},
		"a promised proof":           {facts: writer(func(w *Writer) { w.Proofs = Proofs{Required: true} }), want: codes{Unproven}},
		"an overdue proof":           {facts: writer(func(w *Writer) { w.Proofs.Overdue = time.Minute }), want: codes{Unproven}},
		"the worst comes first":      {facts: writer(func(w *Writer) { w.NotPruned, w.NodeFiles = "denied", "unreadable" }), want: codes{NoRebuild, Degraded}},
	} {
		v := Judge(test.facts)
		var got codes
		for _, f := range v.Findings {
			got = append(got, f.Code)
		}
		if fails := len(test.want) > 0 && !test.minor; !slices.Equal(got, test.want) || v.Code != append(got, OK)[0] || v.Fails() != fails {
			t.Errorf("%s: %+v, want %v", name, v, test.want)
		}
	}
}

func TestTheVerdictSaysHowDeeplyItHasLooked(t *testing.T) {
	for want, facts := range map[Depth]Facts{
		ByAge:    {},
		Listed:   {Listing: &Listing{}},
		Reported: {Listing: &Listing{}, Writer: &Writer{}},
		Read:     {Listing: &Listing{}, Reading: &Reading{}},
		Restored: {Listing: &Listing{}, Reading: &Reading{Restored: true}},
	} {
		if got := Judge(facts).Depth; got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}
