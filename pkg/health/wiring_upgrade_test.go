package health

func handMadeCases() []checkCase {
	edits := func(all ...HandEdits) func(*Facts) { return func(f *Facts) { f.HandMade = Known(all) } }
	encrypts := func(node string) HandEdits {
		return HandEdits{Part: "kube-apiserver", Node: node, Flags: []string{"encryption-provider-config"}, Mounts: []string{"/etc/kubernetes/enc"}, Encryption: true}
	}
	both := edits(encrypts("node0"), encrypts("node1"), HandEdits{Part: "etcd", Node: "node0"})
	return []checkCase{
		{id: "H59", name: "none", change: edits(HandEdits{Part: "etcd", Node: "node0"}), level: OK, says: "of 1 pod"},
		{id: "H59", name: "encryption", change: both, level: Warning, says: "--encryption-provider-config, the mount /etc/kubernetes/enc (node0, node1)", fix: "apiServer.extraArgs, apiServer.extraVolumes"},
		{id: "H59", name: "etcd's data", change: edits(HandEdits{Part: "etcd", Node: "node0", Mounts: []string{"/var/lib/restored"}}), level: Warning, fix: "etcd.local.dataDir"},
		{id: "H59", name: "a script", change: edits(HandEdits{Part: "etcd", Node: "node0", Unread: true}), level: Unmeasured, says: "etcd on node0"},
		{id: "H59", name: "no pod", change: edits(), level: Unmeasured, says: "no pod"},
		{id: "H59", name: "not kubeadm", change: func(f *Facts) { f.HandMade = Unknown[[]HandEdits]("no kubeadm-config") }, level: Unmeasured, says: "no kubeadm-config"},
		{id: "H53", name: "an upgrade has dropped it", change: func(f *Facts) { unsetFlag(f, "encryption-provider-config") }, level: Critical, says: "can't be read", fix: "/etc/kubernetes/tmp"},
		{id: "H53", name: "an upgrade drops it", change: both, level: Warning, says: "no encrypted Secret can be read", fix: "apiServer.extraArgs"},
		{id: "H53", name: "an upgrade drops it, seen on a node", level: Warning, says: "on node0, node1", fix: "apiServer.extraArgs", change: func(f *Facts) {
			both(f)
			withoutKubernetes(f)
		}},
	}
}
