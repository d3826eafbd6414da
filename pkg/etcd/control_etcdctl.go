package etcd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

// EtcdctlControl is a member that is reached through the etcdctl in its pod, of version 3.5 to 3.7.
type EtcdctlControl struct{ *Ctl }

// Page implements [Control]. It has only the pages of the member's metrics URL.
func (e EtcdctlControl) Page(ctx context.Context, path string) (Page, error) {
	if e.MetricsPage == nil {
		return Page{}, ErrNoPage
	}
	return e.MetricsPage(ctx, path)
}

// Defragment implements [Control].
func (e EtcdctlControl) Defragment(ctx context.Context) error { return e.do(ctx, "defrag") }

// MoveLeader implements [Control].
func (e EtcdctlControl) MoveLeader(ctx context.Context, to ID) error {
	return e.do(ctx, "move-leader", to.String())
}

// Compact implements [Control].
func (e EtcdctlControl) Compact(ctx context.Context, revision int64, physical bool) error {
	return e.do(ctx, "compaction", strconv.FormatInt(revision, 10), "--physical="+strconv.FormatBool(physical))
}

// DisarmAll implements [Control]. etcdctl can only disarm every alarm, so it is an error if one of another type is active.
func (e EtcdctlControl) DisarmAll(ctx context.Context, alarms []Alarm) error {
	active, err := e.Alarms(ctx)
	if err != nil {
		return err
	}
	for _, other := range active {
		if !slices.ContainsFunc(alarms, func(a Alarm) bool { return a.Type == other.Type }) {
			return fmt.Errorf("the alarm %s would be disarmed too", other.Type)
		}
	}
	return e.do(ctx, "alarm", "disarm")
}

// AddMember implements [Control]. etcdctl wants a name, but only prints it.
func (e EtcdctlControl) AddMember(ctx context.Context, peerURLs []string, learner bool) (ID, error) {
	answer, err := ask[struct{ Member struct{ ID uint64 } }](ctx, e, "member", "add", "new", "--peer-urls="+strings.Join(peerURLs, ","), "--learner="+strconv.FormatBool(learner))
	return ID(answer.Member.ID), err
}

// PromoteMember implements [Control].
func (e EtcdctlControl) PromoteMember(ctx context.Context, id ID) error {
	return e.do(ctx, "member", "promote", id.String())
}

// RemoveMember implements [Control].
func (e EtcdctlControl) RemoveMember(ctx context.Context, id ID) error {
	return e.do(ctx, "member", "remove", id.String())
}

// NewLease implements [Control].
func (e EtcdctlControl) NewLease(ctx context.Context, ttl time.Duration) (int64, error) {
	answer, err := ask[struct{ ID int64 }](ctx, e, "lease", "grant", strconv.Itoa(int(ttl/time.Second)))
	return answer.ID, err
}

// Lease implements [Control].
func (e EtcdctlControl) Lease(ctx context.Context, id int64) (ControlLease, error) {
	return ask[ControlLease](ctx, e, "lease", "timetolive", controlHex(id))
}

// RenewLease implements [Control].
func (e EtcdctlControl) RenewLease(ctx context.Context, id int64) error {
	return e.do(ctx, "lease", "keep-alive", "--once", controlHex(id))
}

// RevokeLease implements [Control].
func (e EtcdctlControl) RevokeLease(ctx context.Context, id int64) error {
	return e.do(ctx, "lease", "revoke", controlHex(id))
}

// Attach writes an empty key that ends with a lease.
func (e EtcdctlControl) Attach(ctx context.Context, key string, lease int64) error {
	return e.do(ctx, "put", key, "", "--lease="+controlHex(lease))
}

func controlHex(lease int64) string { return strconv.FormatInt(lease, 16) }

// Get implements [Control]. It is for a few short values, whose keys a command line can have.
func (e EtcdctlControl) Get(ctx context.Context, r Range) (Batch, error) {
	flags, keys := r.arguments()
	answer, err := ask[rangeJSON](ctx, e, slices.Concat([]string{"get"}, keys, flags)...)
	return answer.batch(), err
}

func (e EtcdctlControl) do(ctx context.Context, args ...string) error {
	_, err := e.run(ctx, args...)
	return err
}

// ask runs etcdctl, and decodes its output.
func ask[T any](ctx context.Context, e EtcdctlControl, args ...string) (answer T, err error) {
	out, err := e.run(ctx, append(args, "-w", "json")...)
	if err != nil {
		return answer, err
	}
	if err := json.Unmarshal(out, &answer); err != nil {
		return answer, fmt.Errorf("etcdctl %s: decode answer: %w", command.Quote(args[0]), err)
	}
	return answer, nil
}

// run gives etcdctl as much time as ctx has. By itself, it gives up after 5 seconds.
func (e EtcdctlControl) run(ctx context.Context, args ...string) ([]byte, error) {
	limit := time.Hour
	if deadline, ok := ctx.Deadline(); ok {
		limit = max(time.Until(deadline), 0).Truncate(time.Second) + time.Second
	}
	out, err := e.Run(ctx, append(args, "--command-timeout="+limit.String())...)
	if err != nil {
		return nil, fmt.Errorf("etcdctl %s: %w", command.Quote(args[0]), reason(err))
	}
	return out, nil
}

// complaint matches the line in which etcdctl says why it has failed. The other lines are its client's log.
var complaint = regexp.MustCompile(`(?m)\bError: (.*)$|Failed to defragment etcd member\[[^(]*\((.*)\)$`)

// refusals are the errors of etcd that callers tell apart.
var refusals = []error{
	rpctypes.ErrNoSpace, rpctypes.ErrCorrupt, rpctypes.ErrCompacted, rpctypes.ErrLeaseNotFound, rpctypes.ErrPermissionDenied,
	rpctypes.ErrUnhealthy, rpctypes.ErrMemberLearnerNotReady, rpctypes.ErrMemberNotEnoughStarted, rpctypes.ErrTooManyLearners,
	rpctypes.ErrPeerURLExist, rpctypes.ErrMemberNotFound, rpctypes.ErrMemberNotLearner, rpctypes.ErrNotLeader, rpctypes.ErrNoLeader,
	rpctypes.ErrTimeout,
}

// noAnswer means that etcdctl got no answer, or that we got none from etcdctl.
type noAnswer struct{ error }

func (e noAnswer) Unwrap() error { return e.error }

// reason returns the cause of a failed run of etcdctl, whose standard error is in the text of err.
func reason(err error) error {
	match := complaint.FindStringSubmatch(err.Error())
	if match == nil {
		return noAnswer{err}
	}
	text := match[1] + match[2]
	for _, refusal := range refusals {
		if strings.Contains(text, refusal.Error()) {
			return refusal
		}
	}
	switch _, cause, _ := strings.Cut(text, "desc = "); {
	case strings.Contains(text, context.DeadlineExceeded.Error()):
		return context.DeadlineExceeded
	case strings.Contains(text, "code = Unavailable"):
		return noAnswer{errors.New(cause)}
	case cause != "":
		return errors.New(cause)
	}
	return errors.New(text)
}
