package agent

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// agentsWith returns three agents that are well, after a change of the writer's report.
func agentsWith(change func(*agent.Report)) []agent.Agent {
	list := make([]agent.Agent, 3)
	for i := range list {
		node := fmt.Sprint("node", i)
		list[i] = agent.Agent{Namespace: "kube-system", Name: agentName, Pod: agentName + "-7xk2" + node[4:], Node: node, Report: &agent.Report{
			Node: node, Version: "v0.1.0", Archive: "s3://backups/etcd", Name: "prod/main", Flush: 10 * time.Second, Every: 30 * time.Minute, Ready: true,
			NodeFiles: &agent.FilesReport{Age: new(50 * time.Hour), Current: true, Files: 31},
		}}
	}
	r := list[0].Report
	r.Writes, r.Stored, r.Base = true, &agent.Stored{Revision: 18211, Age: 6 * time.Second}, &agent.Base{Age: 12 * time.Minute}
	r.Proofs.Passed = &agent.Proof{Outcome: agent.Passed, Age: 3 * time.Hour, Revision: 982, Agree: []string{"node0", "node1", "node2"}}
	change(r)
	return list
}

func wellAgents() []agent.Agent { return agentsWith(func(*agent.Report) {}) }

// backupsInEveryState returns the agents of a backup in each state, by the end of its screen's name.
func backupsInEveryState() map[string][]agent.Agent {
	down := wellAgents()
	down[1].Report, down[1].Down, down[1].LacksProgram = nil, "it is starting, or its node lacks the program", true
	twoWriters := agentsWith(func(r *agent.Report) { r.Since = time.Hour })
	twoWriters[1].Report.Writes, twoWriters[1].Report.Since = true, time.Minute
	oldFiles := agentsWith(func(r *agent.Report) {
		r.NodeFiles.LeftOut = []string{"/etc/kubernetes/etcd.db (over the limit of 4 MiB)"}
	})
	oldFiles[1].Report.NodeFiles = &agent.FilesReport{Age: new(time.Hour), Waiting: "/etc/kubernetes/manifests has no readable manifest of etcd"}
	unseen := agentsWith(func(r *agent.Report) {
		r.NodeFiles.Problem, r.NodeFiles.Unmounted = "/etc/enc/keys.yaml is in a folder that the agent can't see", &agent.FileMount{Path: "/etc/enc"}
	})
	unseen[1].Report.NodeFiles = nil
	return map[string][]agent.Agent{
		"": wellAgents(), "-none": nil, "-down": down, "-two-writers": twoWriters, "-old-files": oldFiles, "-unseen-file": unseen,
		"-skipped": agentsWith(func(r *agent.Report) { r.Proofs.Skipped = &agent.Proof{Reason: "the store doesn't answer"} }),
		"-late": agentsWith(func(r *agent.Report) {
			r.Stored.Age, r.Waiting, r.Problem = 4*time.Minute, 30, "the store doesn't answer"
		}),
		"-stopped": agentsWith(func(r *agent.Report) { r.Writes, r.Ready, r.Problem = false, false, "the store refuses the keys" }),
		"-damaged": agentsWith(func(r *agent.Report) { r.Proofs.Failed = &agent.Proof{Age: time.Minute, Reason: "archive is damaged"} }),
		"-other-cluster": agentsWith(func(r *agent.Report) {
			r.Writes, r.Ready, r.OtherCluster, r.Problem = false, false, true, "the archive belongs to another cluster"
		}),
		"-older": {{
			Namespace: "kube-system", Name: agentName, Pod: agentName + "-5d9c-x", Node: "node0", Single: true,
			Silent: "it is of an older kind, which reports nothing",
		}},
	}
}

func TestStatusScreens(t *testing.T) {
	for name, agents := range backupsInEveryState() {
		b := agent.Judge(agents)[0]
		clitest.Screen(t, "agent-status"+name, func(s *render.Screen) {
			s.Header(statusHeader)
			viewAgents(s, b, "", cli.BackupFix(b))
		})
	}
}

// wantWide checks that only -o wide shows some details of a view.
func wantWide(t *testing.T, view func(*render.Screen), details ...string) {
	t.Helper()
	for _, wide := range []bool{false, true} {
		var out bytes.Buffer
		s := render.NewScreen(&out, render.Terminal{})
		s.Wide = wide
		view(s)
		if err := s.Flush(); err != nil {
			t.Fatal(err)
		}
		for _, detail := range details {
			if strings.Contains(out.String(), detail) != wide {
				t.Errorf("wide %t, %q:\n%s", wide, detail, &out)
			}
		}
	}
}

