package recover

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
)

// Fate is what has happened to a machine since a backup.
type Fate string

// The fates.
const (
	MachineJoined   Fate = "joined"   // only today's state has its Node, which is kept
	MachineRejoined Fate = "rejoined" // it has another Node, role or pod range today, which is kept
	// MachineLeft is a machine whose Node was deleted. That may have been the accident, so the Node comes back.
	MachineLeft Fate = "left"
	// MachineReplaced is Left, but another machine has its pod range or its address today. Its Node stays deleted: deleting it
	// later would free the other's range (kubernetes pkg/controller/nodeipam/ipam, ReleaseCIDR).
	MachineReplaced Fate = "replaced"
	// MachineDisplaced is Replaced, but the machine takes part in the recovery. Its Node comes back, without its pod range.
	MachineDisplaced Fate = "displaced"
	// MachineStale is a Node that only an earlier recovery has brought back, and whose kubelet has not reported since. It is not kept.
	MachineStale Fate = "stale"
)

// MachineChange is the fate of one machine.
type MachineChange struct {
	Node string `json:"node"`
	Fate Fate   `json:"fate"`
	// Member is the etcd member that a Replaced machine may still run, because no other one has its address or that member.
	Member string `json:"member,omitempty"`
}

// MachineChanges are the machines that differ between a backup and today.
type MachineChanges struct {
	Nodes []MachineChange `json:"nodes,omitempty"`
	// Unknown is why they can't be compared.
	Unknown string `json:"unknown,omitempty"`
}

// With returns the names of the machines with a fate.
func (all MachineChanges) With(fate Fate) (names []string) {
	for _, c := range all.Nodes {
		if c.Fate == fate {
			names = append(names, c.Node)
		}
	}
	return names
}

// Among returns the changes for a new cluster that has these members.
func (all MachineChanges) Among(members []string) MachineChanges {
	all.Nodes = slices.Clone(all.Nodes)
	for i, c := range all.Nodes {
		if c.Member != "" && slices.Contains(members, c.Member) {
			all.Nodes[i].Fate = MachineDisplaced
		}
	}
	return all
}

// NoNewerData is [MachineChanges.Unknown] if nothing says which machines there are today.
const NoNewerData = "no newer data of this cluster can be read"

// compareMachines returns what has changed since a backup of a revision. today is nil if there is no newer data.
func compareMachines(backup, today *machineState, revision int64) (all MachineChanges) {
	if today == nil || today.cluster != backup.cluster && today.cluster != "" && backup.cluster != "" { // etcd has started empty
		return MachineChanges{Unknown: NoNewerData}
	}
	var kept []*machine
	for name, now := range today.machines {
		switch then := backup.machines[name]; {
		case max(now.created, now.reported) <= revision:
			if then == nil {
				all.Nodes = append(all.Nodes, MachineChange{Node: name, Fate: MachineStale})
			}
		case then == nil:
			all.Nodes, kept = append(all.Nodes, MachineChange{Node: name, Fate: MachineJoined}), append(kept, now)
		case now.hasRejoined(then):
			all.Nodes, kept = append(all.Nodes, MachineChange{Node: name, Fate: MachineRejoined}), append(kept, now)
		}
	}
	users := map[string]int{} // behind NAT, all machines may have one address
	for _, m := range today.machines {
		users[m.address]++
	}
	for name, then := range backup.machines {
		hasAddress := func(now *machine) bool {
			return now.address == then.address && now.address != "" && users[now.address] == 1
		}
		hasRange := func(now *machine) bool { return overlap(now.ranges, then.ranges) }
		member := cmp.Or(then.member, name)
		switch {
		case today.machines[name] != nil:
		case slices.ContainsFunc(kept, func(now *machine) bool { return hasAddress(now) || hasRange(now) && now.member == member }):
			all.Nodes = append(all.Nodes, MachineChange{Node: name, Fate: MachineReplaced})
		case slices.ContainsFunc(kept, hasRange):
			all.Nodes = append(all.Nodes, MachineChange{Node: name, Fate: MachineReplaced, Member: member})
		default:
			all.Nodes = append(all.Nodes, MachineChange{Node: name, Fate: MachineLeft})
		}
	}
	slices.SortFunc(all.Nodes, func(a, b MachineChange) int { return strings.Compare(a.Node, b.Node) })
	return all
}

// hasRejoined is also true if the backup is from the middle of the machine's join.
func (m *machine) hasRejoined(then *machine) bool {
	if m.uid == "" || then.uid == "" {
		return m.created != then.created
	}
	return m.uid != then.uid || !slices.Equal(m.ranges, then.ranges) || m.member != "" && m.controlPlane && !then.controlPlane
}

func overlap(some, others []string) bool {
	for _, a := range some {
		for _, b := range others {
			x, _ := netip.ParsePrefix(a) // an invalid one overlaps nothing
			y, _ := netip.ParsePrefix(b)
			if x.Overlaps(y) {
				return true
			}
		}
	}
	return false
}
