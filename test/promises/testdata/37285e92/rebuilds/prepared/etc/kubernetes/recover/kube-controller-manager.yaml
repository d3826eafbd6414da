# by hand
apiVersion: v1
kind: Pod
metadata:
  name: kube-controller-manager
spec:
  containers:
  - command:
    - kube-controller-manager
    - --bind-address=127.0.0.1
    image: registry.k8s.io/kube-controller-manager:v1.37.2
    name: kube-controller-manager