func TestWideStatusHasTheDetails(t *testing.T) {
	b := agent.Judge(wellAgents())[0]
	wantWide(t, func(s *render.Screen) { viewAgents(s, b, "", cli.BackupFix(b)) },
		agentName+"-7xk20", "under the name prod/main", "revision 18211", "revision 982 has the same hash as on node0, node1, node2", "node2: 31 files")
}

func TestInstallScreens(t *testing.T) {
	o, err := settled(t, "--archive s3://backups/etcd", nil) // the new key is only in memory
	if err != nil {
		t.Fatal(err)
	}
	o.files.value, o.files.mounts = "true", agent.FileMounts()
	o.signing = signing{secret: agent.SignSecret(agentName), create: true}
	o.fallback = "if the nodes can't pull it, privileged pods copy this program to them"
	site := &agentSite{cluster: discover.Cluster{Name: "main", Distro: "kubeadm"}}
	plan := &agent.Plan{
		Namespace: "kube-system", Name: agentName, Nodes: []string{"node0", "node1", "node2"},
		Image:  "ghcr.io/kubectl-etcd/kubectl-etcd@sha256:" + strings.Repeat("4f", 32),
		Secret: agentName + "-store", Credentials: "the key AKIAIOSFODNN7EXAMPLE from AWS_ACCESS_KEY_ID",
	}
	viewPlan := func(s *render.Screen) { o.viewPlan(s, site, plan) }
	clitest.Screen(t, "agent-install-plan", viewPlan)
	wantWide(t, viewPlan, "@sha256:", "--keep-daily 14 --keep-within 48h")

	b := agent.Judge(wellAgents())[0]
	result := &agent.Result{Plan: plan, Backup: b, Proof: b.Proofs.Passed, ReadBack: agent.WithKey}
	viewResult := func(s *render.Screen) { o.viewInstalled(s, site, result) }
	clitest.Screen(t, "agent-install", viewResult)
	wantWide(t, viewResult, "writer", "the same hash as on")
	result.Missing = []string{"node node2 or its member of etcd is not ready, so its agent was not checked"}
	result.Backup = agent.Judge(wellAgents()[:2])[0]
	clitest.Screen(t, "agent-install-incomplete", viewResult)
}

func TestPlanSaysWhatIsKept(t *testing.T) {
	t.Chdir(t.TempDir())
	for flags, want := range map[string]string{
		"--keep-all": "everything",
		"--keep-last 7 --keep-daily 0 --keep-within 0 --keep-monthly 1": "the last 7 full backups, one backup per month for 1 month",
		"--keep-within 7d --keep-daily 0 --max-size 1GiB":               "every change for 7d, at most 1GiB",
	} {
		o, err := settled(t, "--archive /a "+flags, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := o.keptText(render.NewScreen(nil, render.Terminal{})); got != want {
			t.Errorf("%s: %q, want %q", flags, got, want)
		}
	}
}

func TestUninstallScreens(t *testing.T) {
	plan := agent.Removal{Namespace: "kube-system", Program: "/var/lib/kubectl-etcd", Objects: []string{
		"daemonset/" + agentName, "secret/" + agentName + "-store", "secret/" + agent.SignSecret(agentName),
	}}
	clitest.Screen(t, "agent-uninstall-plan", func(s *render.Screen) { viewRemoval(s, new(agentOptions).work(discover.Cluster{Name: "main"}), plan) })
	clitest.Screen(t, "agent-uninstall", func(s *render.Screen) { viewRemoved(s, plan) })
	plan.Left = []string{"node node2 is not ready, so its agent and the program may still be there"}
	clitest.Screen(t, "agent-uninstall-incomplete", func(s *render.Screen) { viewRemoved(s, plan) })
}

func TestAPollDoesNotRepeatItsStep(t *testing.T) {
	s, _, errOut := clitest.NewSession(nil)
	s.Format.Wide = true
	step := newSteps(s)
	for _, text := range []string{"waiting for a", "waiting for a", "waiting for b"} {
		step(text)
	}
	if errOut.String() != "waiting for a\nwaiting for b\n" {
		t.Errorf("it says %q", errOut)
	}
}
