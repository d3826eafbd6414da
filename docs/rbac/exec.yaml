# Exec into the etcd pods, which "kubectl etcd status" needs without a certificate. It also allows WRITING to etcd.
# See docs/access.md for what it gives away, and for how to bind a person instead.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: kubectl-etcd-exec
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: kubectl-etcd-exec
  namespace: kube-system
rules:
- apiGroups: [""]
  resources: [pods]
  verbs: [list]  # to find etcd
- apiGroups: [""]
  resources: [pods/exec]
  verbs: [create]  # to ask etcdctl in its pods
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: kubectl-etcd-exec
  namespace: kube-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: kubectl-etcd-exec
subjects:
- kind: ServiceAccount
  name: kubectl-etcd-exec
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: kubectl-etcd-exec
rules:
- apiGroups: [""]
  resources: [nodes]
  verbs: [get]  # which nodes are control plane nodes, and whether they are ready
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: kubectl-etcd-exec
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: kubectl-etcd-exec
subjects:
- kind: ServiceAccount
  name: kubectl-etcd-exec
  namespace: kube-system
