package agent

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
	batchv1 "k8s.io/api/batch/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
)

func TestInstallChecksUnusedFlags(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, test := range []struct {
		flags   string
		cronJob bool
		says    string
	}{
		{"--archive s3://b/p --schedule @daily --settle 1m", false, "error: --schedule and --settle can't be used here"},
		{"--archive s3://b/p --schedule @daily --defrag", false, ""},
		{"--archive s3://b/p --schedule @daily", true, ""},
		{"--archive s3://b/p --schedule @daily --defrag=false", true, "error: --schedule can't be used here"},
		{"--archive s3://b/p --defrag=false", true, ""},
		{"--archive s3://b/p --copy-proxy --identity key", false, ""},
		{"--archive /mnt --copy-proxy", false, "warning: --copy-proxy is ignored"},
		{"--archive /mnt --no-encryption --identity key", false, "warning: --identity is ignored"},
	} {
		s, _, errOut := clitest.NewSession(nil)
		o, site := &installOptions{agentOptions: newAgentOptions(s)}, &agentSite{freePort: agent.DefaultPort}
		if test.cronJob {
			site.installed.DaemonSet = agent.DaemonSet(agent.Options{})
			site.installed.Defrag = agent.Defragmentation(agent.Options{}, "@weekly")[0].(*batchv1.CronJob)
		}
		c := o.command()
		c.RunE = func(*cobra.Command, []string) error { return o.settle(site) }
		code := s.Execute(t.Context(), cli.NewRoot(s, c), strings.Fields("install "+test.flags))
		said := errOut.String()
		wrongText := !strings.HasPrefix(said, test.says) || (said == "") != (test.says == "")
		if wrongText || (code == cli.ExitOK) == strings.HasPrefix(test.says, "error") {
			t.Errorf("%s: code %d\n%s", test.flags, code, errOut)
		}
	}
}

func TestManifestChecksClusterUID(t *testing.T) {
	withoutUID := clitest.APIServer(t, "kubeadm")[1]
	api := clitest.Cluster(t, "kubeadm")
	api.Add(`{apiVersion: v1, kind: Namespace, metadata: {name: kube-system, uid: ours}}`)
	withUID := api.Start(t)
	for _, mode := range []string{"--defrag", "--archive /mnt --archive-name a --no-encryption --sign=false"} {
		for flags, want := range map[string]string{
			"--cluster-uid ours --server " + withUID:    "",
			"--cluster-uid other --server " + withUID:   "this is another cluster",
			"--cluster-uid ours --server " + withoutUID: "can't be checked",
		} {
			s, out, errOut := clitest.NewSession(nil)
			code := s.Execute(t.Context(), cli.NewRoot(s, NewAgentCommand(s)), strings.Fields("agent manifest --image i "+mode+" "+flags))
			if passes := want == ""; (code == cli.ExitOK) != passes || (out.Len() > 0) != passes || !strings.Contains(errOut.String(), want) {
				t.Errorf("%s %s: code %d\n%s", mode, flags, code, errOut)
			}
		}
	}
}
