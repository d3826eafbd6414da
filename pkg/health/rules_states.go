package health

import (
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
)

// states are what etcd's state alone suggests, if no suspect has a fix. Those of one depth exclude each other.
func states() []suspect {
	return []suspect{
		{"own member", machine, facts.ownMemberDown},
		{"no endpoint", symptom, facts.noEndpointAnswers},
		{"no quorum", symptom, facts.quorumLost},
		{"other member", symptom, facts.otherMemberDown},
		{"full", symptom, facts.full},
	}
}

func (f facts) ownMemberDown() (cause, bool) {
	own, down := f.ownDown()
	if !down {
		return cause{}, false
	}
	seen, fix := f.fixForOwn(own)
	return cause{seen: seen, fix: fix, explains: memberChecks}, true
}

func (f facts) allSilent() bool {
	return f.lead.State == etcd.Unknown && len(f.silentOthers()) == len(f.Members)
}

func (f facts) noEndpointAnswers() (cause, bool) {
	return cause{fix: advice.ReachAny()},
		f.allSilent() && f.Node == nil && !f.Kubernetes && !f.System.Known() && !slices.ContainsFunc(f.Members, badCertificate)
}

func (f facts) quorumLost() (cause, bool) {
	if dead := f.allSilent() && f.System.Known() && len(f.Members) > 0; dead || f.lead.State == etcd.Down {
		return cause{fix: f.regainQuorum(), explains: []string{"H02", "H10"}}, true
	}
	return cause{}, false
}

func (f facts) otherMemberDown() (cause, bool) {
	if f.lead.State != etcd.Degraded {
		return cause{}, false
	}
	text, fix := f.bringBack()
	return cause{text: text, fix: fix}, true
}

func (f facts) full() (cause, bool) {
	filler := maintain.FullnessOf(f.Overview, f.Contents)
	if filler == maintain.NotFull || f.lead.State != etcd.ReadOnly && !f.leadIs(quotaNear) {
		return cause{}, false
	}
	text, fix := maintain.ExplainFullness(filler, f.Overview, f.Contents, TuneFlags(f.Observation)...)
	crowded := those(f.Working(), func(m etcd.MemberView) bool { return maintain.MayBeLive(m, f.Contents) })
	if filler == maintain.FullnessUnknown && len(crowded) > 0 && f.Node == nil && f.onNodes() {
		text = "most of it is live data, and its quota can't be read from here"
		fix = advice.LookOn(f.machineOf(crowded[0]), "see whether the quota leaves room").Or(fix)
	}
	return cause{text: text, fix: fix, explains: []string{"H20", "H21"}}, true
}
