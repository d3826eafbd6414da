metadata:
  labels:
    app.kubernetes.io/managed-by: kubectl-etcd
    app.kubernetes.io/name: kubectl-etcd-relay
  name: kubectl-etcd-relay-abc
  namespace: kube-system
spec:
  activeDeadlineSeconds: 3630
  automountServiceAccountToken: false
  containers:
  - args:
    - relay
    - --caller=sha256/AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=
    - --lifetime=1h0m0s
    - --cacert=/etcd/ca
    - --cert=/etcd/cert
    - --key=/etcd/key
    - --member=10.0.0.1:2379
    - --peer=10.0.0.1:2380
    - --peer=10.0.0.2:2380
    image: example.com/relay@sha256:0
    imagePullPolicy: IfNotPresent
    name: relay
    resources:
      limits:
        memory: 512Mi
      requests:
        cpu: 10m
        memory: 32Mi
    securityContext:
      allowPrivilegeEscalation: false
      capabilities:
        drop:
        - ALL
      readOnlyRootFilesystem: true
      runAsGroup: 0
      runAsUser: 0
    terminationMessagePolicy: FallbackToLogsOnError
    volumeMounts:
    - mountPath: /etcd/ca
      name: ca
      readOnly: true
    - mountPath: /etcd/cert
      name: cert
      readOnly: true
    - mountPath: /etcd/key
      name: key
      readOnly: true
  dnsPolicy: Default
  enableServiceLinks: false
  nodeName: node0
  restartPolicy: Never
  securityContext:
    seLinuxOptions:
      type: spc_t
    seccompProfile:
      type: RuntimeDefault
  terminationGracePeriodSeconds: 1
  tolerations:
  - operator: Exists
  volumes:
  - hostPath:
      path: /etc/kubernetes/pki/etcd/ca.crt
      type: File
    name: ca
  - hostPath:
      path: /etc/kubernetes/pki/etcd/healthcheck-client.crt
      type: File
    name: cert
  - hostPath:
      path: /etc/kubernetes/pki/etcd/healthcheck-client.key
      type: File
    name: key
status: {}
