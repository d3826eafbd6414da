package health

import (
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

func TestEveryAPIServerIsCompared(t *testing.T) {
	f := kubeadm(3)
	f.Caches = of("node1", Cache{Revision: 90, Stored: 50})
	f.Caches["node0"], f.Caches["node2"] = Known(Cache{Revision: 50, Stored: 50}), Unknown[Cache]("refused")
	if v := f.judge(); v.Level != etcd.LevelCritical || !strings.Contains(words(v), "at 90 (on node1)") {
		t.Errorf("%s: %s", v.Level, words(v))
	}
	if notes := Unchecked(f.Observation); len(notes) != 1 || !strings.Contains(notes[0], "node2 (refused)") {
		t.Errorf("%q", notes)
	}
}
