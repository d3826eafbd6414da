package agent

import (
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
)

func TestAnUpdateShowsOnlyWhatChanges(t *testing.T) {
	c := newCluster(t)
	key := newKeyFile(t, defaultKeyFile)
	c.succeed("install s3://bucket/etcd --image i --service-account backup --dry-run")
	c.api.Add(apiserver.Encode(c.applied), apiserver.Encode(c.secret))
	other := newIdentity(t).Recipient().String()
	const update = "install --image i --dry-run "
	for flags, want := range map[string][]string{
		"":                                   {"no setting"},
		"--archive s3://bucket/etcd/":        {"no setting"},
		"--defrag":                           {"defrag: 17 3 * * 0 (was none)"},
		"--flush 5s --keep-daily 0":          {"flush: 5s (was 10s)", "keep-daily: none (was 14)"},
		"--image j --metrics :9979":          {"image: j (was i)", "metrics: :9979 (was none)"},
		"--archive s3://other/etcd":          {"archive: s3://other/etcd (was s3://bucket/etcd)"},
		"--recipient " + other:               {"recipient: adds " + other, key.Recipient().String()},
		"--store-node-files=false":           {"store-node-files: false (was true)", "host-paths: drops /etc/kubernetes\n", "can't rebuild"},
		"--heartbeat-url https://hc.invalid": {"heartbeat-from: kubectl-etcd-agent-heartbeat (was none)", "copies the URL"},
	} {
		plan, all := c.succeed(update+flags), strings.Join(want, "\n")
		for _, text := range want {
			if !strings.Contains(plan, text) {
				t.Errorf("%s: %q is missing:\n%s", flags, text, plan)
			}
		}
		repeats := strings.Contains(plan, "CA keys") || strings.Contains(plan, "in full every")
		if repeats || strings.Count(plan, "(was ") != strings.Count(all, "(was ") {
			t.Errorf("%s: it shows more than what changes:\n%s", flags, plan)
		}
	}
	if wide := c.succeed(update + "--defrag -o wide"); !strings.Contains(wide, "CA keys") || !strings.Contains(wide, "(was none)") {
		t.Errorf("-o wide shows:\n%s", wide)
	}
	if got := c.succeed(update + "--flush 5s -o jsonpath={.changes[*].old[*]},{.nodeFiles[0].path}"); got != "10s,/etc/kubernetes" {
		t.Errorf("JSON has %q", got)
	}
}

func TestUpdateScreen(t *testing.T) {
	const installed = "--archive s3://backups/etcd --flush 10s --recipient " + releasedKey + " --keep-daily 14 --keep-within 48h"
	o, err := settled(t, "--keep-daily 30 --defrag", strings.Fields(installed))
	if err != nil {
		t.Fatal(err)
	}
	o.files.value, o.files.mounts = "true", agent.FileMounts()
	const image = "ghcr.io/kubectl-etcd/kubectl-etcd"
	site := &agentSite{cluster: discover.Cluster{Name: "main", Distro: "kubeadm"}}
	site.installed.DaemonSet = agent.DaemonSet(agent.Options{Image: image, Args: strings.Fields(installed)})
	next := agent.Options{Image: image, Args: strings.Fields(strings.Replace(installed, "daily 14", "daily 30", 1))}
	plan := &agent.Plan{
		Namespace: "kube-system", Name: agentName, Updates: true, Nodes: []string{"node0", "node1", "node2"}, Image: image, Defrag: o.schedule,
		Changes: agent.Compare(site.installed, agent.Request{Options: next, DefragSchedule: o.schedule}),
	}
	view := func(s *render.Screen) { o.viewPlan(s, site, plan) }
	clitest.Screen(t, "agent-install-plan-update", view)
	wantWide(t, view, "with the CA keys", "s3://backups/etcd", "every change for 48h", image)
}
