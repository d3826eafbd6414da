apiVersion: v1
kind: Pod
metadata:
  name: kube-scheduler
spec:
  containers:
  - command:
    - kube-scheduler
    - --bind-address=0.0.0.0
    image: registry.k8s.io/kube-scheduler:v1.37.2
    name: kube-scheduler
