apiVersion: {{.API}}
kind: JoinConfiguration
# By token alone, a node waits 10 s for the controller-manager to sign for the cluster.
discovery: {file: {kubeConfigPath: {{.Discovery}}}, tlsBootstrapToken: {{.Token}}}
controlPlane: {localAPIEndpoint: {advertiseAddress: {{.Node.IP}}, bindPort: 6443}, certificateKey: "{{.CertificateKey}}"}
patches: {directory: {{.Patches}}}
nodeRegistration: {{template "registration" .}}
{{define "registration"}}
  name: {{.Node.Name}}
  criSocket: unix:///run/containerd/containerd.sock
  imagePullPolicy: IfNotPresent
  ignorePreflightErrors: [all]
  # No taint: on control-plane nodes alone, test pods have nowhere else to go.
  taints: []
  kubeletExtraArgs: {{.Args "node-ip" .Node.IP}}
{{- end}}
