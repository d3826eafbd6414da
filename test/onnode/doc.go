// Package onnode tests what recover and tune --apply do on one control plane node. The node is a set of namespaces
// with kubeadm's files in their usual places. It has no kubelet, no etcd and no network.
// Not every machine lets a user make namespaces, so the tests have the tag tools.
package onnode
