package maintain

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// DisarmOptions selects which alarms are disarmed.
type DisarmOptions struct {
	// Corrupt includes the alarm CORRUPT, which stays otherwise.
	Corrupt bool
	// Force disarms NOSPACE even if a database is at its quota or near it.
	Force bool
	// ThroughEtcdctl means that the members have no client. etcdctl can only disarm all alarms.
	ThroughEtcdctl bool
}

// DisarmPlan lists the alarms that would be disarmed. If it has Refusals, none are
// disarmed.
type DisarmPlan struct {
	Alarms   []etcd.Alarm      `json:"alarms"`
	Kept     []etcd.Alarm      `json:"kept,omitempty"` // not disarmed
	Refusals []Refusal         `json:"refusals,omitempty"`
	Warnings []warning.Warning `json:"warnings,omitempty"`
	// Before are the commands to run first, in order.
	Before []command.Text `json:"before,omitempty"`

	needsRoom bool // every database must still be below its quota when the plan runs
}

// PlanDisarm returns which alarms can be disarmed, and what has to be done first.
func PlanDisarm(overview etcd.Overview, options DisarmOptions) DisarmPlan {
	p := DisarmPlan{Alarms: []etcd.Alarm{}}
	if !hasQuorum(overview) {
		p.Refusals = append(p.Refusals, Refusal{"there is no quorum, or too few members can be reached, so etcd can't disarm anything", seeHealth})
	}
	noSpace, corrupt := alarmsOf(overview, NoSpace), alarmsOf(overview, Corrupt)
	p.Alarms = append(p.Alarms, noSpace...)
	p.needsRoom = len(noSpace) > 0 && !options.Force
	if refusal := quotaRefusal(overview); refusal != nil && len(noSpace) > 0 {
		if options.Force {
			p.Warnings = append(p.Warnings, warning.Advisory(warning.Cost, "%s: without room, etcd raises NOSPACE again with the next writes", refusal.Reason))
		} else {
			p.Before = []command.Text{command.Textf("%s", roomCommand(overview))}
			p.Refusals = append(p.Refusals, *refusal)
		}
	}
	switch {
	case len(corrupt) == 0:
	case options.Corrupt:
		p.Alarms = append(p.Alarms, corrupt...)
		p.Warnings = append(p.Warnings, warning.Advisory(warning.Cost,
			"if the members still differ after CORRUPT is disarmed, etcd's answers depend on which member is asked"))
	case len(noSpace) == 0:
		p.Kept = corrupt
		p.Refusals = append(p.Refusals, keepCorrupt())
	default:
		p.Kept = corrupt
		p.Warnings = append(p.Warnings, warning.Advisory(warning.Cost, "the alarm CORRUPT stays: %s", keepCorrupt().Reason))
		if options.ThroughEtcdctl {
			p.Refusals = append(p.Refusals, Refusal{
				Reason:  "the etcdctl in the pods would disarm CORRUPT too",
				Instead: command.Textf("log in to a control plane node, and run there as root: %s", command.New(command.Nothing, "alarm", "disarm", "--on-node")),
			})
		}
	}
	return p
}

func keepCorrupt() Refusal {
	return Refusal{
		"CORRUPT means that a member has different data, and disarming it repairs nothing",
		command.Textf("find the damaged member: %s; once it is replaced: %s", command.New(command.Cluster, "health", "--check", "H40", "--deep"),
			rerun.Overrule(rerun.Corrupt)),
	}
}

// Commands that free space after NOSPACE.
var (
	defragCommand   = command.New(command.Cluster, "defrag")
	makeRoomCommand = command.New(command.Cluster, "defrag", "--compact")
)

// isFull reports whether etcd refuses writes for lack of space.
func isFull(overview etcd.Overview) bool { return len(alarmsOf(overview, NoSpace)) > 0 }

// roomCommand returns the command that ends NOSPACE, as far as the sizes show. If live data is the cause, it says so.
func roomCommand(overview etcd.Overview) command.Command {
	if FullnessOf(overview, nil) == FullOfFreePages {
		return defragCommand
	}
	return makeRoomCommand
}

// tooLarge reports whether NOSPACE must stay if a member's database has a size.
func tooLarge(view etcd.MemberView, size int64) bool {
	return view.Quota > 0 && float64(size) >= disarmBelow*float64(view.Quota)
}

// quotaRefusal returns why NOSPACE must stay, or nil if every database is below disarmBelow of its
// quota.
func quotaRefusal(overview etcd.Overview) *Refusal {
	refusal := sizeRefusal(overview)
	if names := unknownQuotas(overview); refusal == nil && len(names) > 0 {
		return &Refusal{"the quota of " + names[len(names)-1] + " is not known", command.Textf("if you have freed space, let etcd try: %s", tryDisarm)}
	}
	return refusal
}

