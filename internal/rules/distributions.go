package rules

import (
	"net"
	"strconv"

	"github.com/kubectl-etcd/kubectl-etcd/internal/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// revisionBump is restore.DefaultBump. That package links etcd's server, which programs that import health don't need.
const revisionBump = 1_000_000_000

// recovers reports whether recover has a way for this cluster, or names the owner's.
func (f facts) recovers() bool { return f.Kubeadm || f.System.Known() }

// ownersRecovery returns how a distribution regains its quorum if recover can't do that, or nothing.
func (f facts) ownersRecovery() command.Text {
	switch s := f.System; {
	case !s.Known() || s.Recovers():
		return command.Text{}
	case s.Regain() != "":
		return command.Textf("%s", s.Regain())
	case s.RestoresFile(): // its own restore doesn't raise the revision
		return command.Textf("prepare a backup, and get %s's steps to restore it: %s", s.Name(),
			command.New(command.Nothing, "export", "--from-file", "FILE", "--bump-revision", strconv.Itoa(revisionBump), "-f", "raised.db"))
	}
	return command.Textf("restore a backup: %s", f.System.Owner().Restore)
}

// lookOn returns the step that shows more about a machine. purpose says what the user looks for.
func (f facts) lookOn(machine, purpose string) command.Text {
	if f.System.ID == distro.Talos { // it has no shell
		return command.Textf("%s, in the log of %s: %s", purpose, machine, f.System.Log())
	}
	return command.Textf("%s, as root on %s: %s", purpose, machine, statusOnNode)
}

// machineOf is nodeOf, but also for a member that is not named after its machine.
func (f facts) machineOf(m etcd.MemberView) string {
	if !f.System.Known() || m.Node != "" {
		return nodeOf(m)
	}
	machine := distro.Machine{Member: m.Name}
	if m.Member != nil && len(m.Member.PeerURLs) > 0 {
		machine.URL = m.Member.PeerURLs[0]
	} else if host, _, err := net.SplitHostPort(m.Name); err == nil { // without a member list, its name is its address
		return host
	}
	if f.System.Rancher() {
		machine.Node = distro.NodeOfMember(m.Name)
	}
	return machine.Name()
}
