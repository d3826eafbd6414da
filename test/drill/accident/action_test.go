//go:build linux && drills

package accident

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/test/chart"
	"github.com/kubectl-etcd/kubectl-etcd/test/unfold"
)

// This file has the drills of undo. A real kubectl or Helm does something, a bystander changes other things, and the operator
// takes back the action that history shows.

// deed is what the operator has done by mistake.
type deed string

const (
	apply     deed = "apply"
	prune     deed = "apply --prune"
	scale     deed = "scale"
	label     deed = "label"
	replace   deed = "replace --force"
	upgrade   deed = "helm upgrade"
	uninstall deed = "helm uninstall"
)

// plot is all that a seed chooses for such a drill.
type plot struct {
	story     // only its role, route, fault and encryption count
	namespace string
	deed      deed
	// before and after are the manifests. Each object is in one of them, or in both, perhaps with other content.
	before, after []*unstructured.Unstructured
	serverSide    bool
	conflicts     bool // the bystander changes one of the action's fields too
	redoes        bool // the operator undoes the undo
}

func plotOf(seed uint64) plot {
	d := dice{rand.New(rand.NewPCG(seed, 2))}
	p := plot{namespace: fmt.Sprint("action-", seed), deed: pick(d, apply, prune, scale, label, replace, upgrade, uninstall), serverSide: d.chance(30)}
	p.conflicts, p.redoes = (p.deed == apply || p.deed == upgrade) && d.chance(30), d.chance(35)
	p.encrypted = d.chance(30)
	p.deletions = []deletion{{thing: &thing{namespace: p.namespace}}}
	if *as != "" {
		p.hide(role(*as), seed)
	}
	for i := range 5 + d.IntN(8) {
		name, fate := pick(d, "ConfigMap", "Secret", "Service", "Role", "Widget", "Deployment", "Deployment"), pick(d, "changes", "changes", "stays", "comes", "goes")
		if i < 2 { // every deed finds something to do
			name, fate = []string{"ConfigMap", "Deployment"}[i], "changes"
		}
		o := &thing{kind: kindNamed(name), namespace: p.namespace, name: fmt.Sprint(strings.ToLower(name), "-", i)}
		if fate != "comes" {
			p.before = append(p.before, p.manifest(o, "old"))
		}
		if fate != "goes" {
			p.after = append(p.after, p.manifest(o, map[bool]string{true: "old", false: "new"}[fate == "stays"]))
		}
	}
	return p
}

func (p plot) manifest(o *thing, value string) *unstructured.Unstructured {
	u := o.manifest(value)
	u.SetLabels(map[string]string{"drill": "yes", "app": "shop"})
	if o.kind.is("Deployment") { // its ReplicaSets are not compared, because a rollout leaves one more
		unstructured.RemoveNestedField(u.Object, "spec", "template", "metadata", "labels", "drill")
	}
	if o.kind.is("Deployment") && p.deed == replace { // that can't be changed
		_ = unstructured.SetNestedField(u.Object, value, "spec", "selector", "matchLabels", "track")
		_ = unstructured.SetNestedField(u.Object, value, "spec", "template", "metadata", "labels", "track")
	}
	return u
}

func TestActions(t *testing.T) {
	eachSeed(t, []uint64{1, 2, 3}, func(seed uint64) bool { return plotOf(seed).encrypted }, func(t *testing.T, c *cluster, seed uint64) {
		c.drillAction(t, plotOf(seed))
	})
}

// pause is longer than what separates two actions, also if only the Leases show the time.
const pause = 5 * time.Second

