package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/hashes"
)

// UnconfirmedCopy finds that a new member would copy data whose hash no other voter confirms, although they were asked.
// It copies the leader's, or that of any voter that stays if the leader is among those that go.
func UnconfirmedCopy(o *Observation, goes []etcd.MemberView) (Finding, bool) {
	asked := those(o.Voters(), func(m etcd.MemberView) bool {
		_, ok := o.Hashes[m.Source]
		return ok && m.Status != nil
	})
	copied := those(asked, func(m etcd.MemberView) bool {
		return !slices.ContainsFunc(goes, func(other etcd.MemberView) bool { return other.ID() == m.ID() })
	})
	if len(copied) < 2 { // there is no other data to choose
		return Finding{}, false
	}
	if leaders := those(copied, etcd.MemberView.Leads); len(leaders) > 0 {
		copied = leaders
	}
	votes := o.Votes()
	for _, m := range copied {
		if why := whyUnconfirmed(o, m, asked); votes[m.Source].Same < 2 && why != "" {
			fix := command.Textf("run it again, with more time if the members are slow: %s", rerun.Set("--timeout", rerun.Duration))
			text := fmt.Sprintf("a new member would copy %s, and %v (%s)", m.Name, hashes.ErrUnconfirmed, why)
			found := newFinding(etcd.AtRisk, etcd.LevelWarning, text, advice.Worded(fix))
			found.rule, found.blocks, found.Fix = rule{id: differentData}, ChangeMembers, fix
			return found, true
		}
	}
	return Finding{}, false
}

// whyUnconfirmed returns "" for the reasons that [hashes.Verdict.Err] takes as normal.
func whyUnconfirmed(o *Observation, m etcd.MemberView, asked []etcd.MemberView) (why string) {
	why = o.Hashes[m.Source].Reason
	alike := false
	for _, other := range asked {
		if other.ID() != m.ID() && hashes.HashAlike(other.Status.Version, m.Status.Version) {
			alike, why = true, cmp.Or(why, o.Hashes[other.Source].Reason)
		}
	}
	switch {
	case strings.Contains(why, rpctypes.ErrPermissionDenied.Error()), strings.Contains(why, etcd.ErrPermission.Error()):
		return ""
	case why == "" && alike:
		return "the members have compacted at different revisions"
	}
	return why
}
