package etcd

import (
	"context"
	"errors"
	"slices"
)

// Tally counts the voters of a cluster, and says whether they have a quorum.
type Tally struct {
	Voters  int `json:"voters"`
	Healthy int `json:"healthy"`
	Quorum  int `json:"quorum"`
	// CanLose is how many more voters can fail before writes stop. It is nil, and missing in the
	// JSON, if the quorum is lost or unknown.
	CanLose *int `json:"canLose,omitempty"`
	// HasQuorum says whether a linearizable read succeeded. It is nil if that is unknown: if no
	// voter could be reached, or if only our own timeouts speak against a quorum.
	HasQuorum *bool `json:"hasQuorum,omitempty"`
	// Answering is how many voters have sent their status.
	Answering int `json:"-"`
}

// TallyOf counts the voters in the member list, each once. Without a list, it counts the sources that were asked.
func TallyOf(members []MemberView) Tally {
	var t Tally
	reads := map[ReadResult]int{}
	late := 0 // they were not asked, or our time ran out
	for _, m := range countedVoters(members) {
		t.Voters++
		if m.Healthy {
			t.Healthy++
		}
		switch {
		case m.Status != nil:
			t.Answering++
			reads[m.Read]++
		case m.NotAsked, errors.Is(m.Err, context.DeadlineExceeded):
			late++
		}
	}
	t.Quorum = t.Voters/2 + 1
	switch open := reads[ReadUndecided] + reads[ReadUntried]; {
	case reads[ReadPassed] > 0: // each one proves a quorum
		t.HasQuorum, t.CanLose = new(true), new(max(t.Healthy-t.Quorum, 0))
	case t.Answering == 0:
	case open > 0 && open+late >= t.Quorum: // some voter knows a leader, and enough others may just be slow
	default:
		t.HasQuorum = new(false)
	}
	return t
}

func countedVoters(members []MemberView) (voters []MemberView) {
	seen := map[ID]bool{}
	listed := slices.ContainsFunc(members, func(m MemberView) bool { return m.Member != nil })
	for _, m := range members {
		stranger, again := listed && m.Member == nil, m.ID() != 0 && seen[m.ID()]
		if !m.IsLearner() && !stranger && !again {
			seen[m.ID()], voters = true, append(voters, m)
		}
	}
	return voters
}

// QuorumWorks reports whether a read has proven a quorum.
func (t Tally) QuorumWorks() bool { return t.HasQuorum != nil && *t.HasQuorum }

// QuorumLost reports whether the voters that answer are known to have no quorum.
func (t Tally) QuorumLost() bool { return t.HasQuorum != nil && !*t.HasQuorum }

// CompletedBy fills in the members that were not asked from rows that other machines have read.
// It returns o itself unless all members are healthy then, and answer writes.
func (o Overview) CompletedBy(rows []MemberView) Overview {
	if !slices.ContainsFunc(o.Members, func(m MemberView) bool { return m.NotAsked }) {
		return o
	}
	members := slices.Clone(o.Members)
	for i, m := range members {
		if at := slices.IndexFunc(rows, func(row MemberView) bool { return row.ID() == m.ID() }); m.NotAsked && at >= 0 {
			members[i] = rows[at]
		}
		if !members[i].Healthy || members[i].Write != WriteAnswered {
			return o
		}
	}
	o.Members, o.Tally = members, TallyOf(members)
	return o
}
