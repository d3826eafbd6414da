package health

import (
	"encoding/json"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// wantSameFromVersion1 writes an overview as version 1 did, with a verdict and without what that rests on, and reads it again.
func wantSameFromVersion1(t *testing.T, o etcd.Overview) {
	t.Helper()
	want := VerdictOf(o)
	o.Members, o.Tally = slices.Clone(o.Members), etcd.Tally{Voters: 77}
	for i := range o.Members {
		m := &o.Members[i]
		m.Read, m.Write, m.Waited = "", "", 0
	}
	text, _ := roundTrip(t, recordingOf(Observation{Overview: o}))
	verdict, err := json.Marshal(verdictV1{Summary: want.Summary, Reasons: want.Reasons})
	if err != nil {
		t.Fatal(err)
	}
	text = regexp.MustCompile(`"Tally": \{[^}]*\}`).ReplaceAllLiteralString(text, `"Verdict": `+string(verdict))
	text = strings.NewReplacer(`"Version": 2`, `"Version": 1`, `"Facts": {`, `"Facts": {"Overview": {},`).Replace(text)
	read, skipped, err := ReadRecording(strings.NewReader(text))
	if err != nil || skipped != "" {
		t.Fatalf("%v, skipped %q in %s", err, skipped, text)
	}
	got := VerdictOf(read.Clusters[0].Facts.Observation.Overview)
	if words(got) != words(want) || !reflect.DeepEqual(got.Tally, want.Tally) {
		t.Errorf("from version 1: %+v, want %+v", got, want)
	}
}
