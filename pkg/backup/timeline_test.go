package backup

import (
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/capture"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

func TestTimelineWithoutBaseAfterAnotherRestore(t *testing.T) {
	spare := &tip{
		timeline: store.Timeline{Identity: store.NewIdentity(segment.Identity{Cluster: 1})},
		contents: &store.Contents{Segments: []store.Segment{{Name: segment.Name{First: 1001, Last: 1500}}}},
	}
	for name, test := range map[string]struct {
		cluster segment.ID
		head    segment.Revision
		reason  error
		want    bool
	}{
		"the writer was restarted": {1, 1600, nil, true},
		"another cluster ID":       {2, 1600, nil, false},
		"a lower revision":         {1, 1010, nil, false},
		"other events":             {1, 1600, capture.ErrFork, false},
	} {
		s := &session{identity: identity{Identity: segment.Identity{Cluster: test.cluster}}, point: capture.Point{Revision: test.head}, reason: test.reason}
		if got := s.canUse(spare); got != test.want {
			t.Errorf("%s: the timeline is used again: %t", name, got)
		}
	}
}