// drillAction plays a plot, and checks the rules that test/README.md lists.
func (c *cluster) drillAction(t *testing.T, p plot) {
	t.Logf("%s, server-side: %t, conflict: %t, encrypted: %t, %s %s %s", p.deed, p.serverSide, p.conflicts, p.encrypted, p.role, p.route, p.fault)
	c.clear(t)
	c.Kubectl(t, "", "create", "namespace", p.namespace)
	c.Kubectl(t, "", "label", "namespace", p.namespace, "drill=yes")
	c.install(t, p, p.before)
	c.create(t, story{}, &thing{kind: kindNamed("ConfigMap"), namespace: p.namespace, name: "other"}, "old", map[*thing]types.UID{})
	c.recordStory(t, p.story)
	time.Sleep(pause)
	want, intact := c.dump(t, p), c.advance(t)

	c.act(t, p)
	for name, patch := range p.bystanding() {
		kind, _, _ := strings.Cut(name, "-")
		objects := c.of(kindNamed(map[string]string{"other": "ConfigMap", "configmap": "ConfigMap", "deployment": "Deployment"}[kind]), p.namespace)
		_, err := objects.Patch(t.Context(), name, types.MergePatchType, []byte(patch), metav1.PatchOptions{FieldManager: "bystander"})
		must(t, err)
	}
	c.forgetRecorded(t)
	if p.role != "" {
		c.letIn(t, p.story, intact)
	}
	after := c.dump(t, p)
	want["other"] = after["other"]
	if _, touched := p.bystanding()["deployment-1"]; touched {
		must(t, unstructured.SetNestedField(want["deployment-1"].Object, int64(7), "spec", "minReadySeconds"))
	}
	if p.conflicts {
		want["configmap-0"] = after["configmap-0"]
	}

	id := c.newestAction(t, p)
	for range 2 { // the second run finds nothing more to do
		whole := c.undo(t, p, id, p.conflicts, want)
		p.redoes = p.redoes && whole // several undos are several actions
	}
	if p.deed == upgrade || p.deed == uninstall {
		if status := c.helm(t, p, "status", "shop", "-o", "json"); !strings.Contains(status, `"version":1`) || !strings.Contains(status, `"status":"deployed"`) {
			t.Errorf("rule 8: Helm doesn't take the first version for deployed: %.300s", status)
		}
	}
	if p.redoes {
		c.undo(t, p, c.newestAction(t, p), false, after)
	} else if !p.conflicts && p.deed != replace {
		c.install(t, p, p.after) // it fails the test if another manager has kept a field
	}
}

// neighbor matches the note on the other part of a command that has paused, as it does on a busy machine.
var neighbor = regexp.MustCompile(`undo it too: kubectl etcd undo (\w+)`)

// undo takes an action back, and compares the cluster with a dump. It reports whether one command was enough.
func (c *cluster) undo(t *testing.T, p plot, id string, fails bool, want dump) bool {
	out, ok, parts := "", true, []string{id}
	for i := 0; i < len(parts); i++ {
		said, done := c.run(t, "undo", parts[i], "--yes")
		out, ok = out+said, ok && done
		for _, found := range neighbor.FindAllStringSubmatch(unfold.Advice(said), -1) {
			if !slices.Contains(parts, found[1]) {
				parts = append(parts, found[1])
			}
		}
	}
	if faults := want.faults(c.dump(t, p)); len(faults) > 0 {
		t.Fatalf("rule 7: %s", strings.Join(faults, "; "))
	}
	unread := p.fault == unreadableType && strings.Contains(out, "limitranges")
	cut := p.fault == compaction && strings.Contains(out, "the history begins just before this") // it can't know that it has all
	if ok == fails && !unread && !cut {
		t.Fatalf("rule 7: the exit code is 0: %t, and a conflict is left: %t", ok, fails)
	}
	return len(parts) == 1
}

// bystanding returns the bystander's patches by the names of their objects.
func (p plot) bystanding() map[string]string {
	patches := map[string]string{"other": `{"data": {"a": "the bystander's"}}`}
	if p.deed != uninstall && p.deed != replace {
		patches["deployment-1"] = `{"spec": {"minReadySeconds": 7}}`
	}
	if p.conflicts {
		patches["configmap-0"] = patches["other"]
	}
	return patches
}

func textOf(t *testing.T, objects []*unstructured.Unstructured) (text string) {
	for _, u := range objects {
		line, err := u.MarshalJSON()
		must(t, err)
		text += "---\n# YAML\n" + string(line)
	}
	return text
}

