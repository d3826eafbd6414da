package check

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

func TestKubeletIsDown(t *testing.T) {
	root := t.TempDir()
	for _, step := range []struct {
		file, text string
		want       bool
	}{{"proc/1/comm", "systemd\n", false}, {"var/lib/kubelet/config.yaml", "", true}, {"proc/7/comm", "kubelet\n", false}} {
		writeFile(t, filepath.Join(root, step.file), step.text)
		if KubeletIsDown(root) != step.want {
			t.Errorf("with %s: want %t", step.file, step.want)
		}
	}
}

func TestSecondManifest(t *testing.T) {
	n := &Node{Kubernetes: t.TempDir()}
	put := func(file, name string) {
		writeFile(t, filepath.Join(n.Kubernetes, "manifests", file), "{kind: Pod, spec: {containers: [{}]}, metadata: {name: "+name+"}}")
	}
	for _, name := range []string{"etcd-events", "kube-vip", "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"} {
		put(name+".yaml", name)
		put("."+name+".swp", name)
	}
	if _, err := n.readManifests(); err != nil {
		t.Fatal(err)
	}
	put("etcd.yaml.bak", "etcd")
	if _, err := n.readManifests(); !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), "etcd.yaml.bak") {
		t.Errorf("with a copy: %v", err)
	}
}

func TestLogUnderTwoNames(t *testing.T) {
	t.Parallel()
	needs.Linux(t, "it makes a link")
	n := &Node{DataDir: t.TempDir(), LogDir: t.TempDir()}
	member := filepath.Join(n.DataDir, "member")
	if err := errors.Join(n.checkLog(), os.Mkdir(member, 0o700), os.Symlink(n.LogDir, filepath.Join(member, "wal"))); err != nil {
		t.Fatal(err)
	}
	if err := n.checkLog(); !errors.Is(err, ErrRefused) {
		t.Errorf("got %v", err)
	}
}
