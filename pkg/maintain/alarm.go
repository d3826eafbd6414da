package maintain

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/internal/base/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// DisarmOptions selects which alarms are disarmed.
type DisarmOptions struct {
	// Corrupt includes the alarm CORRUPT, which stays otherwise.
	Corrupt bool
	// Force disarms NOSPACE even if a database is at its quota or near it.
	Force bool
}

// DisarmPlan lists the alarms that would be disarmed. If it has Refusals, none are
// disarmed.
type DisarmPlan struct {
	Alarms   []etcd.Alarm   `json:"alarms"`
	Kept     []etcd.Alarm   `json:"kept,omitempty"` // not disarmed
	Refusals []Refusal      `json:"refusals,omitempty"`
	Warnings []command.Text `json:"warnings,omitempty"`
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
			p.Warnings = append(p.Warnings, command.Textf("%s: etcd raises NOSPACE again with the next writes", refusal.Reason))
		} else {
			p.Before = endNoSpace()
			p.Refusals = append(p.Refusals, *refusal)
		}
	}
	switch {
	case len(corrupt) == 0:
	case options.Corrupt:
		p.Alarms = append(p.Alarms, corrupt...)
		p.Warnings = append(p.Warnings, command.Textf("after CORRUPT is disarmed, etcd's answers depend on which member is asked"))
	case len(noSpace) == 0:
		p.Kept = corrupt
		p.Refusals = append(p.Refusals, keepCorrupt())
	default:
		p.Kept = corrupt
		p.Warnings = append(p.Warnings, command.Textf("the alarm CORRUPT stays: %s", keepCorrupt().Reason))
	}
	return p
}

func keepCorrupt() Refusal {
	return Refusal{
		"CORRUPT means that a member has different data, and disarming it repairs nothing",
		command.Textf("find the damaged member: %s; once it is replaced: %s", command.New(command.Cluster, "health", "--check", "H40", "--deep"), rerun.Add("--disarm-corrupt")),
	}
}

// Commands that free space after NOSPACE.
var (
	compactCommand = command.New(command.Cluster, "compact", "--keep", "5m")
	defragCommand  = command.New(command.Cluster, "defrag")
)

// endNoSpace returns the commands that end NOSPACE, in order.
func endNoSpace() []command.Text {
	return []command.Text{
		command.Textf("%s", compactCommand),
		command.Textf("%s", defragCommand),
		command.Textf("%s", command.New(command.Cluster, "alarm", "disarm")),
	}
}

// quotaRefusal returns why NOSPACE must stay, or nil if every database is below disarmBelow of its
// quota.
func quotaRefusal(overview etcd.Overview) *Refusal {
	instead := command.Textf("delete old history first: %s; then free the space: %s", compactCommand, defragCommand)
	for _, view := range overview.Members {
		switch {
		case view.Member == nil || view.Quota < 0: // not in the member list, or without a quota
		case view.Status == nil:
			return &Refusal{nameOf(view) + " does not answer, so the size of its database is unknown", seeHealth}
		case view.Quota == 0:
			return &Refusal{"the quota of " + nameOf(view) + " is not known", command.Textf("if you have freed space, disarm anyway: %s", rerun.Add("--force"))}
		case float64(view.Status.DBSize) >= disarmBelow*float64(view.Quota):
			return &Refusal{fmt.Sprintf("the database of %s is at %.0f%% of its quota, and must be below %.0f%%",
				nameOf(view), 100*float64(view.Status.DBSize)/float64(view.Quota), 100*disarmBelow), instead}
		}
	}
	return nil
}

// Disarm runs a plan, and returns the alarms that are gone.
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

// disarmAll disarms alarms through any voter that answers, and checks that they are gone.
func disarmAll(ctx context.Context, members Members, overview etcd.Overview, alarms []etcd.Alarm, timeout time.Duration) (done []etcd.Alarm, err error) {
	client := members.anyVoter(overview)
	if client == nil {
		return nil, withNext(fmt.Errorf("%w: no voter answers", ErrUnready), seeDown)
	}
	ask := func(do func(ctx context.Context) error) error {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		return do(ctx)
	}
	for _, alarm := range alarms {
		if err := ask(func(ctx context.Context) error { return client.Disarm(ctx, alarm) }); err != nil {
			return done, err
		}
		done = append(done, alarm)
	}
	var left []etcd.Alarm
	err = ask(func(ctx context.Context) (err error) { left, err = client.Alarms(ctx); return err })
	gone, raised := checkGone(done, left)
	return gone, errors.Join(err, raised)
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
func (m Members) anyVoter(overview etcd.Overview) *etcd.Client {
	for _, view := range overview.Members {
		if client := m.client(view); client != nil && view.Status != nil && view.Status.Leader != 0 && !isLearner(view) {
			return client
		}
	}
	return nil
}
