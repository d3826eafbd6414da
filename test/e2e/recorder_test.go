//go:build e2e

package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster"
)

const (
	installRecorder = "agent install s3://bucket/prod --through-api --image " + relayImageName
	recorderPods    = "app.kubernetes.io/name=kubectl-etcd-recorder"
)

// shopBefore and shopAfter are two versions of an application. Applying the second with --prune changes, deletes and creates objects.
const (
	shopBefore = `
{apiVersion: example.com/v1, kind: Thing, metadata: {name: one, labels: {app: shop}}, spec: {size: 1}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: prices, labels: {app: shop}}, data: {tea: "3", cake: "4"}}
---
{apiVersion: v1, kind: Secret, metadata: {name: payment, labels: {app: shop}}, stringData: {token: only-copy}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, labels: {app: shop}}, spec: {ports: [{port: 80}], selector: {app: web}}}
`
	shopAfter = `
{apiVersion: v1, kind: ConfigMap, metadata: {name: prices, labels: {app: shop}}, data: {tea: "0"}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: stray, labels: {app: shop}}}
`
)

// twoVersions prefers another version than the one that it stores.
const twoVersions = `{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: things.example.com},
  spec: {group: example.com, scope: Namespaced, names: {kind: Thing, plural: things}, versions: [
    {name: v1, served: true, storage: true, schema: &any {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}},
    {name: v2, served: true, storage: false, schema: *any}]}}`

// TestRecorder is a day on a cluster whose etcd is hidden: the agent is installed, an accident happens, much else follows, and the
// accident is undone long after the API server has forgotten it.
func TestRecorder(t *testing.T) {
	useOwnCluster(t, cluster.Options{Name: sharedOptions().Name + "-hidden", Workers: 1, Hidden: true, Log: os.Stderr})
	loadRelayImage(t)
	o := &operator{t: t, store: startLabStore(t), dir: t.TempDir()}
	t.Cleanup(func() {
		if t.Failed() {
			logs, _ := tryKubectl("logs", "-n", "kubectl-etcd", "-l", recorderPods, "--prefix", "--tail=60")
			t.Logf("the agent's log:\n%s", logs)
		}
	})
	kubectl(t, "create", "namespace", "shop")
	kubectl(t, "create", "namespace", "busy")
	kubectl(t, "apply", "-f", tempManifest(t, twoVersions))
	kubectl(t, "wait", "--for=condition=Established", "crd/things.example.com")
	applyShop(t, shopBefore)

	o.expect("status", 0, "EKS hides its etcd", "database", "--through-api")
	o.run("agent install s3://bucket/prod --yes").wantStderr(t, "--through-api")
	o.run("agent install s3://missing/prod --through-api --yes --image "+relayImageName).wantStderr(t, "nothing was changed")
	if _, err := tryKubectl("get", "namespace", "kubectl-etcd"); err == nil {
		t.Error("a wrong store has left a namespace")
	}
	o.expect(installRecorder+" --yes", 0, "can read every Secret", "--leave-out", "no backup of etcd")

	want := dumpShop(t)
	applyShop(t, shopAfter, "--prune", "-l", "app=shop", "--prune-allowlist=core/v1/Secret", "--prune-allowlist=core/v1/Service",
		"--prune-allowlist=example.com/v1/Thing")
	o.spendADay()

	var actions struct{ Actions []struct{ ID string } }
	o.expect("history -n shop --identity archive-key.txt -o json", 0).decode(t, &actions)
	if len(actions.Actions) != 1 {
		t.Fatalf("the accident is not one action: %+v", actions)
	}
	forgotten := o.runIn(nil, "undo "+actions.Actions[0].ID+" --yes")
	if forgotten.wantStderr(t, "--identity"); forgotten.code == 0 {
		t.Error("the API server still had the accident")
	}
	o.runIn(nil, "undo "+actions.Actions[0].ID+" --identity archive-key.txt --yes").wantExit(t, 0) // the agent gives the way to the store
	if diff := cmp.Diff(want, dumpShop(t)); diff != "" {
		t.Errorf("the namespace differs from the dump (-before +after):\n%s", diff)
	}

	o.expect("status", 0, "recording", "for undo")
	o.expect("top", 0, "configmaps")
	o.expect("verify --identity archive-key.txt", 0)
	o.run("export --latest -f etcd.db --no-encryption --identity archive-key.txt").wantStderr(t, "no backup of etcd")
	kubectl(t, "scale", "deployment", "-n", "kubectl-etcd", "--all", "--replicas=0")
	o.awaitRecording("stopped")
	o.expect("status --fail-on warning", 3, "the recording is stopped")
	o.expect("agent install --through-api --leave-out Secret --yes", 0, "left out secrets")
	time.Sleep(15 * time.Second)
	o.run("at 12s --identity archive-key.txt -- kubectl get secrets -n shop").wantStderr(t, "not recorded")
	o.checkUninstallWaits()
	o.expect("agent uninstall --through-api --yes", 0)
	o.expect(installRecorder+" --dry-run", 0, "left out secrets")
	if left := kubectl(t, "get", "deployments,secrets,clusterroles,clusterrolebindings", "-A", "-o", "name"); strings.Contains(left, "kubectl-etcd") {
		t.Errorf("uninstall has left objects:\n%s", left)
	}
	o.expect("history -n shop --identity archive-key.txt", 0, actions.Actions[0].ID) // the key file still names the archive
}

