package source

import (
	"fmt"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// This part of the package is for a backup that is an intact copy of a damaged database. Its checksums are right, so only
// its contents show the damage.

// RefuseDamage returns an error that wraps [snapshot.ErrDamaged] if a backup has damage, unless s.DamagedData allows that.
// damage is that of [snapshot.File.Damage]. [Snapshot], [Preview], [ForNode] and [Plan.Write] call it themselves.
func (s Spec) RefuseDamage(damage []warning.Warning) error {
	if len(damage) == 0 || s.DamagedData {
		return nil
	}
	return hint.Wrap(fmt.Errorf("%w: %s", snapshot.ErrDamaged, strings.Join(warning.Strings(damage), "; ")),
		hint.Cause.Say("use an earlier backup, or that of another member").
			And("if there is none, use this one, and then write the damaged objects again: %s", rerun.Overrule(rerun.DamagedData).Without("--yes")))
}

// RefuseDamage is [Spec.RefuseDamage] for the snapshot of the plan. If the writer had no doubt about the base, other members
// had the same data, so what looks like damage was written that way.
func (p *Plan) RefuseDamage(damage []warning.Warning) error {
	if !p.Chain.Base.Info.Doubtful {
		return nil
	}
	return p.spec.RefuseDamage(damage)
}
