//go:build e2e

package e2e

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// TestAgentJourney follows the README: one command, and a namespace that etcd has forgotten comes back. It needs a
// cluster, because pods, images and certificates are what can go wrong.
func TestAgentJourney(t *testing.T) {
	if readme := readFile(t, "../../README.md"); !strings.Contains(string(readme), "```\nkubectl etcd "+readmeInstall+"\n```") {
		t.Errorf("the README has no block with only %q", readmeInstall)
	}
	o := newOperator(t)
	o.run("status").wantStdout(t, "backup: none")
	untrusted := o.runIn(o.store.env()[:3], readmeInstall+" --yes")
	untrusted.wantExit(t, 1)
	untrusted.wantStderr(t, "nothing was changed", "--store-ca")
	o.run(readmeInstall).wantExit(t, 2) // there is no terminal to confirm at
	wantFiles(t, o.dir)
	wantNoAgent(t)

	o.install("-o wide").wantStdout(t, "creates archive-key.txt", "copies your keys", "kubectl-etcd-agent-sign-key",
		"an administrator of the cluster", "the same hash as on", "stored for node0, node1, node2",
		"archive-key.txt opens the backup", "ok: etcd is backed up to "+o.store.endpoint+"/bucket/etcd")
	o.runIn(nil, "agent status -o wide").wantStdout(t, "node2: ", "unchanged since")
	o.wantNodeFiles()
	o.runIn(nil, "status").wantStdout(t, "backup: up to ", "s ago in "+o.store.endpoint+"/bucket/etcd, proven ")
	o.runIn(nil, "status -o wide").wantStdout(t, "rebuild: keys and manifests are stored for node0, node1, node2")
	o.runIn(nil, "health --check H57 --sample 0 --fail-on warning -o wide").wantStdout(t, "ago in "+o.store.endpoint+"/bucket/etcd")
	if key := strings.TrimSpace(string(readFile(t, filepath.Join(o.dir, "archive-key.txt")))); strings.Contains(
		kubectl(t, "get", "daemonsets,secrets,configmaps", "-n", "kube-system", "-o", "yaml"), key[strings.LastIndex(key, "AGE-SECRET-KEY-"):]) {
		t.Error("the private key is in the cluster")
	}

	kubectl(t, "create", "namespace", "shop")
	deleteShop := func() {
		kubectl(t, "delete", "namespace", "shop", "--ignore-not-found", "--wait=false")
		kubectl(t, "wait", "--for=delete", "namespace/shop", "--timeout=1m", "--request-timeout=0")
	}
	t.Cleanup(deleteShop) // other journeys use that name too
	kubectl(t, "create", "secret", "generic", "-n", "shop", "password", "--from-literal=word=sesame")
	uids := func() string {
		return kubectl(t, "get", "-n", "shop", "namespace/shop", "secret/password", "-o", "jsonpath={.items[*].metadata.uid}")
	}
	before := uids()
	deleteShop()
	forgotten := o.note(node(t, "node0"), true)
	o.awaitStored(forgotten)
	if _, err := member(t, "etcd-node0").Raw().Compact(t.Context(), forgotten, clientv3.WithCompactPhysical()); err != nil {
		t.Fatal(err)
	}
	back := o.runIn(nil, "undelete namespace/shop --identity archive-key.txt --yes --wait 0 -o wide") // it needs neither the location nor the store's keys
	back.wantExit(t, 0)
	back.wantStderr(t, "it is read from the archive")
	if after := uids(); after != before {
		t.Errorf("the UIDs are %s, and were %s", after, before)
	}
	o.wantExact(1)

	o.run("agent uninstall --yes").wantStdout(t, "ok: the agent is removed")
	wantNoAgent(t)
	o.run("verify --archive s3://bucket/etcd --identity archive-key.txt").wantExit(t, 0)
	// The key file has the location, the server and its CA.
	alone := o.runIn(o.store.env()[:2], "verify --identity archive-key.txt -o wide")
	alone.wantExit(t, 0)
	alone.wantStderr(t, "archive-key.txt names")
	alone.wantStdout(t, "written by SHA256:")
}

