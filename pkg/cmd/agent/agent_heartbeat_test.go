package agent

import (
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/heartbeat"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

const heartbeatURL = "https://hc.example/S3CR3T"

func TestInstallKeepsTheHeartbeat(t *testing.T) {
	secret := func(name, url string) *corev1.Secret {
		return &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: name}, Data: map[string][]byte{"url": []byte(url)}}
	}
	site := &agentSite{}
	site.Client = fake.NewClientset(secret("old", heartbeatURL), secret("mine", heartbeatURL), secret("wrong", "S3CR3T"))
	site.installed.DaemonSet = agent.DaemonSet(agent.Options{Heartbeat: "old"})
	for _, test := range []struct{ flags, variable, secret, fails string }{
		{secret: "old"},
		{flags: "--heartbeat-url " + heartbeatURL, secret: agentName + "-heartbeat"},
		{variable: heartbeatURL, secret: agentName + "-heartbeat"},
		{flags: "--heartbeat-url off", variable: heartbeatURL},
		{flags: "--heartbeat-from mine", variable: heartbeatURL, secret: "mine"},
		{flags: "--heartbeat-from wrong", fails: "is no heartbeat URL"},
		{flags: "--heartbeat-from missing", fails: "not found"},
	} {
		s, _, _ := clitest.NewSession(map[string]string{cli.HeartbeatEnv: test.variable})
		o, r := &installOptions{agentOptions: newAgentOptions(s)}, agent.Request{}
		if err := o.command().ParseFlags(strings.Fields(test.flags)); err != nil {
			t.Fatal(err)
		}
		if err := o.completeHeartbeat(); err != nil {
			t.Fatal(err)
		}
		err := o.addHeartbeat(t.Context(), site, &r)
		switch {
		case test.fails == "" && (err != nil || r.Options.Heartbeat != test.secret):
			t.Errorf("%+v: the Secret is %q: %v", test, r.Options.Heartbeat, err)
		case test.fails != "" && (err == nil || !strings.Contains(err.Error(), test.fails)):
			t.Errorf("%+v: %v", test, err)
		}
	}
}

func runManifest(t *testing.T, flags string) (code int, stdout, stderr string) {
	t.Helper()
	api := clitest.Cluster(t, "kubeadm")
	api.Add(`{apiVersion: v1, kind: Namespace, metadata: {name: kube-system, uid: ours}}`)
	s, out, errOut := clitest.NewSession(nil)
	args := slices.Concat([]string{"agent", "manifest", "--server", api.Start(t)}, strings.Fields(flags))
	return s.Execute(t.Context(), cli.NewRoot(s, NewAgentCommand(s)), args), out.String(), errOut.String()
}

func TestManifestHasNoHeartbeatURL(t *testing.T) {
	for flags, want := range map[string]string{
		"--heartbeat-url " + heartbeatURL:                    "a manifest can't contain it",
		"--heartbeat-from " + heartbeatURL:                   "takes the name of a Secret",
		"--heartbeat-from a --heartbeat-url " + heartbeatURL: "can't be combined",
		"--heartbeat-from mine":                              "secretName: mine",
	} {
		code, stdout, stderr := runManifest(t, "--image i --archive /mnt --no-encryption --sign=false "+flags)
		said := stdout + stderr
		if !strings.Contains(said, want) || strings.Contains(said, "S3CR3T") || (code == cli.ExitOK) != (stdout != "") {
			t.Errorf("%s: code %d\n%s", flags, code, said)
		}
	}
}

func TestManifestPrintsAlerts(t *testing.T) {
	for flags, want := range map[string]string{
		"":                               "kind: PrometheusRule",
		"-o json":                        `"kind": "PrometheusRule"`,
		"--rule-file":                    "groups:\n  - name: kubectl-etcd prod/main\n",
		"--rule-file -o json":            `{"groups":[{"name":"kubectl-etcd prod/main"`,
		"--every 1h":                     "for: 10800s",
		"--rule-file --prove-every 168h": `{archive="prod/main"}) < 604800`,
	} {
		code, stdout, stderr := runManifest(t, "--alerts --archive-name prod "+flags)
		if code != cli.ExitOK || !strings.Contains(stdout, want) || strings.Contains(stdout, "${") {
			t.Errorf("%s: code %d\n%s%s", flags, code, stdout, stderr)
		}
	}
	for _, flags := range []string{"--alerts --defrag", "--alerts --every 1s", "--alerts --archive /mnt", "--rule-file --image i"} {
		if code, stdout, stderr := runManifest(t, flags); code != cli.ExitUsage || stdout != "" {
			t.Errorf("%s: code %d\n%s", flags, code, stderr)
		}
	}
}

func TestAlertsFitTheInstalledAgents(t *testing.T) {
	s, _, errOut := clitest.NewSession(nil)
	o := &installOptions{agentOptions: newAgentOptions(s)}
	if err := o.command().ParseFlags([]string{"--every=2h"}); err != nil {
		t.Fatal(err)
	}
	pod := agent.DaemonSet(agent.Options{Args: strings.Fields("--archive-name prod --every 1h --prove-every 6h")}).Spec.Template.Spec
	if err := o.takeAlertSettings(&pod); err != nil {
		t.Fatal(err)
	}
	if o.ArchiveName != "prod" || o.Every != 2*time.Hour || o.proveEvery != 6*time.Hour {
		t.Errorf("the rules are for %s, %s and %s", o.ArchiveName, o.Every, o.proveEvery)
	}
	if !strings.Contains(errOut.String(), "the agents serve no metrics") {
		t.Errorf("it says %q", errOut)
	}
}

func TestHeartbeatScreens(t *testing.T) {
	for name, change := range map[string]func(*agent.Report){
		"": func(r *agent.Report) { r.Heartbeat = &heartbeat.State{Age: new(12 * time.Second)} },
		"-refused": func(r *agent.Report) {
			r.Heartbeat = &heartbeat.State{Problem: "the service refuses the call: HTTP 404 Not Found"}
		},
		"-overdue": func(r *agent.Report) {
			r.Proofs.Passed.Age, r.Heartbeat = 30*time.Hour, &heartbeat.State{Silent: "the proof is overdue"}
		},
		"-late": func(r *agent.Report) {
			r.Stored.Age, r.Problem = 4*time.Minute, "the store doesn't answer"
			r.Heartbeat = &heartbeat.State{Silent: "the store has not confirmed the newest changes"}
		},
	} {
		b := agent.Judge(agentsWith(change))[0]
		clitest.Screen(t, "agent-status-heartbeat"+name, func(s *render.Screen) {
			s.Header(statusHeader)
			viewAgents(s, b, "", cli.BackupFix(b))
		})
	}
	o, err := settled(t, "--archive s3://backups/etcd --heartbeat-url "+heartbeatURL, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := o.completeHeartbeat(); err != nil {
		t.Fatal(err)
	}
	site := &agentSite{cluster: discover.Cluster{Name: "main", Distro: "kubeadm"}}
	plan := &agent.Plan{Namespace: "kube-system", Name: agentName, Nodes: []string{"node0"}, Image: "image", Heartbeat: agent.HeartbeatSecret(agentName)}
	clitest.Screen(t, "agent-install-plan-heartbeat", func(s *render.Screen) { o.viewPlan(s, site, plan) })
}
