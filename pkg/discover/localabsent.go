package discover

import (
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
)

// notOnNode returns the error if no static pod on the node runs etcd. It says why, where we looked, and
// which command works instead.
func (d disk) notOnNode(manifests []manifest, servers []APIServer, looked, notes []string) *NotFoundError {
	places := strings.Join(looked, ", ")
	if reason := d.apiServersEtcd(manifests, servers); reason != nil {
		return reason
	}
	if len(notes) > 0 {
		return &NotFoundError{
			Reason:  "no static pod in " + places + " runs etcd; " + strings.Join(notes, "; "),
			Instead: command.Textf("fix that manifest; or connect to etcd directly: %s", directly("https://localhost:2379", clientFiles{"FILE", "FILE", "FILE"})),
		}
	}
	if len(manifests) > 0 {
		return &NotFoundError{
			Reason:  "no static pod in " + places + " runs etcd, though there are others: its manifest was moved away, or etcd runs elsewhere",
			Instead: command.Textf("put etcd's manifest back into that folder; or %s", elsewhere),
		}
	}
	return &NotFoundError{
		Reason: "there is no static pod in " + places + ": this is not a control plane node, or its manifests were moved away",
		Instead: command.Textf("run it on a control plane node, as root: %s; if all control plane machines are gone or were reset, rebuild on a bare one, as root: %s; if a node's disk is mounted in a folder here: %s",
			rerun.Elsewhere{Command: command.New(command.Nothing, "status", "--on-node")},
			command.New(command.Nothing, "recover", "--rebuild", "--on-node", "--identity", "FILE", "--latest"), rerun.Set("--node-root", rerun.Dir)),
	}
}

// lostManifest returns an error if kubeadm's manifest for etcd can't be parsed, or if it is gone from a node that has a member's
// data and certificate, else nil. notes are about the files that are no pods.
func (d disk) lostManifest(notes []string) *NotFoundError {
	name := d.at(kubeadmManifests + "/etcd.yaml")
	const write = "write it anew, on this node: kubeadm init phase etcd local"
	if at := slices.IndexFunc(notes, func(note string) bool { return strings.Contains(note, name) }); at >= 0 {
		return &NotFoundError{
			Reason:  "the kubelet can't start etcd from its manifest: " + notes[at],
			Instead: command.Textf("fix that manifest; or " + write),
		}
	}
	if !d.exists("/var/lib/etcd/member") || !d.exists("/etc/kubernetes/pki/etcd/peer.crt") || d.exists(kubeadmManifests+"/etcd.yaml") {
		return nil
	}
	return &NotFoundError{
		Reason:  "etcd's manifest " + name + " was moved away or deleted, which stops this node's member; its data is in " + d.at("/var/lib/etcd"),
		Instead: command.Textf("put it back, and so start etcd; or "+write+"; or %s", elsewhere),
	}
}

// talos returns an error if the disk is that of Talos, else nil. It has no shell, so this runs in a pod there.
func (d disk) talos() *NotFoundError {
	const dir = "/system/secrets/etcd/" // Talos pkg/machinery/constants, EtcdPKIPath
	if release, _ := d.read("/etc/os-release"); unitVariables(release)["ID"] != "talos" && !d.exists(dir) {
		return nil
	}
	return &NotFoundError{
		Reason:  "Talos keeps etcd's settings in its machine config, which only its API shows",
		Restore: distro.System{ID: distro.Talos}.Owner().Restore,
		Instead: command.Textf("see its state: talosctl -n NODE etcd status; or, on a control plane node, connect to it directly: %s",
			directly("https://localhost:2379", d.files(clientFiles{dir + "ca.crt", dir + "admin.crt", dir + "admin.key"}))),
	}
}

// apiServersEtcd returns an error if the API server on this node uses an etcd that is not a static pod here,
// else nil. The suggested command has the certificate files of the API server.
func (d disk) apiServersEtcd(manifests []manifest, servers []APIServer) *NotFoundError {
	reason := byEtcdServers(servers)
	if reason == nil {
		return nil
	}
	var urls []string
	for _, server := range servers {
		urls = append(urls, server.EtcdServers...)
	}
	slices.Sort(urls)
	urls = slices.Compact(urls)
	files := apiServerFiles(manifests)
	if strings.HasPrefix(urls[0], "unix") || len(files) == 0 {
		return reason
	}
	if slices.ContainsFunc(parseAddresses(urls[0]), address.isLocal) {
		reason.Reason = "the API server here uses the etcd at " + urls[0] +
			", which no static pod runs: its manifest was moved away, or it is a system service, or --etcd-servers is wrong"
	}
	reason.Instead = command.Textf("%s", directly(strings.Join(urls, ","), d.files(files[0])))
	if slices.ContainsFunc(parseAddresses(urls[0]), address.isLocal) { // a local etcd, which may be stopped
		reason.Instead = command.Textf("%s; or, if etcd is a system service: %s; if it runs only on other machines, "+
			"write their addresses into the API server's --etcd-servers", elsewhere, reason.Instead)
	}
	return reason
}

// files translates paths on the node to paths that this process can open.
func (d disk) files(f clientFiles) clientFiles {
	for _, name := range []*string{&f.ca, &f.cert, &f.key} {
		if *name != "" {
			*name = d.at(*name)
		}
	}
	return f
}

// directly returns a command that connects to etcd at urls.
func directly(urls string, files clientFiles) command.Command {
	direct := []string{"status", "--endpoints", urls}
	for _, f := range []option{{"cacert", files.ca}, {"cert", files.cert}, {"key", files.key}} {
		if f.value != "" {
			direct = append(direct, "--"+f.name, f.value)
		}
	}
	return command.New(command.Nothing, direct...)
}
