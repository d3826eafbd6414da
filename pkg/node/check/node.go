package check

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// Kubernetes is the folder in which kubeadm keeps a node's manifests and certificates.
const Kubernetes = "/etc/kubernetes"

// KubeletHealth is where a kubelet reports its health by default.
const KubeletHealth = "http://" + kubeletAddress + "/healthz"

// Node says where a machine keeps its member's files, and how it runs the control plane. Journals store it.
type Node struct {
	Member     string   `json:"member"`     // the name of its etcd member
	Host       string   `json:"host"`       // where the other members reach it
	PeerURLs   []string `json:"peerURLs"`   // of that member
	DataDir    string   `json:"dataDir"`    // of etcd
	Kubernetes string   `json:"kubernetes"` // the folder that has the journal, and kubeadm's manifests and pki
	Health     string   `json:"health"`     // the URL where etcd reports its health
	APIServer  string   `json:"apiServer"`  // the address of the node's own API server
	Kubelet    string   `json:"kubelet"`    // the URL where the kubelet reports its health

	LogDir string `json:"logDir,omitempty"` // of etcd's --wal-dir; empty if the log is where it usually is

	// Kind is that of [Node.Runner], and Service is zero with static pods. Neither leaves the node.
	Kind    node.Kind    `json:"-"`
	Service node.Service `json:"-"`

	// Settings are those of a service, with the place of each. Journals lack them.
	Settings discover.Settings `json:"-"`

	heldIn  string                      // as in [node.StaticPods]
	clients []discover.CertificateFiles // for etcd, the best first
}

// RecoveryTest reports whether a recovery is under way on the node with this folder /etc/kubernetes. Only the journal of
// package recover shows that.
type RecoveryTest func(kubernetes string) (underWay bool, err error)

// Runner returns how this node runs its control plane. It works only on that node.
func (n *Node) Runner() node.Host {
	if n.Kind == node.Pods {
		return node.StaticPods{Kubernetes: n.Kubernetes, HeldIn: n.heldIn}
	}
	host, err := n.Kind.Host(n.Kubernetes, n.Service)
	if err != nil {
		panic(err) // the reader of a journal has refused it
	}
	return host
}

// Name returns the name of the node in Kubernetes.
func (n *Node) Name() string { return cmp.Or(n.Service.Node, n.Member) }

// File returns the path on this node that a part's flag names. It is empty if the flag is not set, or the node lacks the part.
func (n *Node) File(part node.Part, flag string) string {
	file, _ := n.Runner().File(part, flag)
	return file
}

// EtcdCA returns the file with the certificate of etcd's CA.
func (n *Node) EtcdCA() string { return n.Runner().Keys().EtcdCA }

// KubernetesCA returns the file with the certificate of Kubernetes' CA.
func (n *Node) KubernetesCA() string {
	return cmp.Or(n.File(node.ControllerManager, "root-ca-file"), n.File(node.APIServer, "client-ca-file"), filepath.Join(n.Kubernetes, "pki", "ca.crt"))
}

// Encryption returns the path of the encryption config of this node's API server, and its keys. The path is empty if
// there is no config.
func (n *Node) Encryption() (file string, keys registry.Keys, err error) {
	file, err = n.Runner().File(node.APIServer, "encryption-provider-config")
	if file == "" {
		return "", nil, err
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return file, nil, err
	}
	keys, err = registry.ParseProviders(text)
	if err != nil {
		err = fmt.Errorf("%s: %w", file, err)
	}
	return file, keys, err
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
