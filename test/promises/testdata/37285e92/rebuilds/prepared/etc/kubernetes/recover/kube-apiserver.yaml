apiVersion: v1
kind: Pod
metadata:
  name: kube-apiserver
spec:
  containers:
  - command:
    - kube-apiserver
    - --advertise-address=10.0.0.2
    - --etcd-servers=https://127.0.0.1:2379
    - --service-account-issuer=https://10.0.0.1:6443
    - --encryption-provider-config=/etc/kubernetes/enc/enc.yaml
    image: registry.k8s.io/kube-apiserver:v1.37.2
    livenessProbe:
      httpGet:
        host: 10.0.0.2
        port: 6443
    name: kube-apiserver
    resources: {}
status: {}
