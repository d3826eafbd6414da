package health

import (
	"fmt"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

const (
	// firstStart is how long a server may take from making its CA to its first object.
	firstStart = time.Hour
	// missed is the time after which a cluster is taken to have all objects that its users need.
	missed = 7 * 24 * time.Hour
)

// refounded finds a cluster of k3s or RKE2 whose objects are much younger than its CA. It only warns, because a first start
// that failed for a long time looks the same.
func (f facts) refounded() []Finding {
	began := f.Founding.Value
	if began.CA.IsZero() || began.Accepted || began.Objects.Sub(began.CA) < firstStart || f.At.Sub(began.Objects) > missed || f.Empty.Value {
		return nil
	}
	found := newFinding(etcd.AtRisk, etcd.LevelWarning, "the cluster's objects may be lost: "+f.System.Name()+" seems to have started empty",
		advice.RestoreOrAccept(AcceptedNew))
	found.Causes = []string{fmt.Sprintf("its CA is from %s, but the namespace kube-system only from %s",
		began.CA.UTC().Format(time.RFC3339), began.Objects.UTC().Format(time.RFC3339))}
	return []Finding{found}
}