// unknownQuotas returns the members that answer, and whose quota is not known.
func unknownQuotas(overview etcd.Overview) (names []string) {
	for _, view := range overview.Members {
		if view.Member != nil && view.Status != nil && view.Quota == 0 {
			names = append(names, nameOf(view))
		}
	}
	return names
}

// sizeRefusal is quotaRefusal after space was freed. Where a quota is not known, etcd decides: it raises the alarm again.
func sizeRefusal(overview etcd.Overview) *Refusal {
	var unknown *Refusal
	for _, view := range overview.Members {
		switch name := nameOf(view); {
		case view.Member == nil || view.Quota < 0: // not in the member list, or without a quota
		case view.Member.Name == "" && view.Status == nil: // it has never started, so it has no database
		case view.NotAsked:
			unknown = &Refusal{name + " was not asked, so the size of its database is unknown", askAll(view)}
		case view.Status == nil:
			unknown = &Refusal{name + " does not answer, so the size of its database is unknown", command.Textf("%s; or let etcd try without it: %s", seeDown, tryDisarm)}
		case tooLarge(view, view.Status.DBSize):
			return &Refusal{
				fmt.Sprintf("the database of %s is at %.0f%% of its quota, and must be below %.0f%%", name, 100*float64(view.Status.DBSize)/float64(view.Quota), 100*disarmBelow),
				command.Textf("make room, which also disarms the alarm: %s", roomCommand(overview)),
			}
		}
	}
	return unknown
}

// tryDisarm is safe where a size or a quota is unknown: if there is no room, etcd raises the alarm again.
var tryDisarm = command.New(command.Cluster, "alarm", "disarm", "--overrule", "nearly-full")

// Disarm runs a plan, and returns the alarms that are gone. It returns no error only after etcd has taken a write, unless
// the plan keeps an alarm.
func Disarm(ctx context.Context, members Members, plan DisarmPlan, timeout time.Duration) ([]etcd.Alarm, error) {
	if len(plan.Refusals) > 0 {
		return nil, asError(plan.Refusals)
	}
	overview := etcd.Observe(ctx, members, timeout)
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if refusal := quotaRefusal(overview); refusal != nil && plan.needsRoom {
		return nil, asError([]Refusal{*refusal})
	}
	return disarmAll(ctx, members, overview, plan.Alarms, timeout)
}

// rush is how long the clients that waited for etcd get to write, before an alarm counts as gone.
const rush = time.Second

// disarmAll disarms alarms through any voter that answers, and checks that they stay gone after a write.
func disarmAll(ctx context.Context, members Members, overview etcd.Overview, alarms []etcd.Alarm, timeout time.Duration) ([]etcd.Alarm, error) {
	client := members.anyVoter(overview)
	if client == nil {
		return nil, withNext(fmt.Errorf("%w: no voter answers", ErrUnready), seeDown)
	}
	ctx, cancel := context.WithTimeout(ctx, 5*timeout+rush) // for five requests
	defer cancel()
	if err := client.DisarmAll(ctx, alarms); err != nil {
		return nil, err
	}
	unwritten := etcd.TryWrite(ctx, client)
	_ = deadline.Sleep(ctx, rush) // the next request has the error
	left, err := client.Alarms(ctx)
	if err != nil {
		return nil, withNext(fmt.Errorf("it is not known whether the alarm stays gone: %w", err), command.Textf("see whether it does: %s", statusCommand))
	}
	gone, raised := checkGone(alarms, left)
	full := errors.Is(unwritten, rpctypes.ErrNoSpace) || slices.ContainsFunc(left, func(a etcd.Alarm) bool { return a.Type == NoSpace })
	switch {
	case full: // any member may have raised it
		return nil, withNext(fmt.Errorf("%w: etcd raised it again at once", ErrFull), seeFull)
	case raised != nil:
		return gone, withNext(raised, seeCorrupt)
	case unwritten != nil && len(left) == 0:
		return gone, withNext(fmt.Errorf("the alarm is gone, but a write failed: %w", unwritten), seeHealth)
	}
	return gone, nil
}

// checkGone returns the disarmed alarms that are not active any more, and an error for the others.
func checkGone(disarmed, left []etcd.Alarm) (gone []etcd.Alarm, err error) {
	for _, alarm := range disarmed {
		if slices.Contains(left, alarm) {
			err = errors.Join(err, fmt.Errorf("%s of %s was raised again at once", alarm.Type, alarm.MemberID))
			continue
		}
		gone = append(gone, alarm)
	}
	return gone, err
}

// anyVoter returns a client of a voter that answers, healthy or not: with CORRUPT no member counts
// as healthy.
func (m Members) anyVoter(overview etcd.Overview) etcd.Control {
	for _, view := range overview.Members {
		if client := m.client(view); client != nil && view.Status != nil && view.Status.Leader != 0 && !isLearner(view) {
			return client
		}
	}
	return nil
}
