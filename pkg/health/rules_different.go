package health

import (
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// needSameData are the operations that different hashes block.
const needSameData = ChangeMembers | Promote | DisarmCorrupt | Defragment | Compact

// differentData finds members whose hashes or revisions differ. A new member copies the leader's data, and the removal of
// a good one may give the damaged data a majority. A defragmentation could make an odd member the leader, and a compaction
// deletes the history that shows which writes differ.
func (f facts) differentData() []Finding {
	odd := f.OddHashes()
	if len(odd) == 0 {
		return f.differentRevisions()
	}
	text, fix := etcd.Disputed.Err().Error(), f.fixForDispute()
	if odd[0].Agreement == etcd.Outvoted {
		text, fix = odd[0].Name+" has other data than the majority", f.fixForOdd(odd)
	}
	found := newFinding(etcd.AtRisk, etcd.LevelCritical, text, fix)
	found.blocks = needSameData // etcd may have raised CORRUPT for another member
	found.explains, found.odd = []string{"H20", "H40", "H48"}, outvotedOf(odd)
	return []Finding{found}
}

// differentRevisions only blocks, because [facts.oddRevisions] reports such a member.
func (f facts) differentRevisions() []Finding {
	odd := those(f.Members, func(m etcd.MemberView) bool { return m.Agreement != etcd.Agrees })
	if len(odd) == 0 {
		return nil
	}
	found := newFinding(etcd.AtRisk, etcd.LevelOK, "the data of "+odd[0].Name+" differs from that of other members", f.fixForOdd(odd))
	found.blocks, found.odd = Defragment|Compact, outvotedOf(odd)
	if !f.Disagree { // or else no member can be changed anyway, and the stray one has to be stopped first
		found.blocks |= ChangeMembers | Promote
	}
	return []Finding{found}
}

func outvotedOf(odd []etcd.MemberView) []etcd.MemberView {
	return those(odd, func(m etcd.MemberView) bool { return m.Agreement == etcd.Outvoted && m.Member != nil })
}

// fixForOdd replaces the first of the odd members. It only removes it if a new one can't be added yet.
func (f facts) fixForOdd(odd []etcd.MemberView) advice.Action {
	inTheWay := slices.ContainsFunc(f.Members, func(m etcd.MemberView) bool {
		if m.Member == nil || m.ID() == odd[0].ID() {
			return false
		}
		return m.Member.Learner || m.Status == nil && !m.NotAsked
	})
	if len(outvotedOf(odd[:1])) > 0 && (len(odd) > 1 || inTheWay) {
		return advice.RemoveOdd(odd[0])
	}
	return advice.Worded(odd[0].Repair())
}

// fixForDispute names no member to replace, because any of them may have the right data.
func (f facts) fixForDispute() advice.Action {
	absent := those(f.Voters(), func(m etcd.MemberView) bool { return m.Status == nil && !m.Unstarted() })
	switch {
	case slices.ContainsFunc(absent, func(m etcd.MemberView) bool { return m.NotAsked }):
		return advice.AskAllMembers().Or(advice.ChooseData())
	case len(absent) > 0:
		return advice.StartToDecide(f.machinesOf(absent)).Unless(advice.StaysDown, advice.ChooseData())
	}
	return advice.ChooseData()
}

// IsDifferentData reports whether f is about members whose data differs.
func (f Finding) IsDifferentData() bool { return f.rule.id == differentData }

// Allows reports whether a change of members may go on despite f, because it spreads no odd data and keeps the good.
// goes are the members that it removes, and adds means that new ones follow.
func (f Finding) Allows(goes []etcd.MemberView, adds bool) bool {
	among := func(list []etcd.MemberView, m etcd.MemberView) bool {
		return slices.ContainsFunc(list, func(other etcd.MemberView) bool { return other.ID() == m.ID() })
	}
	if !f.IsDifferentData() || len(goes) == 0 {
		return false
	}
	if adds {
		return len(f.odd) > 0 && !slices.ContainsFunc(f.odd, func(m etcd.MemberView) bool { return !among(goes, m) })
	}
	return !slices.ContainsFunc(goes, func(m etcd.MemberView) bool { return !among(f.odd, m) && !m.Member.Learner })
}

// advises reports whether c changes an odd member in the way that f does itself.
func (f Finding) advises(c command.Command) bool {
	if len(f.odd) == 0 || len(c.Args) < 3 {
		return false
	}
	for value := range f.Fix.Commands() {
		if own, _ := value.(command.Command); operationOf(own) == ChangeMembers && slices.Equal(own.Args[:3], c.Args[:3]) {
			return true
		}
	}
	return false
}
