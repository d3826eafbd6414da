package check

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func imageOf(p node.Part, reference string) string { return "mirror:5000/" + string(p) + reference }

// writePods writes manifests into a folder below the node's kubernetes.
func writePods(t *testing.T, host node.StaticPods, folder, reference string, parts ...node.Part) {
	t.Helper()
	for _, p := range parts {
		writeFile(t, filepath.Join(host.Kubernetes, folder, string(p)+".yaml"), "kind: Pod\nspec:\n  containers:\n  - command: ["+string(p)+"]\n    image: "+imageOf(p, reference)+"\n")
	}
}

// newVersions returns node0, with these images, and a backup of 1.33 whose API servers had these tags.
func newVersions(t *testing.T, reference string, then ...string) (Versions, node.StaticPods) {
	t.Helper()
	host := node.StaticPods{Kubernetes: filepath.Join(t.TempDir(), "etc/kubernetes")}
	writePods(t, host, "manifests", reference, kubernetesParts...)
	writePods(t, host, "manifests", ":3.6.5-0", node.Etcd)
	origin := Origin{Version: "v1.33.4", Images: map[string]string{"etcd-node0": "etcd:3.5.21-0"}}
	for i, tag := range then {
		for _, p := range kubernetesParts {
			origin.Images[string(p)+"-node"+string(rune('0'+i))] = imageOf(p, tag)
		}
	}
	return Versions{Host: host, Member: "node0", Origin: origin, Running: func() string { return "" }}, host
}

func TestOtherVersion(t *testing.T) {
	onlyPods := func(v *Versions) { v.Origin.Version = newestAPIServer(v.Origin.Images) } // there is no kubeadm-config
	for name, c := range map[string]struct {
		image    string
		then     []string
		change   func(*Versions)
		problem  string
		cautions string
	}{
		"another patch":                   {image: ":v1.33.0"},
		"newer":                           {image: ":v1.34.3", problem: "kube-apiserver is version 1.34, but the backup is from Kubernetes 1.33"},
		"older":                           {image: ":v1.32.9", problem: "is version 1.32"},
		"a tag and a digest":              {image: ":v1.34.3-eks.1@sha256:00", problem: "is version 1.34"},
		"the number of a build":           {image: ":1.0.7", cautions: "can't tell the version"},
		"the backup's digest":             {image: "@sha256:00", then: []string{"@sha256:00"}},
		"another digest":                  {image: "@sha256:01", then: []string{"@sha256:00"}, cautions: "check that it is 1.33"},
		"a digest that runs":              {image: "@sha256:01", change: func(v *Versions) { v.Running = func() string { return "v1.34.3" } }, problem: "is version 1.34"},
		"no version":                      {image: ":v1.34.3", cautions: "which version", change: func(v *Versions) { v.Origin.Version = "" }},
		"no version, the same digest":     {image: "@sha256:00", then: []string{"@sha256:00"}, change: onlyPods},
		"only pods, another patch":        {image: ":v1.33.0", then: []string{":v1.33.4"}, change: onlyPods},
		"only pods, newer":                {image: ":v1.33.4", then: []string{":v1.36.0@sha256:00"}, change: onlyPods, problem: "is from Kubernetes 1.36"},
		"only pods, during an upgrade":    {image: ":v1.32.9", then: []string{":v1.32.9", ":v1.33.4"}, change: onlyPods},
		"not yet upgraded, then as now":   {image: ":v1.32.9", then: []string{":v1.32.9", ":v1.33.4"}},
		"upgraded then, but not now":      {image: ":v1.32.9", then: []string{":v1.33.4", ":v1.32.9"}, problem: "is version 1.32"},
		"no server has the config's":      {image: ":v1.34.3", then: []string{":v1.34.3"}, problem: "middle of an upgrade"},
		"the node's own data of that day": {image: ":v1.34.3", then: []string{":v1.34.3"}, change: func(v *Versions) { v.Origin.Own = true }},
		"a newer kubelet": {image: ":v1.33.4", cautions: "the kubelet of worker was", change: func(v *Versions) {
			v.Origin.Kubelets = map[string]string{"node0": "v1.33.9", "old": "v1.31.0", "worker": "v1.34.3"}
		}},
	} {
		v, _ := newVersions(t, c.image, c.then...)
		if c.change != nil {
			c.change(&v)
		}
		if found, _ := v.Other(); (found == nil) != (c.problem == "") || found != nil && !strings.Contains(found[0].Problem, c.problem) {
			t.Errorf("%s: found %q", name, found)
		}
		if got := strings.Join(warning.Strings(v.Warnings()), "\n"); (got == "") != (c.cautions == "") || !strings.Contains(got, c.cautions) {
			t.Errorf("%s: it warns %q", name, got)
		}
	}
}

