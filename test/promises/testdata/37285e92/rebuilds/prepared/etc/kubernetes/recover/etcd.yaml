apiVersion: v1
kind: Pod
metadata:
  name: etcd
spec:
  containers:
  - command:
    - etcd
    - --name=new
    - --data-dir=/var/lib/etcd
    - --initial-advertise-peer-urls=https://10.0.0.2:2380
    - --initial-cluster=new=https://10.0.0.2:2380
    - --listen-peer-urls=https://10.0.0.2:2380
    - --listen-client-urls=https://127.0.0.1:2379,https://10.0.0.2:2379
    - --listen-metrics-urls=http://127.0.0.1:2381
    image: registry.k8s.io/etcd:v1.37.2
    name: etcd
    resources: {}
status: {}
