package health

import "time"

// AcceptedNew is the annotation of the namespace kube-system with which a user says that no objects are missing.
const AcceptedNew = "kubectl-etcd.dev/new-cluster"

// Founding is when a cluster of k3s or RKE2 began. Both make their CA at their first start, and keep it if etcd's data is lost.
type Founding struct {
	CA       time.Time // zero unless the distribution has made it
	Objects  time.Time // when the namespace kube-system was created
	Accepted bool      // that has the annotation AcceptedNew
}
