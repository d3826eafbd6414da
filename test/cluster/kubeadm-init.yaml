apiVersion: {{.API}}
kind: InitConfiguration
localAPIEndpoint: {advertiseAddress: {{.Node.IP}}, bindPort: 6443}
bootstrapTokens: [{token: {{.Token}}}]
certificateKey: "{{.CertificateKey}}"
patches: {directory: {{.Patches}}}
nodeRegistration: {{template "registration" .}}
---
apiVersion: {{.API}}
kind: ClusterConfiguration
kubernetesVersion: v{{.Release.Kubernetes}}
controlPlaneEndpoint: {{.Endpoint}}
networking: {podSubnet: 10.244.0.0/16}
# An API server whose etcd is stopped keeps its kubelet in the deletion of a mirror pod for as
# long as a request may take, by default 34 s at a time, and that kubelet starts nothing meanwhile.
apiServer: {certSANs: [127.0.0.1, localhost], extraArgs: {{.Args "request-timeout" "10s"}} }
etcd: {local: {imageTag: {{.EtcdTag}}, dataDir: /var/lib/etcd}}
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
{{if .Has "1.31"}}failCgroupV1: false{{end}}
cgroupDriver: cgroupfs
# The node's disk is the host's: it is not the node's to account for or to clean.
localStorageCapacityIsolation: false
imageGCHighThresholdPercent: 100
evictionHard: {memory.available: 50Mi, nodefs.available: "1%", imagefs.available: "1%", nodefs.inodesFree: "0%"}
failSwapOn: false
# An API server that has just started denies what its RBAC will allow in a moment; a kubelet
# would keep that for 30 s.
authorization: {mode: Webhook, webhook: {cacheUnauthorizedTTL: 1s}}
syncFrequency: 5s
fileCheckFrequency: 1s
{{if .Has "1.32" -}}
# Tests kill things on purpose, again and again.
crashLoopBackOff: {maxContainerRestartPeriod: 1s}
{{if not (.Has "1.35")}}featureGates: {KubeletCrashLoopBackOffMax: true}{{end}}
{{- end}}
