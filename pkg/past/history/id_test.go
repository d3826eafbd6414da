package history

import (
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

func TestAnIDFindsADeletionWhoseTimestampIsInexact(t *testing.T) {
	write := func(verb Verb, name string, at int64) *Write {
		return &Write{Object: Object{Object: registry.Object{Resource: "secrets", Name: name}}, Verb: verb, Revision: firstTimestamp + at}
	}
	l := &Log{in: Input{Recent: 1}, writes: []*Write{write(Deleted, "a", 100), write(Deleted, "b", 110), write(Created, "a", 200), write(Deleted, "c", 300)}}
	for _, test := range []struct{ named, want *Write }{
		{write(Deleted, "a", 90), l.writes[0]}, {write(Deleted, "a", 120), l.writes[0]}, {write(Deleted, "a", 250), nil}, {write(Deleted, "c", 120), nil},
	} {
		if got := l.writeOf(test.named.id()); got != test.want {
			t.Errorf("%s at %d: got %+v", test.named.Name, test.named.Revision, got)
		}
	}
}