// install lets the plot's tool create or change objects.
func (c *cluster) install(t *testing.T, p plot, objects []*unstructured.Unstructured, flags ...string) {
	if p.deed != upgrade && p.deed != uninstall {
		serverSide := fmt.Sprint("--server-side=", p.serverSide && p.deed != prune)
		c.Kubectl(t, textOf(t, objects), append([]string{"apply", "-n", p.namespace, "-f", "-", serverSide}, flags...)...)
		return
	}
	folder := t.TempDir()
	must(t, os.Mkdir(filepath.Join(folder, "templates"), 0o700))
	must(t, os.WriteFile(filepath.Join(folder, "Chart.yaml"), []byte("{apiVersion: v2, name: shop, version: 1.0.0}"), 0o600))
	must(t, os.WriteFile(filepath.Join(folder, "objects.yaml"), []byte(textOf(t, objects)), 0o600))
	must(t, os.WriteFile(filepath.Join(folder, "templates", "all.yaml"), []byte(`{{ .Files.Get "objects.yaml" }}`), 0o600))
	c.helm(t, p, "upgrade", "--install", "shop", folder)
}

func (c *cluster) helm(t *testing.T, p plot, args ...string) string {
	out, err := c.Command(t.Context(), chart.Helm(t), append(args, "-n", p.namespace)...).CombinedOutput()
	if err != nil {
		t.Fatalf("rule 8: helm %q: %v\n%s", args, err, out)
	}
	return string(out)
}

func (c *cluster) act(t *testing.T, p plot) {
	switch p.deed {
	case apply, upgrade:
		c.install(t, p, p.after)
	case prune:
		c.install(t, p, p.after, "--prune", "-l", "app=shop", "--prune-allowlist=core/v1/ConfigMap", "--prune-allowlist=core/v1/Secret",
			"--prune-allowlist=core/v1/Service", "--prune-allowlist=apps/v1/Deployment")
	case scale:
		c.Kubectl(t, "", "scale", "deployments", "--all", "--replicas=0", "-n", p.namespace)
	case label:
		c.Kubectl(t, "", "label", "configmaps,secrets,deployments", "-l", "app=shop", "app=blog", "team=b", "--overwrite", "-n", p.namespace)
	case replace:
		c.Kubectl(t, textOf(t, p.after), "replace", "--force", "-f", "-")
	case uninstall:
		c.helm(t, p, "uninstall", "shop")
	}
}

// newestAction returns the ID of the newest action that is neither the bystander's nor the drill's own.
func (c *cluster) newestAction(t *testing.T, p plot, flags ...string) string {
	out, _ := c.run(t, append([]string{"history", "-n", p.namespace, "-o", "json"}, flags...)...)
	_, text, _ := strings.Cut("\n"+out, "\n{")
	var list struct{ Actions []struct{ ID, Client string } }
	if err := json.NewDecoder(strings.NewReader("{" + text)).Decode(&list); err != nil {
		t.Fatalf("rule 6: history has failed: %v", err)
	}
	for _, a := range list.Actions {
		if a.Client != "bystander" && a.Client != "kubectl-create" {
			return a.ID
		}
	}
	t.Fatal("rule 6: history shows no action")
	return ""
}

// dump is the objects of a namespace by their names, without what differs in a copy or after a rollout.
type dump map[string]*unstructured.Unstructured

func (c *cluster) dump(t *testing.T, p plot) dump {
	d := dump{}
	for _, u := range c.all(t) {
		if u.GetNamespace() != p.namespace {
			continue
		}
		annotations := u.GetAnnotations()
		delete(annotations, "deployment.kubernetes.io/revision")
		kept := &unstructured.Unstructured{Object: maps.Clone(u.Object)}
		delete(kept.Object, "status")
		delete(kept.Object, "metadata")
		kept.SetLabels(u.GetLabels())
		if len(annotations) > 0 {
			kept.SetAnnotations(annotations)
		}
		d[u.GetName()] = kept
	}
	return d
}

// faults returns how another dump differs.
func (d dump) faults(now dump) (faults []string) {
	both := maps.Clone(d)
	maps.Copy(both, now)
	for _, name := range slices.Sorted(maps.Keys(both)) {
		was, _ := json.Marshal(d[name]) // they were decoded from JSON
		is, _ := json.Marshal(now[name])
		if string(was) != string(is) {
			faults = append(faults, fmt.Sprintf("%s is %s, and should be %s", name, is, was))
		}
	}
	return faults
}