// wantNodeFiles checks that the key opens one version of each node's files, which has the node's own keys.
func (o *operator) wantNodeFiles() {
	t := o.t
	t.Helper()
	identities, _, err := store.ReadKeyFile(filepath.Join(o.dir, "archive-key.txt"), nil)
	if err != nil {
		t.Fatal(err)
	}
	bucket, err := store.OpenBucket(t.Context(), filepath.Join(o.store.Dir, "bucket", "etcd"), false)
	if err != nil {
		t.Fatal(err)
	}
	defer bucket.Close()
	ids, err := store.Archives(t.Context(), bucket)
	if err != nil || len(ids) != 1 {
		t.Fatalf("the archives are %v: %v", ids, err)
	}
	archive, err := store.NewArchive(bucket, ids[0], store.Keys{Identities: identities})
	if err != nil {
		t.Fatal(err)
	}
	all, err := nodefiles.List(t.Context(), archive)
	if err != nil || len(all) != len(shared.Nodes()) {
		t.Fatalf("the node files are %v: %v", all, err)
	}
	for _, stored := range all {
		set, err := nodefiles.Open(t.Context(), archive, stored)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"/etc/kubernetes/pki/ca.key", "/etc/kubernetes/pki/etcd/peer.key", nodefiles.KubeletFlags} {
			file, _ := set.File(name)
			shell(t, node(t, stored.Node), fmt.Sprintf("sha256sum %s | grep %x", name, sha256.Sum256(file.Data)))
		}
	}
}

// TestRecoverFromTheAgent goes back a minute right after the agent was installed, with only the key file.
func TestRecoverFromTheAgent(t *testing.T) {
	kubectl(t, "create", "configmap", "-n", "default", "before")
	t.Cleanup(func() { kubectl(t, "delete", "configmap", "-n", "default", "before", "after", "--ignore-not-found") })
	time.Sleep(time.Minute) // so that it is older than a minute
	o := newOperator(t)
	o.install("")
	t.Cleanup(func() { // uninstall doesn't remove the program if the restored state has no agent
		for _, n := range shared.Nodes() {
			_, _ = n.Run(context.WithoutCancel(t.Context()), "cd /var/lib/kubectl-etcd && ls | grep -E '^[0-9a-f]{64}$' | xargs rm -rf")
		}
	})
	o.runIn(nil, "backups").wantStdout(t, "can be restored up to 20")
	kubectl(t, "delete", "configmap", "-n", "default", "before")
	kubectl(t, "create", "configmap", "-n", "default", "after")

	got := o.runIn(nil, "recover --at 1m --identity archive-key.txt --yes -o wide")
	t.Logf("%s%s", got.stderr, got.stdout)
	got.wantExit(t, 0)
	got.wantStderr(t, "using the archive that the agent of", "using the keys for the store in Secret")
	wantRecovered(t, got.stdout)
	forgetRecoveries(t)
	wantConfigMap(t, "before", true)
	wantConfigMap(t, "after", false)
}

// wantNoAgent checks that nothing of an agent is in the cluster or on the nodes.
func wantNoAgent(t *testing.T) {
	t.Helper()
	if left := kubectl(t, "get", "daemonsets,deployments,cronjobs,secrets,pods", "-A", "-o", "name"); strings.Contains(left, "kubectl-etcd-agent") {
		t.Errorf("these objects exist:\n%s", left)
	}
	for _, n := range shared.Nodes() {
		shell(t, n, "! ls /var/lib/kubectl-etcd | grep -E '^[0-9a-f]{64}$'")
	}
}

