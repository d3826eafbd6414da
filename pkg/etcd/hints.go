package etcd

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
)

var notSaved = command.Textf("nothing was saved; run this again: %s; if it fails again, choose another member: %s", rerun.Same(), hint.FromMember)

// waysToTrust is for [ErrUntrusted].
func waysToTrust(f hint.Failure) []command.Text {
	if f.Given("--relay", "--helper") {
		return hint.Texts("the node's CA has not signed this member's certificate; use files that fit: %s", hint.UseOwnFiles)
	}
	return hint.Texts("--cacert must be the CA that signed etcd's certificates: %s", rerun.Set("--cacert", rerun.File))
}

// PastProxy returns the fix for an endpoint that is a gRPC proxy.
func PastProxy() command.Text {
	return command.Textf("connect to the members themselves: %s", command.New(command.Nothing, "status", "--endpoints", "URL"))
}

// RegainQuorum returns the fix for a lost quorum. Kubernetes is down then, so recover needs SSH. Peer URLs
// that don't look like kubeadm's may not belong to control plane nodes, so in that case the fix points to the
// manual.
func RegainQuorum(members []MemberView) command.Text {
	const fix = "start one of the members that are down; if that is impossible: %s"
	manual := command.Textf(fix, command.New(command.Nothing, "help", "recovery"))
	var hosts []string
	for _, m := range members {
		if m.Member == nil || len(m.Member.PeerURLs) == 0 {
			continue
		}
		peer, err := netip.ParseAddrPort(strings.TrimPrefix(m.Member.PeerURLs[0], "https://"))
		if local := peer.Addr().IsLoopback() || peer.Addr().Zone() != ""; err != nil || peer.Port() != 2380 || local {
			return manual
		}
		hosts = append(hosts, "root@"+peer.Addr().String())
	}
	if len(hosts) == 0 {
		return manual
	}
	slices.Sort(hosts)
	return command.Textf(fix, command.New(command.Nothing, "recover", "--ssh", strings.Join(slices.Compact(hosts), ",")))
}

// AddCommand returns the command that added a member which never started. Run again, it only prints the next steps.
func (v MemberView) AddCommand() command.Command {
	return command.New(command.Cluster, "member", "add", "NAME", "--peer-urls", strings.Join(v.Member.PeerURLs, ","))
}

// Repair returns the fix for a member that doesn't agree with the others.
func (v MemberView) Repair() command.Text {
	if v.Agreement == Disputed || v.Member == nil {
		return command.Textf("back up every member, one after the other, and then choose what to restore: %s",
			command.New(command.Cluster, "backup", "--from", "MEMBER"))
	}
	return command.Textf("back it up, in case it has writes that the others lack: %s; then replace it: %s",
		command.New(command.Cluster, "backup", "--from", v.Argument()), command.New(command.Cluster, "member", "replace", v.Argument(), "--overrule", "running"))
}
