package advice

import (
	"errors"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// These are for what the members' answers alone show.

// FindCause leads to the checks of health.
func FindCause() Action { return say("find the cause: %s", command.New(command.Cluster, "health")) }

// FindOddMember is for the alarm CORRUPT.
func FindOddMember() Action {
	return say("find the member that differs: %s", command.New(command.Cluster, "health", "--check", "H20,H40", "--deep"))
}

// LookOnAnyNode is for a cluster of which no member answers.
func LookOnAnyNode() Action {
	return bySite(func(s Site) Action {
		if s.bySSH() {
			return ReadLog()
		}
		return say("log in to a control plane node, and run there as root: %s", statusOnNode)
	})
}

// AskTheRest is for members that were not asked.
func AskTheRest(members []etcd.MemberView) Action {
	if slices.ContainsFunc(members, func(m etcd.MemberView) bool { return errors.Is(m.Err, deadline.ErrOwnMachine) }) {
		return say("each member serves only its own machine, so log in to each, and run there as root: %s", rerun.Elsewhere{Command: statusOnNode})
	}
	return say("ask all members: %s", command.New(command.Cluster, "status", "--all-members"))
}

// StartAdded is for a member that was added, and has never run.
func StartAdded(m etcd.MemberView) Action {
	return say("show how to start it (NAME is its node): %s; if it is not needed, remove it: %s",
		m.AddCommand(), command.New(command.Cluster, "member", "remove", m.Argument()))
}

// StartOrReplace is for a member that doesn't answer, if nothing is known of its machine.
func StartOrReplace(member string) Action {
	return say("start etcd on %s", member).Unless(DataLost, say("replace it: %s", command.New(command.Cluster, "member", "replace", member)))
}

// mostlyInUse is the share of the quota above which a defragmented database is soon full again.
const mostlyInUse = 2.0 / 3

// FreePages is for full databases whose contents are not known. Defragmenting frees only what is not in use.
func FreePages(members ...etcd.MemberView) Action {
	defrag := command.New(command.Cluster, "defrag")
	for _, m := range members {
		if m.Status != nil && m.Quota > 0 && float64(m.Status.DBSizeInUse) > mostlyInUse*float64(m.Quota) {
			return say("%s; that frees little, so see what fills it: %s", defrag, command.New(command.Cluster, "top"))
		}
	}
	return say("%s", defrag)
}
