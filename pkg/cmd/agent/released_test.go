package agent

import (
	"errors"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
)

// The parts of a pod's arguments at 14088875. They are stored data: never change them to make a test pass.
const (
	releasedKey   = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"
	releasedStart = "agent run --agent-port 9970 --scratch-dir /scratch --cacert /etcd-certs/ca.crt --cert /etcd-certs/client.crt --key /etcd-certs/client.key " +
		"--endpoints https://127.0.0.1:2379 --archive s3://bucket/etcd --archive-name prod --archive-etcd main --cluster-uid 0c9f " +
		"--every 20m --flush 5s --prove-every 12h --spool-max 2GiB --rate 0 --recipient " + releasedKey + " --metrics :9979 --keep-daily 30 --keep-within 72h "
	releasedEnd = " --sign-key /writer-key/sign-key --ca-file /store-ca/ca.crt"
)

// TestReleasedArguments reads a DaemonSet as agent install and the chart of 14088875 wrote it.
func TestReleasedArguments(t *testing.T) {
	t.Chdir(t.TempDir())
	for files, stores := range map[string]bool{
		"--node-files=true --node-files-recipient " + releasedKey + " --node-files-root /node": true,
		"--node-files=false --node-files-recipient " + releasedKey:                             false,
	} {
		args := strings.Fields(releasedStart + files + releasedEnd)
		installed := agent.Installed{DaemonSet: &appsv1.DaemonSet{}}
		template := installed.Template()
		template.Annotations = map[string]string{"kubectl-etcd.dev/store-ca": "a certificate"}
		template.Spec.Containers = []corev1.Container{{Args: args}}

		s, _, _ := clitest.NewSession(nil)
		o := &installOptions{agentOptions: newAgentOptions(s)}
		o.command()
		cluster := discover.Cluster{Name: "main", Distro: "kubeadm", ControlPlane: true}
		if err := errors.Join(o.settle(&agentSite{installed: installed}), o.files.choose(cluster, &template.Spec, false)); err != nil {
			t.Fatal(err)
		}
		if o.files.on() != stores || !o.files.warning.IsZero() || !slices.Equal(o.files.recipients, []string{releasedKey}) {
			t.Errorf("%s is read as %+v", files, o.files)
		}
		if o.port != 9970 || o.installedUID != "0c9f" || installed.Options().StoreCA != "a certificate" {
			t.Errorf("the port is %d, the UID %q, and the CA %q", o.port, o.installedUID, installed.Options().StoreCA)
		}
		next := agent.Options{Port: o.port, Args: o.args(cluster, o.ArchiveName, "main", o.installedUID)}
		for _, c := range agent.Compare(installed, agent.Request{Options: next}) {
			if !slices.Contains([]agent.Setting{"endpoints", "store-ca", agent.HostPathsSetting}, c.Setting) { // this test has no cluster and no volumes
				t.Errorf("an upgrade would change %+v", c)
			}
		}

		run := newAgentRunCommand(s) // a new image may get the old arguments
		if err := run.ParseFlags(args[2:]); err != nil {
			t.Fatal(err)
		}
		on, ca := run.Flag("store-node-files").Value.String(), run.Flag("store-ca").Value.String()
		if (on == "true") != stores || ca != "/store-ca/ca.crt" {
			t.Errorf("agent run reads %s as %s, and the CA as %q", files, on, ca)
		}
	}
}

func TestADeploymentIsRefusedWithItsRemoval(t *testing.T) {
	_, stderr := clitest.RunError(t.Context(), refuseDeployment("kube-system", "old"))
	if !strings.Contains(stderr, "kubectl delete deployment -n kube-system old") {
		t.Errorf("it says %s", stderr)
	}
}
