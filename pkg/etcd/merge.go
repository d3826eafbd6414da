package etcd

import (
	"fmt"
	"slices"
	"strings"
)

// mergeMembers chooses the member list that most members have. Only members of the largest cluster, at
// its highest raft term, count. If two lists are equally common, it prefers the leader's, or else the first. disagree is true
// if members have different lists or different cluster IDs.
func mergeMembers(readings []reading) (list []Member, disagree bool) {
	var term uint64
	clusters, keys, largest := map[ID]int{}, map[string]bool{}, 0
	for _, r := range readings {
		if r.status == nil {
			continue
		}
		clusters[r.status.ClusterID]++
		if len(r.members) > 0 {
			keys[identity(r.members)] = true
			largest = max(largest, clusters[r.status.ClusterID])
		}
	}
	readings = slices.DeleteFunc(slices.Clone(readings), func(r reading) bool { return len(r.members) == 0 || clusters[r.status.ClusterID] < largest })
	for _, r := range readings {
		term = max(term, r.status.RaftTerm)
	}
	return mostCommon(readings, term), len(clusters) > 1 || len(keys) > 1
}

func mostCommon(readings []reading, term uint64) []Member {
	var best []Member
	bestVotes := 0
	votes := map[string]int{}
	for _, r := range readings {
		if len(r.members) > 0 && r.status.RaftTerm == term {
			weight := 2
			if r.status.Leader == r.status.MemberID {
				weight = 3 // breaks a tie, but doesn't outvote another member
			}
			votes[identity(r.members)] += weight
		}
	}
	for _, r := range readings {
		if len(r.members) == 0 || r.status.RaftTerm != term {
			continue
		}
		if n := votes[identity(r.members)]; n > bestVotes {
			best, bestVotes = r.members, n
		}
	}
	return best
}

// identity returns a text that is equal for lists with the same members in the same roles.
func identity(members []Member) string {
	ids := make([]string, len(members))
	for i, m := range members {
		ids[i] = fmt.Sprintf("%s/%t", m.ID, m.Learner)
	}
	if len(members) == 1 { // with etcdutl's defaults, every restored member has the same ID
		ids = append(ids, members[0].Name)
	}
	slices.Sort(ids)
	return strings.Join(ids, ",")
}

// matchMembers returns a row for each reading, with its member, and a row for each other member of the
// list. A reading with a status has its member's ID. For the others, matchMembers looks among the
// remaining members for one with the same peer URL, client URL or name, in this order.
func matchMembers(readings []reading, list []Member) []row {
	rows := make([]row, len(readings))
	taken := map[ID]bool{}
	for i := range readings {
		rows[i].reading = &readings[i]
		if status := readings[i].status; status != nil {
			rows[i].member = memberOf(&readings[i], list)
			if len(readings[i].members) != 1 || len(list) == 1 { // or else it has left the cluster, where its seat is empty
				taken[status.MemberID] = true
			}
		}
	}
	for _, match := range []func(Source, Member) bool{samePeer, sameClient, sameName} {
		for i := range rows {
			if rows[i].reading.status == nil && rows[i].member == nil {
				rows[i].member = claim(list, taken, func(m Member) bool { return match(rows[i].reading.source, m) })
			}
		}
	}
	for i := range list {
		if !taken[list[i].ID] {
			rows = append(rows, row{member: &list[i]})
		}
	}
	return rows
}

// memberOf returns the member that answered, from the common list or else from its own.
func memberOf(r *reading, list []Member) *Member {
	if len(r.members) == 1 { // it may be a cluster of its own, with the ID of another member
		list = r.members
	}
	for _, members := range [][]Member{list, r.members} {
		for i := range members {
			if members[i].ID == r.status.MemberID {
				return &members[i]
			}
		}
	}
	return nil
}

// claim returns the first member that matches and is not taken, and marks it as taken.
func claim(list []Member, taken map[ID]bool, match func(Member) bool) *Member {
	for i := range list {
		if !taken[list[i].ID] && match(list[i]) {
			taken[list[i].ID] = true
			return &list[i]
		}
	}
	return nil
}

func samePeer(source Source, member Member) bool { return share(source.Peers, member.PeerURLs) }

func sameClient(source Source, member Member) bool { return share(source.Clients, member.ClientURLs) }

// share reports whether the lists have a URL in common.
func share(some, others []string) bool {
	return slices.ContainsFunc(some, func(a string) bool {
		return slices.ContainsFunc(others, func(b string) bool {
			return strings.TrimRight(a, "/") == strings.TrimRight(b, "/")
		})
	})
}

// sameName compares the member's name with those of the source, its pod and its node. kubeadm names a member
// after its node, and its pod is etcd-NODE.
func sameName(source Source, member Member) bool {
	if member.Name == "" {
		return false
	}
	return slices.Contains([]string{source.Name, source.Pod, source.Node}, member.Name) ||
		source.Name == "etcd-"+member.Name || source.Pod == "etcd-"+member.Name
}
