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
		{"expiry", symptom, facts.certificateEnds},
		{"large quota", symptom, facts.largeQuota},
		{"full", symptom, facts.full},
	}
}

func (f facts) ownMemberDown() (cause, bool) {
	own, down := f.ownDown()
	if !down {
		return cause{}, false
	}
	return memberCause(f.fixForOwn(own)), true
}

func (f facts) allSilent() bool {
	return f.Verdict.State == etcd.Unknown && len(f.silentOthers()) == len(f.Members)
}

func (f facts) noEndpointAnswers() (cause, bool) {
	return cause{fix: advice.ReachAny()},
		f.allSilent() && f.Node == nil && !f.Kubernetes && !f.System.Known() && !slices.ContainsFunc(f.Members, badCertificate)
}

func (f facts) quorumLost() (cause, bool) {
	if f.Verdict.State == etcd.Down || f.allSilent() && f.System.Known() && len(f.Members) > 0 {
		return cause{fix: f.regainQuorum(), explains: []string{"H02", "H10"}}, true
	}
	return cause{}, false
}

func (f facts) otherMemberDown() (cause, bool) {
	if f.Verdict.State != etcd.Degraded {
		return cause{}, false
	}
	text, fix := f.bringBack()
	return cause{text: text, fix: fix}, true
}

func (f facts) certificateEnds() (cause, bool) {
	return cause{fix: advice.Renew()}, f.Verdict.Topic == etcd.TopicCertificate
}

func (f facts) largeQuota() (cause, bool) {
	fix := advice.LowerQuota()
	if slices.ContainsFunc(f.Members, needsLargeQuota) {
		fix = advice.Shrink()
	}
	return cause{fix: fix}, f.Verdict.Topic == etcd.TopicLargeQuota
}

// needsLargeQuota reports whether a member's database needs more than the quota that etcd is made for.
func needsLargeQuota(m etcd.MemberView) bool {
	return m.Status != nil && etcd.QuotaFor(m.Status.DBSize) > etcd.LargestQuota
}

func (f facts) full() (cause, bool) {
	v, filler := f.Verdict, maintain.FullnessOf(f.Overview, f.Contents)
	nearly := v.State == etcd.AtRisk && v.Level == etcd.LevelWarning && v.Topic == etcd.TopicOther
	if filler == maintain.NotFull || v.State != etcd.ReadOnly && !nearly {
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
