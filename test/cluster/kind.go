//go:build unix

package cluster

import "fmt"

// Kind is how a cluster is installed.
type Kind string

// The kinds.
const (
	Kubeadm  Kind = "kubeadm"  // etcd in static pods
	K3s      Kind = "k3s"      // etcd inside each k3s server
	External Kind = "external" // kubeadm, with etcd outside of Kubernetes in kubespray's layout
)

// Kind returns how the cluster was installed.
func (c *Cluster) Kind() Kind { return c.state.Kind.orDefault() }

func (k Kind) orDefault() Kind {
	if k == "" {
		return Kubeadm
	}
	return k
}

// checkKind returns an error if there is no such kind, or if it can't have what else o asks for.
func (o Options) checkKind() error {
	switch o.Kind {
	case Kubeadm:
		return nil
	case K3s, External:
		if o.Workers > 0 || o.Events {
			return fmt.Errorf("the kind %s starts with no workers and no etcd for events", o.Kind)
		}
		if o.Encrypted && o.Kind == External {
			return fmt.Errorf("the kind %s has no encryption", o.Kind)
		}
		return nil
	}
	return fmt.Errorf("read kind %q: want %s, %s or %s", o.Kind, Kubeadm, K3s, External)
}
