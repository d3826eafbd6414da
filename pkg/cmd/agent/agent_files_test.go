package agent

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
)

func TestNodeFilesAreChosen(t *testing.T) {
	kubeadm := discover.Cluster{Name: "main", Distro: "kubeadm", ControlPlane: true}
	events, rke2, managed := kubeadm, kubeadm, kubeadm
	events.Name, rke2.Distro, managed.Owner.Managed = "events", "rke2", true
	const on, off, older = "--store-node-files=true", "--store-node-files=false", "run"
	for _, test := range []struct {
		cluster          discover.Cluster
		flags, installed string
		plain            bool
		args, says       string
	}{
		{cluster: kubeadm, args: on},
		{cluster: kubeadm, flags: off, args: off},
		{cluster: kubeadm, installed: on, args: on},
		{cluster: kubeadm, installed: off, args: off},
		{cluster: kubeadm, installed: "--node-files=true", args: on}, // as 14088875 wrote it
		{cluster: kubeadm, installed: "--node-files=false", args: off},
		{cluster: kubeadm, installed: older, says: "the installed agents don't store"},
		{cluster: kubeadm, installed: older, flags: off, args: off},
		{cluster: kubeadm, installed: off, flags: "--store-node-files", args: on},
		{cluster: kubeadm, installed: older, flags: "--node-files-recipient age1new", args: on + " --node-files-recipient age1new"},
		{
			cluster: kubeadm, installed: on + " --node-files-recipient age1old", flags: "--node-files-recipient age1new",
			args: on + " --node-files-recipient age1old --node-files-recipient age1new",
		},
		{cluster: kubeadm, installed: on + " --node-files-recipient age1old", flags: off, args: off + " --node-files-recipient age1old"},
		{cluster: kubeadm, installed: off + " --node-files-recipient age1old", flags: on, args: on + " --node-files-recipient age1old"},
		{cluster: kubeadm, plain: true, says: "stored only encrypted"},
		{cluster: kubeadm, plain: true, installed: on, says: "stored only encrypted"},
		{cluster: kubeadm, plain: true, flags: on, says: "needs an encrypted archive"},
		{cluster: kubeadm, plain: true, flags: "--node-files-recipient age1new", says: "needs an encrypted archive"},
		{cluster: events},
		{cluster: rke2},
		{cluster: rke2, installed: older},
		{cluster: rke2, flags: on, says: "only for the main etcd"},
		{cluster: rke2, flags: on, says: "/var/lib/rancher/rke2/server/token"},
		{cluster: managed},
		{cluster: managed, installed: older},
		{cluster: managed, flags: on, args: on},
		{cluster: managed, installed: on, args: on},
	} {
		var f agentFiles
		f.addFlags(pflag.NewFlagSet("", pflag.ContinueOnError))
		if err := f.flags.Parse(strings.Fields(test.flags)); err != nil {
			t.Fatal(err)
		}
		var installed *corev1.PodSpec
		if test.installed != "" {
			installed = &corev1.PodSpec{Containers: []corev1.Container{{Args: strings.Fields(test.installed)}}}
		}
		err := f.choose(test.cluster, installed, test.plain)
		args, says := f.args(), f.warning.String()
		if err != nil {
			args, says = nil, err.Error()
		}
		want := strings.Fields(test.args)
		if slices.Contains(want, on) {
			want = append(want, "--node-files-root", "/node")
		}
		if !slices.Equal(args, want) || !strings.Contains(says, test.says) || test.says == "" && says != "" {
			t.Errorf("%+v: it runs %q, and says %q", test, args, says)
		}
	}
}