// The printed commands give the node the backup's version, whatever kubeadm has left.
func TestWayBack(t *testing.T) {
	needs.Linux(t, "GNU sed")
	const first, second = "tmp/kubeadm-backup-manifests-2026-05-01-10-00-00", "tmp/kubeadm-backup-manifests-2026-05-01-11-00-00"
	for name, c := range map[string]struct {
		image         string
		keep          func(host node.StaticPods)
		etcd, kubelet string
	}{
		"one run": {":v1.34.3", func(host node.StaticPods) {
			writePods(t, host, first, ":v1.33.4", kubernetesParts...)
			writePods(t, host, first, ":3.5.21-0", node.Etcd)
		}, "3.5", "upgraded"},
		"a later patch upgrade": {":v1.34.3", func(host node.StaticPods) {
			writePods(t, host, first, ":v1.33.4", kubernetesParts...)
			writePods(t, host, second, ":v1.34.0", kubernetesParts...)
		}, "3.6", "upgraded"},
		"the first run came only as far as etcd": {":v1.34.3", func(host node.StaticPods) {
			writePods(t, host, first, ":3.5.21-0", node.Etcd)
			writePods(t, host, second, ":v1.33.4", kubernetesParts...)
			writePods(t, host, second, ":3.6.5-0", node.Etcd)
		}, "3.5", "upgraded"},
		"only the API server was put back": {":v1.34.3", func(host node.StaticPods) {
			writePods(t, host, first, ":v1.33.4", kubernetesParts...)
			writePods(t, host, "manifests", ":v1.33.4", node.APIServer)
		}, "3.6", "upgraded"},
		"nothing is kept":     {":v1.34.3@sha256:00", func(node.StaticPods) {}, "3.6", "now"},
		"the backup is newer": {":v1.32.9", func(node.StaticPods) {}, "3.6", "now"},
	} {
		v, host := newVersions(t, c.image)
		c.keep(host)
		const socket = "containerRuntimeEndpoint: unix:///run/crio/crio.sock\n"
		config := filepath.Join(host.Kubernetes, "../../var/lib/kubelet/config.yaml")
		writeFile(t, config, "from: now\n"+socket)
		writeFile(t, filepath.Join(host.Kubernetes, "tmp/kubeadm-kubelet-config-2025-05-01-10-00-00/config.yaml"), "from: long ago\n")
		writeFile(t, filepath.Join(host.Kubernetes, "tmp/kubeadm-kubelet-config-2026-05-01-11-03-00/config.yaml"), "containerRuntimeEndpoint: \"\"\nfrom: upgraded\n")
		found, _ := v.Other()
		if len(found) != 1 {
			t.Fatalf("%s: %q", name, found)
		}
		for step := range strings.SplitSeq(found[0].Fix, "\n") {
			if _, line, ok := strings.Cut(step, ": "); ok {
				if out, err := exec.CommandContext(t.Context(), "sh", "-c", line).CombinedOutput(); err != nil {
					t.Errorf("%s: %s: %v %s", name, line, err, out)
				}
			}
		}
		for _, p := range kubernetesParts {
			if got := host.Image(p); got != imageOf(p, ":v1.33.4") {
				t.Errorf("%s: %s after %s", name, got, found[0].Fix)
			}
		}
		if text, _ := os.ReadFile(config); host.EtcdVersion() != c.etcd || string(text) != "from: "+c.kubelet+"\n"+socket {
			t.Errorf("%s: etcd %s and the kubelet's config %q after %s", name, host.EtcdVersion(), text, found[0].Fix)
		}
	}
}
