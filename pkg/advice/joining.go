package advice

import (
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// These are for a change of machines or versions that has stopped halfway.

// The conditions of such changes.
var (
	StillExists    = Condition{"if it still exists"}
	WrongAddress   = Condition{"if that address is wrong"}
	AddressesMeant = Condition{"if the old addresses can't be used, and no other node has a quorum"}
	NothingThere   = Condition{"if that shows no cause"}
	AboutSetting   = Condition{"if that error is about a setting"}
)

// RemoveMember takes a member out of the list.
func RemoveMember(m etcd.MemberView) Action {
	return say("remove its member: %s", command.New(command.Cluster, "member", "remove", m.Argument()))
}

// RemoveIfGone is for a member whose Node was deleted.
func RemoveIfGone(m etcd.MemberView) Action {
	return RemoveMember(m).If(Condition{"if that machine is gone for good"})
}

// ReachJoiner is for a new member at an address that this node can't reach.
func ReachJoiner(url string) Action {
	return say("switch its machine on, and open the network between the nodes to %s", url)
}

// UseListedAddresses is for members whose settings have moved, while the member list has not.
func UseListedAddresses() Action {
	return say("give etcd its old address back, in its settings and certificates, on each machine where that has changed; " +
		"with a quorum, move one member at a time")
}

// UndoUpgrade is for a newer etcd that refuses the data. The last patches of a version repair what the next one can't read
// (etcd-io/etcd#19557).
func UndoUpgrade(manifest string, minor int) Action {
	return say("set the image in %s back to etcd 3.%d; before the next try, run the newest 3.%d on every member", manifest, minor, minor)
}

// CheckJoiner is for a new member that gets no answer from members which work.
func CheckJoiner() Action {
	return say("compare this node's initial-cluster and peer certificate with those of a member that works")
}
