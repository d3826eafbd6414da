package advice

// These are for an etcd or an API server that runs, and still doesn't work.

// EndLock is for another process that has locked etcd's database on this node.
func EndLock(pid int) Action {
	return say("see what it is, on this node: ps -fp %d", pid).Then(say("stop that process: kill %d", pid))
}

// RaiseOpenFiles is for an etcd whose clients have used up its open files.
func RaiseOpenFiles() Action {
	return bySite(func(s Site) Action {
		raise := say("raise LimitNOFILE of the container runtime's service on this node, and restart it and etcd")
		if s.System.Known() {
			raise = ThenRestart(say("raise LimitNOFILE of the service %s on this node", s.System.Service()), s.System)
		}
		return raise.Or(say("stop the client that has most connections; this shows them: ss -tn sport = :2379"))
	})
}

// BypassProxy is for an etcd that calls its peers through a proxy.
func BypassProxy() Action {
	return say("add the members' addresses to NO_PROXY in etcd's environment, on each control plane node, and restart etcd there")
}

// CallFromOwnAddress is for a peer whose connections come from an address that its certificate lacks.
func CallFromOwnAddress(address string) Action {
	return say("correct the route or the NAT rule between the nodes, so that each calls from its own address").
		Unless(Condition{"if that machine is no member"}, say("stop its etcd")).
		Or(say("add %s to the peer certificate of the member that calls from it", address))
}

// FindWhoStops is for an etcd that the kubelet stops again and again.
func FindWhoStops() Action {
	return say("check that the kubelet and the container runtime have the same cgroup driver; " +
		"if so, look for a failed probe: journalctl -u kubelet -g etcd -n 50")
}

// ShareEncryptionKeys is for an API server that can't decrypt what another one, or an earlier one, has stored.
func ShareEncryptionKeys() Action {
	return say("give every API server all keys that any has used, in the file of its --encryption-provider-config, and restart it; " +
		"delete no key and no Secret")
}

// GrantRoot is for an API server whose user may not do everything in etcd.
func GrantRoot() Action {
	return say("give the role root to the user in its client certificate: etcdctl user grant-role USER root")
}
