package collect

import (
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
)

func TestAddStoredSettings(t *testing.T) {
	t.Parallel()
	client := etcdtest.Start(t, 1, etcdtest.Options{Plain: true}).Open(0)
	const retention, label = "auto-compaction-retention", `"node-role.kubernetes.io/etcd": "true"`
	own := discover.Pod{Node: "own", Settings: discover.Settings{retention: {Value: "1h0m0s"}}}
	c := &connect.Cluster{Cluster: discover.Cluster{Distro: "k3s", Pods: []discover.Pod{own}}, Node: &discover.LocalCluster{}}
	nodes := []struct{ name, labels, flag, want string }{
		{"own", label, "1h", "1h0m0s"}, {"same", label, "1h", "1h0m0s"}, {"other", label, "2h", "2h"}, {"unlabelled", "", "1h", ""},
	}
	for _, n := range nodes {
		etcdtest.Put(t, client.Raw(), "/registry/minions/"+n.name, `{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "`+n.name+`", "labels": {`+n.labels+`},
			"annotations": {"k3s.io/node-args": "[\"server\", \"--etcd-arg\", \"`+retention+"="+n.flag+`\"]"}}}`)
		c.Members = append(c.Members, &connect.Member{Source: etcd.Source{Name: n.name, Node: n.name}})
	}
	c.Members[0].Pod, c.Members[0].Client, c.Members[0].Reader = &own, client, client
	addStoredSettings(t.Context(), c, time.Minute)
	if pods := known(c, etcd.Overview{}).Pods; len(pods) != 1 || pods["own"] == nil {
		t.Errorf("the rules see other pods than for status: %v", pods)
	}
	for i, n := range nodes {
		got := ""
		if pod := c.Members[i].Pod; pod != nil {
			got = pod.Settings[retention].Value
		}
		if got != n.want {
			t.Errorf("%s: got %q, want %q", n.name, got, n.want)
		}
	}
}

// If this node's service sets flags in the environment, the command lines of the others lack some too.
func TestCommandLinesOfServices(t *testing.T) {
	for from, want := range map[discover.Origin]bool{discover.FromFlag: true, discover.FromEnv: false} {
		own := discover.Pod{Settings: discover.Settings{"heartbeat-interval": {Value: "250", From: from}}}
		c := &connect.Cluster{Cluster: discover.Cluster{Distro: "external", Pods: []discover.Pod{own}}, Node: &discover.LocalCluster{}, Members: []*connect.Member{{Pod: &own}, {}}}
		if sources := Members(c); sources[0].Flags == nil || (sources[1].Flags != nil) != want {
			t.Errorf("with settings from the %s, the other's command line is read: %v", from, !want)
		}
	}
}