// TestAgentChanges runs install again: for a setting, for a node without the program, and with wrong keys.
func TestAgentChanges(t *testing.T) {
	o := newOperator(t)
	o.install("--keep-last 7 --defrag --min-free 1KiB")
	defer underLoad(t)()
	o.note(node(t, "node0"), true)

	changed := o.runIn(nil, "agent install --flush 5s --yes") // the store and its keys are the agent's
	changed.wantExit(t, 0)
	changed.wantStdout(t, "plan: update", "flush: 5s (was ")
	if strings.Count(changed.stdout, "(was ") != 1 {
		t.Errorf("more than one setting changes:\n%s", changed.stdout)
	}
	o.runIn(nil, "agent install --dry-run -o wide").wantStdout(t, "the last 7 full backups", "within 5s", "the one in archive-key.txt", "17 3 * * 0")
	o.note(node(t, "node0"), true)

	late := node(t, "node2")
	shell(t, late, "rm -rf /var/lib/kubectl-etcd")
	kubectl(t, "delete", "-n", "kube-system", agentPod(t, late), "--wait=false")
	eventually(t, time.Minute, "status names the node", func() error {
		if got := o.run("agent status"); got.code != 3 || !strings.Contains(got.stdout, "the agent on node2 can't take over: it is starting, or its node lacks the program") || !strings.Contains(got.stdout, "agent install") {
			return errors.New(got.stdout)
		}
		return nil
	})
	o.run("agent install --yes").wantExit(t, 0)
	o.awaitState(time.Minute, "ok")

	kubectl(t, "create", "secret", "generic", "-n", "kube-system", "wrong", "--from-literal=AWS_ACCESS_KEY_ID=test", "--from-literal=AWS_SECRET_ACCESS_KEY=wrong", "--from-literal=AWS_ENDPOINT_URL="+o.store.endpoint)
	t.Cleanup(func() { kubectl(t, "delete", "secret", "-n", "kube-system", "wrong") })
	o.run("agent install --env-from wrong --yes").wantStderr(t, "SignatureDoesNotMatch", "nothing was changed")
	broken := o.run("agent install --env-from wrong --skip-store-check --yes")
	broken.wantExit(t, 1)
	broken.wantStderr(t, "the agent doesn't get ready", "SignatureDoesNotMatch")
	o.awaitState(time.Minute, "degraded") // the other two go on
	o.note(node(t, "node0"), true)
	o.run("agent install --copy-credentials --yes").wantExit(t, 0)
	o.note(node(t, "node0"), true)
	o.wantExact(1)

	kubectl(t, "create", "job", "-n", "kube-system", "--from=cronjob/kubectl-etcd-agent-defrag", "now")
	defer kubectl(t, "delete", "job", "-n", "kube-system", "now")
	kubectl(t, "wait", "-n", "kube-system", "--for=condition=complete", "--timeout=3m", "--request-timeout=0", "job/now")
	if log := kubectl(t, "logs", "-n", "kube-system", "job/now"); !strings.Contains(log, "node0") || !strings.Contains(log, "node1") || !strings.Contains(log, "node2") {
		t.Errorf("the defragmentation says %s", log)
	}
}

// TestAgentInAFolder ties the agent to one node, unless the nodes share the folder.
func TestAgentInAFolder(t *testing.T) {
	o := newOperator(t)
	const own = "/var/lib/etcd/archive.test" // inside a folder that test nodes don't share
	t.Cleanup(func() { _ = os.RemoveAll(node(t, "node0").Path(own)) })
	tied := o.run("agent install " + own + " --yes -o wide")
	tied.wantExit(t, 0)
	tied.wantStdout(t, "only node0 has an agent", "the same hash as on", "no private key was tried")
	if pods := kubectl(t, "get", "pods", "-n", "kube-system", "-l", agent.Selector, "-o", "jsonpath={.items[*].spec.nodeName}"); pods != "node0" {
		t.Errorf("the agents are on %s", pods)
	}
	common := filepath.Join(t.TempDir(), "archive") // the nodes see this machine's /tmp
	if got := o.run("agent install " + common + " --yes"); got.code != 0 || strings.Contains(got.stdout, "has an agent") {
		t.Errorf("exit %d: %s%s", got.code, got.stdout, got.stderr)
	}
	o.awaitState(time.Minute, "ok")
	o.run("verify --identity archive-key.txt").wantExit(t, 0)
	o.run("agent uninstall --yes").wantExit(t, 0)
	wantNoAgent(t)
}

// TestRelayWithoutAnImage uses the nodes' certificates with a build that knows no image.
func TestRelayWithoutAnImage(t *testing.T) {
	t.Cleanup(func() {
		for _, n := range shared.Nodes() {
			_, _ = n.Run(context.WithoutCancel(t.Context()), "rm -rf /var/lib/kubectl-etcd/????????????????*")
		}
	})
	file := filepath.Join(t.TempDir(), "snapshot.db")
	got := runWith(t, append(programEnv(t), "KUBECONFIG="+shared.Kubeconfig()), "backup", "--relay", "-f", file)
	got.wantExit(t, 0)
	got.wantStderr(t, "puts this program into /var/lib/kubectl-etcd")
	got.wantStdout(t, "ok: snapshot in")
	if left := kubectl(t, "get", "pods", "-n", "kube-system", "-l", "app.kubernetes.io/managed-by=kubectl-etcd", "-o", "name"); left != "" {
		t.Errorf("these pods are left: %s", left)
	}
}
