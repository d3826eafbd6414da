# What "kubectl etcd backup -f", and any look at etcd, takes for who has a client certificate of
# etcd: a tunnel to its pods. See docs/access.md.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: kubectl-etcd-backup
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: kubectl-etcd-backup
  namespace: kube-system
rules:
- apiGroups: [""]
  resources: [pods]
  verbs: [list]  # to find etcd
- apiGroups: [""]
  resources: [pods/portforward]
  verbs: [create]  # the tunnel
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: kubectl-etcd-backup
  namespace: kube-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: kubectl-etcd-backup
subjects:
- kind: ServiceAccount
  name: kubectl-etcd-backup
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: kubectl-etcd-backup
rules:
- apiGroups: [""]
  resources: [nodes]
  verbs: [get]  # which nodes are control plane nodes, and whether they are ready
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: kubectl-etcd-backup
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: kubectl-etcd-backup
subjects:
- kind: ServiceAccount
  name: kubectl-etcd-backup
  namespace: kube-system
