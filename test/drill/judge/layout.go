package judge

// Layout is how a distribution keeps etcd on its nodes.
type Layout string

// The layouts.
const (
	Kubeadm   Layout = "kubeadm"
	K3s       Layout = "k3s"
	Kubespray Layout = "kubespray"
)

// ActiveUnits has a file for each unit that a node's systemd runs, or restarts whenever it ends.
const ActiveUnits = "/run/lab/active"

// KubeletOff is a file with which a node boots without its kubelet, until systemctl starts that.
const KubeletOff = "/etc/kubelet-disabled"

const k3sServer = "/var/lib/rancher/k3s/server"

// DataDir returns etcd's data directory.
func (l Layout) DataDir() string {
	if l == K3s {
		return k3sServer + "/db/etcd"
	}
	return "/var/lib/etcd"
}

// Unit returns the service that runs etcd, or "" if a static pod does.
func (l Layout) Unit() string { return map[Layout]string{K3s: "k3s", Kubespray: "etcd"}[l] }

// places are a layout's files. Each string has paths or patterns, with spaces between them.
type places struct {
	ca, caKey    string // that sign etcd's clients
	pods         string // the names of the static pods
	settings     string // of the unit
	certificates string
	keys         string // that can't be made anew
}

func (l Layout) places() places {
	const (
		pki, ssl, tls = "/etc/kubernetes/pki/", "/etc/ssl/etcd/ssl/", k3sServer + "/tls/"
		controlPlane  = "kube-apiserver kube-controller-manager kube-scheduler"
		shared        = pki + "ca.* " + pki + "sa.* " + pki + "front-proxy-ca.* "
	)
	switch l {
	case K3s:
		return places{
			ca: tls + "etcd/server-ca.crt", caKey: tls + "etcd/server-ca.key", settings: "/etc/rancher/k3s/config.yaml /etc/rancher/k3s/config.yaml.d/*",
			certificates: tls + "*.crt " + tls + "etcd/*.crt",
			keys:         tls + "*-ca.* " + tls + "etcd/*-ca.* " + tls + "service.key " + k3sServer + "/token " + k3sServer + "/cred/encryption-config.json",
		}
	case Kubespray:
		return places{
			ca: ssl + "ca.pem", caKey: ssl + "ca-key.pem", pods: controlPlane, settings: "/etc/etcd.env",
			certificates: pki + "*.crt " + ssl + "*.pem", keys: shared + ssl + "ca*.pem",
		}
	}
	return places{
		ca: pki + "etcd/ca.crt", caKey: pki + "etcd/ca.key", pods: "etcd " + controlPlane,
		certificates: pki + "*.crt " + pki + "etcd/*.crt", keys: shared + pki + "etcd/ca.*",
	}
}
