package segment

import (
	"bytes"
	"io"
	"testing"
)

func TestSkippedRevisionsLeaveNoHole(t *testing.T) {
	template := kubernetesLike(1)[0]
	deletion := func(revision, skipped Revision) Change {
		return Change{Revision: revision, Skipped: skipped, Lower: template.Lower, Upper: template.Upper, Events: []Event{{true, []byte("\x0a\x01k")}}}
	}
	changes := []Change{deletion(10, 4), deletion(11, 0), deletion(1<<50, 1<<50-12)}
	decoder := NewDecoder(bytes.NewReader(encodeChanges(t, changes)))
	for _, want := range changes {
		record, err := decoder.Next()
		if got, _ := record.(Change); err != nil || got.Revision != want.Revision || got.Skipped != want.Skipped {
			t.Fatalf("got %+v, want %+v: %v", record, want, err)
		}
	}
	e, _ := smallEnvelope(t)
	e.Summary = decoder.Summary()
	if e.Summary.First != 6 || e.Validate() == nil {
		t.Errorf("an etcd's envelope accepts %+v", e.Summary)
	}
	e.Sparse = true
	stored, err := e.MarshalBinary()
	if read, readErr := ReadEnvelope(bytes.NewReader(stored)); err != nil || readErr != nil || !read.Sparse {
		t.Errorf("a sparse envelope is not read back: %v, %v", err, readErr)
	}
	for _, next := range []Change{deletion(20, 8), deletion(20, 10), deletion(11, -1)} {
		encoder := NewEncoder(io.Discard)
		if err := encoder.Encode(changes[0]); err != nil || encoder.Encode(next) == nil {
			t.Errorf("revisions %d to %d can follow revision 10: %v", next.First(), next.Revision, err)
		}
	}
}
