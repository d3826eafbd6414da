package inspect

import (
	"k8s.io/client-go/rest"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/evidence"
)

// diagnosis is what status and health show beside their verdict.
type diagnosis struct {
	Evidence    *evidence.Report `json:"evidence,omitempty"` // nil if all is well
	Unexplained bool             `json:"noKnownCause,omitempty"`
}

func diagnose(seen *health.Observation, wide bool) (d diagnosis) {
	findings := health.Evaluate(seen)
	if findings.NeedEvidence() || wide {
		d.Evidence = new(evidence.Of(seen))
	}
	d.Unexplained = findings.Unexplained()
	return d
}

// remembered returns what was bad within the last hour. It returns nil if there was nothing, or if the evidence has that.
func (d diagnosis) remembered(seen *health.Observation) *evidence.Report {
	if d.Evidence != nil {
		return nil
	}
	past := evidence.Of(seen).Remembered()
	if len(past.Changes)+len(past.Logs) == 0 {
		return nil
	}
	return &past
}

// loginFor returns the kubeconfig's login, which is good for each API server. It returns nil for any other access.
func loginFor(t *cli.Target, reached []*connect.Cluster) (*rest.Config, error) {
	if reached[0].Kubernetes == nil {
		return nil, nil
	}
	return t.RESTConfig()
}
