// Package onnode tests what recover and tune --apply do on one control plane node. The node is a set of namespaces
// with kubeadm's files in their usual places. It has no kubelet, no etcd and no network, and needs no root.
package onnode
