package cluster

import "errors"

// ErrUnsupported means that this machine can't run a test cluster.
var ErrUnsupported = errors.New("a test cluster needs root on Debian or Ubuntu; without, point KUBECONFIG at any cluster whose etcd runs in pods (kind, kubeadm, RKE2 …)")
