package maintain

import (
	"context"
	"errors"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// fail completes the report of a run that failed: what was done, including a step that got
// no response, and what was not.
func (c *memberChange) fail(ctx context.Context) {
	overview := c.close(ctx)
	i := len(c.report.Done)
	if i < len(c.plan.Steps) && c.asked && c.tookEffect(overview, c.plan.Steps[i]) {
		c.markDone(c.plan.Steps[i])
	}
	c.report.Progress = c.progress()
}

// markDone marks a step as done.
func (c *memberChange) markDone(step MemberStep) {
	c.report.Done, c.asked = append(c.report.Done, step), false
}

// tookEffect reports whether the cluster shows that a step that got no response was done.
func (c *memberChange) tookEffect(overview etcd.Overview, step MemberStep) bool {
	list := listOf(overview)
	at := slices.IndexFunc(list, func(m etcd.Member) bool { return m.ID == step.ID })
	switch step.Action {
	case ActionMove:
		return c.leaderID(overview) == step.ToID
	case ActionPromote:
		return at >= 0 && !list[at].Learner
	}
	return false // add and remove check this themselves
}

// added notes the new member.
func (c *memberChange) added(step MemberStep, id etcd.ID) {
	c.report.Added = &etcd.Member{ID: id, Name: step.Member, PeerURLs: step.PeerURLs, Learner: step.Learner}
	c.list = slices.Sorted(slices.Values(append(c.list, id)))
	c.known = append(c.known, etcd.Member{ID: id, PeerURLs: step.PeerURLs, Learner: step.Learner})
}

// progress says what is done and what is not, when a run ended early.
func (c *memberChange) progress() string {
	var texts []string
	for _, step := range c.report.Done {
		texts = append(texts, "done: "+step.String())
	}
	left := c.plan.Steps[len(c.report.Done):]
	if c.asked && len(left) > 0 {
		texts = append(texts, "unknown, because no answer came: "+left[0].String())
		left = left[1:]
	} else if len(texts) == 0 {
		texts = append(texts, "nothing was changed")
	}
	for _, step := range left {
		texts = append(texts, "not done: "+step.String())
	}
	return strings.Join(texts, "; ")
}

// unanswered reports whether etcd may have done what it was asked for, or may still do it.
func unanswered(err error) bool {
	var reply rpctypes.EtcdError
	switch {
	case errors.Is(err, rpctypes.ErrTimeout), errors.Is(err, rpctypes.ErrTimeoutDueToLeaderFail), errors.Is(err, rpctypes.ErrTimeoutDueToConnectionLost):
		return true
	case errors.As(err, &reply), errors.Is(err, ErrUnready):
		return false
	}
	return true
}

// close observes the members at the end, even if the run was interrupted.
func (c *memberChange) close(ctx context.Context) etcd.Overview {
	bounded, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*c.Timeout)
	defer cancel()
	overview := etcd.Observe(bounded, c.members, c.Timeout)
	if c.report.List = listOf(overview); len(c.report.List) == 0 {
		c.report.List = c.known
		return overview
	}
	shape := ShapeOf(overview)
	c.report.After = &shape
	return overview
}

// listOf returns the observed member list.
func listOf(overview etcd.Overview) (list []etcd.Member) {
	for _, view := range overview.Members {
		if view.Member != nil {
			list = append(list, *view.Member)
		}
	}
	return list
}

// DoneText says in a few words what the steps that are done have changed.
func (r MemberReport) DoneText() string {
	var texts []string
	for _, step := range r.Done {
		switch step.Action {
		case ActionMove:
			texts = append(texts, step.To+" leads")
		case ActionAdd:
			kind := "voter"
			if step.Learner {
				kind = "learner"
			}
			texts = append(texts, step.Member+" is added as a "+kind)
		case ActionPromote:
			texts = append(texts, step.Member+" is a voter")
		default:
			texts = append(texts, step.Member+" is removed")
		}
	}
	return strings.Join(texts, ", ")
}

// Removed reports whether a member was removed.
func (r MemberReport) Removed() bool {
	return slices.ContainsFunc(r.Done, func(s MemberStep) bool { return s.Action == ActionRemove })
}
