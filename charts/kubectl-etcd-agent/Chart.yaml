apiVersion: v2
name: kubectl-etcd-agent
description: Back up the etcd of a control plane continuously, encrypted, into an object store
type: application
home: https://github.com/kubectl-etcd/kubectl-etcd
keywords: [etcd, backup]
# make release fills in both versions and the image.
version: 0.0.0
appVersion: devel
annotations:
  kubectl-etcd.dev/image: ""