// spendADay makes changes in another namespace, with two restarts of the API server, a lost pod, an update, and a compaction.
func (o *operator) spendADay() {
	t, control := o.t, shared.Nodes()[0]
	restart := func() {
		if err := control.Kill(t.Context(), cluster.APIServer); err != nil {
			t.Fatal(err)
		}
		eventually(t, 3*time.Minute, "the API server is back", func() error { _, err := tryKubectl("get", "--raw", "/readyz"); return err })
	}
	losePod := func() { kubectl(t, "delete", "pods", "-n", "kubectl-etcd", "-l", recorderPods) }
	update := func() { o.expect("agent install --through-api --keep-within 7d --yes", 0, "keep-within: 7d") }
	for round, event := range []func(){restart, losePod, restart, update} {
		var objects strings.Builder
		for i := range 250 {
			fmt.Fprintf(&objects, "---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: c%d}, data: {round: '%d'}}\n", i, round)
		}
		kubectl(t, "apply", "--server-side", "-n", "busy", "-f", tempManifest(t, objects.String()))
		event()
		o.awaitRecording("ok")
	}
	member := memberAt(t, control).Raw()
	head, err := member.Get(t.Context(), "/none")
	if err == nil {
		_, err = member.Compact(t.Context(), head.Header.Revision, clientv3.WithCompactPhysical())
	}
	if err != nil {
		t.Fatal(err)
	}
}

// expect runs a command line, and checks its exit code and its output.
func (o *operator) expect(line string, code int, parts ...string) result {
	o.t.Helper()
	got := o.run(line)
	o.t.Logf("$ %s\n%s%s", line, got.stderr, got.stdout)
	got.wantExit(o.t, code)
	got.want(o.t, "the output", strings.Join(strings.Fields(got.stdout+got.stderr), " "), parts)
	return got
}

func (o *operator) awaitRecording(state string) {
	o.t.Helper()
	eventually(o.t, 3*time.Minute, "the recording is "+state, func() error {
		if got := o.run("agent status -o jsonpath={.items[*].state}"); strings.TrimSpace(got.stdout) != state {
			return errors.New(got.stdout + got.stderr)
		}
		return nil
	})
}

func applyShop(t *testing.T, manifest string, flags ...string) {
	t.Helper()
	kubectl(t, append([]string{"apply", "-n", "shop", "-f", tempManifest(t, manifest)}, flags...)...)
}

func tempManifest(t *testing.T, manifest string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "objects.yaml")
	writeFile(t, path, "---\n"+manifest)
	return path
}

// shopObject is what an undo must give back of an object. A copy has another UID.
type shopObject struct {
	Kind     string
	Metadata struct {
		Name   string
		Labels map[string]string
	}
	Data, Spec json.RawMessage
}

func dumpShop(t *testing.T) []shopObject {
	t.Helper()
	var list struct{ Items []shopObject }
	if err := json.Unmarshal([]byte(kubectl(t, "get", "configmaps,secrets,services,things", "-n", "shop", "-o", "json")), &list); err != nil {
		t.Fatal(err)
	}
	return list.Items
}

// checkUninstallWaits takes the store away. The agent can't be removed until that has taken its changes.
func (o *operator) checkUninstallWaits() {
	const plan = "agent uninstall --through-api --dry-run"
	await := func(what string, refused bool) {
		eventually(o.t, 3*time.Minute, what, func() error {
			if got := o.run(plan); (got.code != 0) != refused {
				return fmt.Errorf("the exit code is %d", got.code)
			}
			return nil
		})
	}
	o.store.away.Store(true)
	await("uninstall refuses", true)
	o.run(plan).wantStderr(o.t, "wait for the store")
	o.expect(plan+" --overrule data-loss", 0)
	o.store.away.Store(false)
	await("the changes are stored", false)
}
