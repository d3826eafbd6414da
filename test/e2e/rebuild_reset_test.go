//go:build e2e

package e2e

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
	"github.com/kubectl-etcd/kubectl-etcd/test/cluster"
)

// TestRebuildAfterReset rotates the encryption key of a cluster of one node. Then it runs kubeadm reset twice, and rebuilds
// under the old name: first the state after the rotation, then the one before it, with a fault at each step.
func TestRebuildAfterReset(t *testing.T) {
	useOwnCluster(t, cluster.Options{Name: sharedOptions().Name + "-reset", Nodes: 1, Encrypted: true, Log: os.Stderr})
	n := node(t, "node0")
	must(t, n.InstallPackages(t.Context()))
	createSecret(t, "before", "key1")
	kubectl(t, "create", "configmap", "marker")
	o := newOperator(t)
	o.install("")
	const machine = "--ssh root@node0 --identity archive-key.txt --yes "
	latest, earlier := machine+"--latest", fmt.Sprint(machine, "--to-revision ", o.note(n, true))
	kubectl(t, "annotate", "node", n.Name, "cluster.x-k8s.io/cluster-name=shop", "cluster.x-k8s.io/owner-kind=KubeadmControlPlane", "cluster.x-k8s.io/owner-name=shop")
	owned := fmt.Sprint(machine, "--to-revision ", o.note(n, true))
	kubectl(t, "annotate", "node", n.Name, "cluster.x-k8s.io/cluster-name-", "cluster.x-k8s.io/owner-kind-", "cluster.x-k8s.io/owner-name-")
	rotateKey(t, n)
	createSecret(t, "after", "key2")
	o.awaitStored(o.note(n, true))
	files := o.awaitNodeFile(n, cluster.EncryptionConfig)
	o.wantRebuildPossible()

	o.wantRefusal(n, latest, "so it is a control plane node")
	spare := addMachine(t, "spare")
	o.wantRefusal(spare, "--ssh root@spare --identity archive-key.txt --yes --latest", "its etcd still answers")
	must(t, spare.Destroy(t.Context()))

	must(t, n.Reset(t.Context()))
	o.refusesWhatIsInTheWay(n, latest)
	o.refusesBadFiles(n, latest, files)
	o.wantRefusal(n, owned, "Cluster API")
	wantNeverEmpty := watchForEmptyEtcd(t, n, "marker")
	wantWords(t, o.rebuild(latest, 0).stdout, "ok: the control plane runs on node0")
	wantNeverEmpty()
	wantSecret(t, "before")
	wantSecret(t, "after")
	wantRotatingCertificate(t, n)
	kubectl(t, "create", "configmap", "since")
	wantWords(t, o.rebuild(latest, 0).stderr, "already rebuilt")
	wantConfigMap(t, "since", true)
	o.awaitState(3*time.Minute, "ok") // its program has outlasted the reset

	must(t, n.Reset(t.Context()))
	refused := o.wantRefusal(n, earlier, cluster.EncryptionConfig+" differs")
	_, advice, _ := strings.Cut(refused.stderr, "keep it under another name: ")
	advice, _, _ = strings.Cut(advice, "\n")
	shell(t, n, advice)
	wantNeverEmpty = watchForEmptyEtcd(t, n, "marker")
	o.interruptRebuild(n, earlier)
	wantWords(t, o.rebuild(earlier, 0).stdout, "ok: the control plane runs on node0")
	wantNeverEmpty()
	waitReady(t)
	wantSecret(t, "before")
	if after := kubectl(t, "get", "secret", "after", "--ignore-not-found"); after != "" {
		t.Errorf("a later Secret is there: %s", after)
	}
	wantRotatingCertificate(t, n)
}

// rotateKey encrypts all Secrets with key2, and removes key1, as in Kubernetes' documentation.
func rotateKey(t *testing.T, n *cluster.Node) {
	t.Helper()
	must(t, n.SetEncryptionKeys("key2", "key1"))
	must(t, n.Kill(t.Context(), cluster.APIServer))
	waitReady(t)
	shell(t, n, "kubectl get secrets -A -o json | kubectl replace -f -")
	must(t, n.SetEncryptionKeys("key2"))
}

// awaitNodeFile waits until the newest files in the archive have a file as the node has it, and returns them.
func (o *operator) awaitNodeFile(n *cluster.Node, path string) (set *nodefiles.Set) {
	o.t.Helper()
	want := readFile(o.t, n.Path(path))
	eventually(o.t, 5*time.Minute, "the agent has stored "+path, func() error {
		tar := filepath.Join(o.t.TempDir(), "files.tar")
		o.run("export --identity archive-key.txt --node-files-out "+tar).wantExit(o.t, 0)
		var err error
		set, err = nodefiles.ReadTar(bytes.NewReader(readFile(o.t, tar)))
		must(o.t, err)
		if file, _ := set.File(path); !bytes.Equal(file.Data, want) {
			time.Sleep(2 * time.Second) // the agent looks once a minute
			return fmt.Errorf("it has %q", file.Data)
		}
		return nil
	})
	return set
}
