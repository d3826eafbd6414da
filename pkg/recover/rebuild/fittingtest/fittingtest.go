// Package fittingtest makes the files and the data of a small kubeadm cluster, which fit each other.
package fittingtest

import (
	"crypto/x509"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/keyutil"

	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
)

// SecretKey is the key of the cluster's encrypted Secret.
const SecretKey = "/registry/secrets/shop/password"

// Cluster has files by their paths below /etc/kubernetes, and values by their keys in etcd.
type Cluster struct{ Files, Data map[string]string }

// New returns a cluster of Kubernetes 1.37 with new CAs, and one Secret that is encrypted at rest.
func New(t testing.TB) *Cluster {
	t.Helper()
	c := &Cluster{Files: map[string]string{"enc.yaml": registrytest.EncryptionConfig}}
	for _, name := range []string{"ca", "front-proxy-ca", "etcd/ca"} {
		c.Files["pki/"+name+".crt"], c.Files["pki/"+name+".key"] = CA(t, time.Now().Add(24*time.Hour))
	}
	c.Files["pki/sa.pub"], c.Files["pki/sa.key"] = CA(t, time.Now()) // API servers accept a certificate as the public key
	for _, part := range []string{"etcd", "kube-controller-manager", "kube-scheduler"} {
		c.Files["manifests/"+part+".yaml"] = Manifest(part, "v1.37.2")
	}
	c.Files["manifests/kube-apiserver.yaml"] = Manifest("kube-apiserver", "v1.37.2", "--encryption-provider-config=/etc/kubernetes/enc.yaml",
		"--service-account-key-file=/etc/kubernetes/pki/sa.pub", "--service-account-signing-key-file=/etc/kubernetes/pki/sa.key")
	c.Data = map[string]string{
		"/registry/namespaces/kube-system": string(registrytest.Stored(t, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "kube-system", UID: "u"}})),
		"/registry/minions/node0":          string(registrytest.Stored(t, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "node0"}})),
		SecretKey:                          string(registrytest.Encrypted(t, SecretKey, registrytest.Stored(t, &corev1.Secret{}))),
	}
	c.SetConfigMap(t, "kube-system/kubeadm-config", "ClusterConfiguration", "kubernetesVersion: v1.37.2\ncontrolPlaneEndpoint: api.test:6443\n")
	c.SetConfigMap(t, "kube-system/kubelet-config", "kubelet", "maxPods: 77\n")
	c.SetConfigMap(t, "kube-system/kube-root-ca.crt", "ca.crt", c.Files["pki/ca.crt"])
	return c
}

// SetConfigMap stores the ConfigMap NAMESPACE/NAME with one entry.
func (c *Cluster) SetConfigMap(t testing.TB, name, key, text string) {
	t.Helper()
	c.Data["/registry/configmaps/"+name] = string(registrytest.Stored(t, &corev1.ConfigMap{Data: map[string]string{key: text}}))
}

// Set returns the files as they are now.
func (c *Cluster) Set(node string, at time.Time) *nodefiles.Set {
	set := &nodefiles.Set{Node: node, Time: at}
	for _, name := range slices.Sorted(maps.Keys(c.Files)) {
		set.Files = append(set.Files, nodefiles.File{Path: "/etc/kubernetes/" + name, Mode: 0o600, Data: []byte(c.Files[name])})
	}
	return set
}

// Manifest returns a static pod.
func Manifest(part, tag string, flags ...string) string {
	return fmt.Sprintf("kind: Pod\nspec:\n  containers:\n  - image: registry.test:5000/%s:%s\n    command: [%s]\n", part, tag, strings.Join(append([]string{part}, flags...), ", "))
}

// CA returns a new certificate and its key, as PEM.
func CA(t testing.TB, notAfter time.Time) (cert, key string) {
	t.Helper()
	pair := certs.SelfSign(&x509.Certificate{NotAfter: notAfter, IsCA: true, BasicConstraintsValid: true}, certs.NewKey())
	keyPEM, err := keyutil.MarshalPrivateKeyToPEM(pair.Key) // as kubeadm writes it
	if err != nil {
		t.Fatal(err)
	}
	return string(pair.CertPEM), string(keyPEM)
}
