// Package advice words the fixes that several commands give, for each distribution. A step that is worded here can't
// differ between status, health and recover.
package advice

import (
	"cmp"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/internal/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// IfGone is the last advice when nothing of a control plane answers. Only the user knows whether it will come back.
var IfGone = command.Textf("if all control plane machines are gone or were reset, rebuild on a bare one: %s",
	command.New(command.Nothing, "recover", "--rebuild", "--ssh", "USER@NODE", "--identity", "FILE", "--latest"))

// ReplaceMember gives a member the data of the others.
func ReplaceMember(m etcd.MemberView) command.Text {
	switch {
	case m.Member == nil:
		return command.Textf("replace it: %s", command.New(command.Cluster, "member", "replace", "NAME"))
	case m.Status != nil:
		return command.Textf("replace it: %s", command.New(command.Cluster, "member", "replace", m.Argument(), "--force"))
	}
	return command.Textf("replace it: %s", command.New(command.Cluster, "member", "replace", m.Argument()))
}

// AddMember adds a member. It has placeholders if the name or the peer URLs are not known.
func AddMember(name string, peers []string) command.Text {
	if name == "" || strings.HasPrefix(name, "-") || len(peers) == 0 {
		name, peers = "NAME", []string{"https://ADDRESS:2380"}
	}
	return command.Textf("add it to the cluster: %s", command.New(command.Cluster, "member", "add", name, "--peer-urls", strings.Join(peers, ",")))
}

// StopMember stops etcd on a machine. machine may go on with the reason.
func StopMember(s distro.System, machine string) command.Text {
	switch {
	case s.ID == distro.RKE2:
		return command.Textf("stop etcd on %s (this kills all pods of that node, and removes its pod network): %s", machine, s.Halt())
	case s.Known():
		return command.Textf("stop etcd on %s: %s", machine, s.Halt())
	}
	// The steps of member add and member replace expect the manifest there.
	return command.Textf("stop etcd on %s: mkdir -p /etc/kubernetes/manifests.held && mv /etc/kubernetes/manifests/etcd.yaml /etc/kubernetes/manifests.held/",
		machine)
}

// RestartStaticPod restarts kubeadm's etcd.
const RestartStaticPod = "cd /etc/kubernetes && mv manifests/etcd.yaml . && sleep 30 && mv etcd.yaml manifests/"

// RestartMember restarts etcd on a machine, with the settings that it has.
func RestartMember(s distro.System, machine string) command.Text {
	switch {
	case s.ID == distro.RKE2: // a restart of the service leaves an unchanged pod running
		return command.Textf("restart etcd on %s: %s", machine, command.Join([]string{"pkill", "-f", "^etcd --config-file=" + s.Data() + "/config"}))
	case s.Known():
		return command.Textf("restart etcd on %s: %s", machine, s.Restart())
	}
	return command.Textf("restart etcd on %s; with kubeadm, on its node: %s", machine, RestartStaticPod)
}

// EmptyCaches restarts everything that remembers objects from an earlier etcd.
func EmptyCaches(s distro.System) command.Text {
	restart := "pkill -x 'kube-apiserver|kube-controller|kube-scheduler'" // the kernel keeps 15 bytes of a name
	if s.Podless() && !s.Plain() {
		restart = s.Restart()
	}
	return command.Textf("restart the API server and its controllers, on each control plane node: %s; then restart the kubelets and your operators", restart)
}

// ReadLog shows the end of etcd's log, on its machine.
func ReadLog(s distro.System) command.Text {
	return command.Textf("read etcd's log: %s", cmp.Or(s.Log(), "tail -n 50 /var/log/pods/kube-system_etcd-*/etcd/*.log"))
}

// WatchLoad shows whether a machine waits for its disk or for its processors.
func WatchLoad(s distro.System, machine string) command.Text {
	if s.ID == distro.Talos {
		return command.Textf("see whether the disk or the processor is busy on %s: talosctl -n NODE dashboard", machine)
	}
	return command.Textf("see whether it waits for the disk (columns b and wa) or the processor (r and st), on %s: vmstat 1 5", machine)
}

// Shrink comes before a lower quota, if the database would not fit into that.
var Shrink = command.Textf("keep the quota until the database is smaller; see what fills it: %s", command.New(command.Cluster, "top"))

// RemakeCertificate returns the command that replaces a certificate of kubeadm. files are those of it that exist.
//
// A renewal would keep its addresses, and kubeadm makes only one that is missing. The old files are kept, because
// kubeadm can't sign with an external CA.
func RemakeCertificate(name string, files ...string) string {
	var steps []string
	for _, file := range files {
		steps = append(steps, command.Join([]string{"mv", file, file + ".old"}))
	}
	return strings.Join(append(steps, command.Join([]string{"kubeadm", "init", "phase", "certs", name})), " && ")
}
