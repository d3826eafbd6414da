package restore

import (
	"net"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

func TestLayoutOfTheRunningCluster(t *testing.T) {
	pod := func(dir string) discover.Pod {
		return discover.Pod{
			Manifest: "etcd-events", DataDir: dir, MetricsPort: 2391,
			Settings: discover.Settings{"data-dir": {Value: "/data", From: discover.FromFlag}},
		}
	}
	of := func(pods ...discover.Pod) *restore.StepOptions {
		return collect.Layout(discover.Cluster{Pods: pods})
	}
	want := &restore.StepOptions{Manifest: "etcd-events", DataDir: "/disk/events", DataDirFlag: "/data", HealthAddr: "127.0.0.1:2391"}
	if diff := cmp.Diff(want, of(pod("/disk/events"), pod("/disk/events"))); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if got := of(pod("/disk/events"), pod("/disk2/events")); got != nil {
		t.Errorf("nodes that differ: %+v", got)
	}
	byEnv := pod("/disk/events")
	byEnv.Settings["data-dir"] = discover.Setting{Value: "/data", From: discover.FromEnv}
	if got := of(byEnv); got == nil || got.DataDirFlag != "" {
		t.Errorf("a directory that stands in no command line: %+v", got)
	}
	if got := of(pod("")); got != nil {
		t.Errorf("without a directory: %+v", got)
	}
	if got := of(); got != nil {
		t.Errorf("without pods: %+v", got)
	}
}

// kubeadm's default paths belong to the main etcd, and are never printed for
// the events etcd.
func TestStepsOfEventsNeedTheRunningCluster(t *testing.T) {
	plan := clitest.KubeadmPlan()
	s, _, _ := clitest.NewSession(nil)
	o := &restoreOptions{Target: cli.NewTarget(s)}
	if steps := o.steps(t.Context(), &plan, running{}); len(steps) == 0 {
		t.Error("no steps for a whole Kubernetes")
	}
	plan.Snapshot.Contents.Partial = true
	if steps := o.steps(t.Context(), &plan, running{}); len(steps) > 0 {
		t.Errorf("steps for the events: %+v", steps[0])
	}
	got := drawRestore(t, func(screen *render.Screen) { viewRestore(screen, restored{Report: restore.Report{Plan: plan}}) })
	if !strings.Contains(got, "--live --etcd NAME") {
		t.Errorf("nothing says why there are no steps:\n%s", got)
	}
}

func TestMemberHere(t *testing.T) {
	address := func(cidr string) net.Addr {
		ip, network, err := net.ParseCIDR(cidr)
		if err != nil {
			t.Fatal(err)
		}
		return &net.IPNet{IP: ip, Mask: network.Mask}
	}
	own := []net.Addr{address("127.0.0.1/8"), address("10.0.0.2/24"), address("fd00::2/64")}
	target := func(name, peer string) restore.Target { return restore.Target{Name: name, PeerURLs: []string{peer}} }
	a, b, c := target("a", "https://10.0.0.1:2380"), target("b", "https://10.0.0.2:2380"), target("c", "https://[fd00::2]:2380")
	for _, test := range []struct {
		name  string
		build []restore.Target
		want  string
	}{
		{"elsewhere", []restore.Target{a}, ""},
		{"one of two is here", []restore.Target{a, b}, "b"},
		{"IPv6", []restore.Target{a, c}, "c"},
		{"a name is not looked up", []restore.Target{target("d", "https://localhost:2380")}, ""},
		{"all on one machine", []restore.Target{b, c}, ""},
	} {
		if got := memberHere(test.build, own); got != test.want {
			t.Errorf("%s: %q, want %q", test.name, got, test.want)
		}
	}
}
