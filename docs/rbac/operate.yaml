# Back up, maintain and recover etcd, also without a certificate (--relay, --helper). These rights
# amount to root on the control plane nodes. docs/access.md lists the commands that need more.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: kubectl-etcd-operate
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: kubectl-etcd-operate
  namespace: kube-system
rules:
- apiGroups: [""]
  resources: [pods]
  verbs: [list, create, get, delete]  # to find etcd; the relays' pods, which go with the command
- apiGroups: [""]
  resources: [pods/log]
  verbs: [get]  # a relay's key
- apiGroups: [""]
  resources: [pods/portforward]
  verbs: [create]  # the tunnel
- apiGroups: [""]
  resources: [pods/exec]
  verbs: [create]  # to ask etcdctl in etcd's pods
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: kubectl-etcd-operate
  namespace: kube-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: kubectl-etcd-operate
subjects:
- kind: ServiceAccount
  name: kubectl-etcd-operate
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: kubectl-etcd-operate
rules:
- apiGroups: [""]
  resources: [nodes]
  verbs: [get]  # which nodes are control plane nodes, and whether they are ready
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: kubectl-etcd-operate
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: kubectl-etcd-operate
subjects:
- kind: ServiceAccount
  name: kubectl-etcd-operate
  namespace: kube-system
