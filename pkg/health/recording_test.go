package health_test

import (
	"bytes"
	"cmp"
	"fmt"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// A check that reads what a recording leaves out, or hides, fails here.
func TestEveryCheckSurvivesARecording(t *testing.T) {
	needs.Time(t, "it judges many situations")
	t.Parallel()
	health.EachCase(t, func(name string, check health.Check, facts *health.Facts) {
		facts.Observation = cmp.Or(facts.Observation, &health.Observation{Overview: etcd.Overview{At: facts.At}})
		text, err := health.MarshalRecording(health.Recording{Clusters: []health.RecordedCluster{{Facts: *facts}}})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		read, _, err := health.ReadRecording(bytes.NewReader(text))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if live, replayed := fmt.Sprint(health.Run(check, facts)), fmt.Sprint(health.Run(check, &read.Clusters[0].Facts)); live != replayed {
			t.Errorf("%s:\nlive:     %s\nreplayed: %s", name, live, replayed)
		}
	})
}
