package rollout

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

const noSpace = "NOSPACE"

// ErrNoWrite means that all members have the new quota, and that etcd was not seen to take a write.
var ErrNoWrite = hint.New("all members have the new quota, but etcd takes no write", hint.Cause.Say("see what is wrong: %s", hint.SeeStatus))

// quotaError is [ErrValue] for a goal with which etcd would be full.
type quotaError struct {
	Enough string // a setting that leaves room, such as quota-backend-bytes=4GiB
	reason string
}

func (e *quotaError) Error() string { return e.reason }
func (e *quotaError) Unwrap() error { return ErrValue }

// Hint implements [hint.Error].
func (e *quotaError) Hint() hint.Hint {
	return hint.Cause.Say("nothing was changed; choose a quota with room to grow: %s", rerun.Set("--set", rerun.From(&e.Enough)).Without("--unset"))
}

// Full reports whether etcd has the alarm NOSPACE, and so takes no writes.
func Full(o etcd.Overview) bool {
	return slices.ContainsFunc(o.Alarms, func(a etcd.Alarm) bool { return a.Type == noSpace }) ||
		slices.ContainsFunc(o.Members, func(m etcd.MemberView) bool { return slices.Contains(m.Alarms, noSpace) })
}

// Quota returns the quota in bytes, which is negative if there is no limit. set is false if f leaves it as it is.
func (f Flags) Quota() (quota int64, set bool) {
	quota, err := strconv.ParseInt(f[quotaFlag], 0, 64)
	return cmp.Or(quota, etcd.DefaultQuota), err == nil || f.removes(quotaFlag)
}

// CheckRoom returns a [quotaError] if etcd would be full with the goal, or soon after.
func CheckRoom(goal Flags, o etcd.Overview) error {
	var largest int64
	for _, m := range o.Members {
		if m.Status != nil {
			largest = max(largest, m.Status.DBSize)
		}
	}
	refusal := &quotaError{Enough: fmt.Sprintf("%s=%dGiB", quotaFlag, restore.QuotaNeeded(largest)>>30)}
	switch quota, set := goal.Quota(); {
	case !set && Full(o):
		refusal.reason = "etcd is full, so its quota must be raised first"
	case set && quota > 0 && largest+largest/10 >= quota:
		refusal.reason = fmt.Sprintf("the database has %s, so a quota of %s leaves it no room", etcd.Size(largest), etcd.Size(quota))
	default:
		return nil
	}
	return refusal
}

// lacking returns the members that are not known to run with a quota.
func lacking(quota int64, members []etcd.MemberView) (names []string) {
	for _, m := range members {
		if m.Member != nil && m.Quota != quota && (m.Quota >= 0 || quota >= 0) {
			names = append(names, m.Name)
		}
	}
	return names
}

// Reopen clears the alarm NOSPACE, and returns when each member has taken a write. All members must have their new
// quota, or one would raise the alarm again. It tries for a while, because a member has just restarted.
func Reopen(ctx context.Context, members []etcd.Source, limit time.Duration) error {
	for began := time.Now(); ; _ = deadline.Sleep(ctx, time.Second) {
		err := reopen(ctx, members)
		if err == nil || ctx.Err() != nil {
			return cmp.Or(ctx.Err(), err)
		}
		if time.Since(began) >= limit {
			return fmt.Errorf("%w: %w", ErrNoWrite, err)
		}
	}
}

func reopen(ctx context.Context, members []etcd.Source) error {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	for _, m := range members {
		if m.Client == nil {
			return fmt.Errorf("%s: %w", m.Name, m.Err)
		}
		if err := writeThrough(ctx, m.Client); err != nil {
			return fmt.Errorf("%s: %w", m.Name, err)
		}
	}
	return nil
}

// writeThrough clears the alarm and grants a lease. That passes the member's quota as any write does, and changes no key
// (server/v3 etcdserver/api/v3rpc/quota.go).
func writeThrough(ctx context.Context, client *etcd.Client) error {
	alarms, err := client.Alarms(ctx)
	if err != nil {
		return err
	}
	for _, alarm := range alarms {
		if alarm.Type != noSpace {
			continue
		}
		if err := client.Disarm(ctx, alarm); err != nil {
			return err
		}
	}
	return client.GrantLease(ctx, 0, 5*time.Second) // etcd chooses the ID, and the lease expires
}

// Unready returns the members whose node had no ready API server at the last look.
func (r *Rollout) Unready() string {
	var names []string
	for _, n := range r.Nodes {
		if !n.Answers {
			names = append(names, n.Member)
		}
	}
	return strings.Join(names, ", ")
}
