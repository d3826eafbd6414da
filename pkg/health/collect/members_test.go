package collect

import (
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
)

// TestSpecOf: a pod shows its settings, except those in a config file.
func TestSpecOf(t *testing.T) {
	settings := discover.Settings{"name": {Value: "a", From: discover.FromFlag}, "pre-vote": {Value: "false", From: discover.FromEnv}}
	spec := specOf(settings)
	if !spec.Known() || spec.Value["name"] != "a" || spec.Value["pre-vote"] != "false" {
		t.Errorf("%+v", spec)
	}
	if written := writtenIn(settings); len(written) != 1 || written["name"] != "a" {
		t.Errorf("on the command line are %v", written)
	}
	if file := specOf(discover.Settings{"config-file": {Value: "/etc/etcd.yaml", From: discover.FromFile}}); file.Known() || !strings.Contains(file.Reason, "/etc/etcd.yaml") {
		t.Errorf("%+v", file)
	}
	rke2 := discover.Settings{"config-file": {Value: "/db/etcd/config"}, "initial-cluster": {Value: "a=https://10.0.0.1:2380"}}
	if spec := specOf(rke2); spec.Known() {
		t.Errorf("RKE2's annotation counts as all settings: %+v", spec)
	}
	if rke2["data-dir"] = (discover.Setting{Value: "/db/etcd"}); !specOf(rke2).Known() {
		t.Error("a file that was read doesn't count")
	}
}
