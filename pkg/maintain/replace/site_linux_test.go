package replace

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node/nodetest"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

const (
	unitFile = "/etc/systemd/system/etcd.service"
	withEnv  = "[Service]\nEnvironmentFile=/etc/etcd.env\nExecStart=/usr/bin/etcd"
	withYAML = "[Service]\nExecStart=/usr/bin/etcd --config-file /etc/etcd.yaml"
	joined   = "a=http://127.0.0.1:1,b=http://127.0.0.1:2"
	held     = "/etc/kubernetes/manifests.held/etcd.yaml"
)

// siteWith returns the root of a machine with some files. ROOT in them stands for it.
func siteWith(t *testing.T, files map[string]string) (root string, read func() *site) {
	root = t.TempDir()
	nodetest.NewSystemd(t, root).Control("stop")
	write(t, root+"/etc/kubernetes/manifests/.kubelet-keep", "")
	for path, text := range files {
		write(t, root+path, strings.ReplaceAll(text, "ROOT", root))
	}
	return root, func() *site {
		s, err := findSite(root, noRecovery)
		must(t, err)
		return s
	}
}

// The machine loses its power after each change in turn.
func TestPreparationIsCutShort(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it writes and syncs many files")
	pod := manifest("a", "http://127.0.0.1:1", "http://127.0.0.1:3", "ROOT/data")
	for name, files := range map[string]map[string]string{
		"pod":         {held: pod},
		"log":         {held: strings.Replace(pod, "- etcd\n", "- etcd\n    - --wal-dir=ROOT/data/log\n", 1), "/data/log/old": ""},
		"environment": {unitFile: withEnv, "/etc/etcd.env": "ETCD_INITIAL_CLUSTER='x=y,\nz=w'\nETCD_DATA_DIR=/data\nETCD_NAME=a"},
		"config file": {unitFile: withYAML, "/etc/etcd.yaml": "initial-cluster: >-\n  x=y\ndata-dir: /data\nname: a"},
	} {
		files["/data/member/old"] = ""
		for cut := range (&site{}).preparations("", "") {
			root, read := siteWith(t, files)
			old, _ := filepath.Glob(root + "/data/*/old")
			was, err := os.Stat(read().heldConfig())
			must(t, err)
			for _, change := range read().preparations(joined, before+"1")[:cut] {
				must(t, change())
			}
			if !exists(old[0]) && read().setting("initial-cluster-state") != "existing" {
				t.Errorf("%s, after %d changes: etcd would found a cluster", name, cut)
			}
			for _, change := range read().preparations(joined, before+"2") {
				must(t, change())
			}
			s := read()
			if kept, _ := filepath.Glob(root + "/data/*.before-*/old"); len(kept) != len(old) || !exists(s.member()+before+"2") {
				t.Errorf("%s, after %d changes: %q is kept as %q", name, cut, old, kept)
			}
			must(t, s.Runner().Release(node.Etcd))
			is, err := os.Stat(s.Runner().Config(node.Etcd))
			must(t, err)
			if got := s.setting("name") + " " + s.setting("initial-cluster"); got != "a "+joined || is.Mode() != was.Mode() {
				t.Errorf("%s, after %d changes: the settings are %q, with the mode %s", name, cut, got, is.Mode())
			}
		}
	}
}

func TestSettingsThatCannotBeEdited(t *testing.T) {
	t.Parallel()
	for want, files := range map[string]map[string]string{
		"no EnvironmentFile": {unitFile: "[Service]\nExecStart=/usr/bin/etcd --name a"},
		"command line":       {unitFile: withEnv + " --initial-cluster-state new", "/etc/etcd.env": "ETCD_NAME=a"},
		"discovery":          {unitFile: withEnv, "/etc/etcd.env": "ETCD_DISCOVERY_SRV=example.invalid"},
		"each line":          {unitFile: withYAML, "/etc/etcd.yaml": `{"name": "a", "initial-cluster-state": "new"}`},
	} {
		_, read := siteWith(t, files)
		if _, _, err := read().joiningSettings(joined); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q: %v", want, err)
		}
	}
}
