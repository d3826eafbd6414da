package recover

import (
	"encoding/base64"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
)

func TestBackupWithoutACA(t *testing.T) {
	t.Parallel()
	client, n := etcdtest.Start(t, 1, etcdtest.Options{}).Open(0).Raw(), &Node{nodecheck.Node{DataDir: t.TempDir(), Kubernetes: t.TempDir()}}
	write(t, client, namespaceKeys+"default", kubeadmKeys+"x", usualPrefix+"configmaps/kube-system/kube-root-ca.crt")
	review, err := n.Review(t.Context(), takeSnapshot(t, client))
	if err != nil || !strings.Contains(strings.Join(warning.Strings(review.Cautions), ""), "its CA was not compared") {
		t.Errorf("the review is %+v, %v", review, err)
	}
}

// TestOtherOrigin has a node with a new CA, on which an upgrade has dropped the encryption config.
func TestOtherOrigin(t *testing.T) {
	t.Parallel()
	client := etcdtest.Start(t, 1, etcdtest.Options{}).Open(0).Raw()
	write(t, client, namespaceKeys+"default", kubeadmKeys+"x")
	token := base64.RawURLEncoding.EncodeToString([]byte(`{"kid":"signer"}`)) + ".claims.signature"
	for key, object := range map[string]runtime.Object{
		"configmaps/kube-system/kubeadm-config":   &corev1.ConfigMap{Data: map[string]string{"ClusterConfiguration": "kubernetesVersion: v1.33.4"}},
		"configmaps/kube-system/kube-root-ca.crt": &corev1.ConfigMap{Data: map[string]string{"ca.crt": string(certs.NewAuthority("old").CertPEM)}},
		"secrets/shop/token":                      &corev1.Secret{Type: corev1.SecretTypeServiceAccountToken, Data: map[string][]byte{"token": []byte(token)}},
		"minions/worker":                          &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "worker"}, Status: corev1.NodeStatus{NodeInfo: corev1.NodeSystemInfo{KubeletVersion: "v1.34.3"}}},
	} {
		if _, err := client.Put(t.Context(), usualPrefix+key, string(registrytest.Stored(t, object))); err != nil {
			t.Fatal(err)
		}
	}
	const secret = usualPrefix + "secrets/shop/password"
	if _, err := client.Put(t.Context(), secret, string(registrytest.Encrypted(t, secret, registrytest.Stored(t, &corev1.Secret{})))); err != nil {
		t.Fatal(err)
	}
	file, err := snapshot.Open(t.Context(), takeSnapshot(t, client))
	if err != nil {
		t.Fatal(err)
	}
	data, _ := os.ReadFile(file.Path)
	n := &Node{nodecheck.Node{Member: "node0", DataDir: t.TempDir(), Kubernetes: t.TempDir()}}
	put(t, n.DataDir, map[string]string{"recover/snapshot.db": string(data), "member/snap/db": string(data)})
	put(t, n.Kubernetes, map[string]string{
		"pki/ca.crt":                    string(certs.NewAuthority("new").CertPEM),
		"manifests/kube-apiserver.yaml": "kind: Pod\nspec: {containers: [{command: [kube-apiserver], image: 'kube-apiserver:v1.34.3'}]}",
	})

	if review, err := n.Review(t.Context(), file.Path); err != nil || !review.Foreign || strings.Contains(strings.Join(warning.Strings(review.Cautions), ""),
		"its CA") {
		t.Errorf("the review is %+v, %v", review, err)
	}
	needs, err := n.needsOf(t.Context(), file.Path)
	var got []string
	for _, o := range n.Lacks(needs) {
		got = append(got, o.Member+" "+string(o.Kind))
	}
	if want := []string{"node0 ca", "node0 version", "worker version", "node0 encryption-key"}; err != nil || !slices.Equal(got, want) || len(needs.Origin.Signers) != 1 {
		t.Errorf("the obstacles are %q, want %q: %v, %q", got, want, err, needs.Origin.Signers)
	}

	// A node that is only told the plan refuses it too. Once both are overruled, it gets as far as the key.
	for want, overruled := range map[string][]nodecheck.ObstacleKind{
		"--overrule ca,version": nil, "--overrule version": {nodecheck.CAKind}, "needs the encryption key": {nodecheck.CAKind, nodecheck.VersionKind},
	} {
		members := []restore.Target{{Name: "node0", PeerURLs: []string{"https://10.0.0.1:2380"}}}
		_, err := (&run{Node: n, journal: &Journal{}}).prepare(t.Context(), &Plan{ID: "id", SHA256: file.SHA256, Members: members, Overruled: overruled})
		if !errors.As(err, new(refusal)) || !strings.Contains(err.Error(), want) {
			t.Errorf("with %q overruled: %v", overruled, err)
		}
	}
}
