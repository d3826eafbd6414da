package maintain

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// ActionReplace is a [Change] that removes a member, and adds another.
const ActionReplace Action = "replace"

// Change is a change of members that the user asks for.
type Change struct {
	Action Action // ActionAdd, ActionPromote, ActionRemove, ActionMove or ActionReplace
	// Member is the name, ID, pod or node of the member that is promoted or goes. With ActionMove it is the new leader, and
	// nil lets the plan choose one.
	Member *string
	// New is the member that comes. With ActionReplace, what it leaves empty stays as it was.
	New NewMember
	// OnlyRemove leaves the second half of ActionReplace to kubeadm.
	OnlyRemove bool
	// Force replaces a member that may still run.
	Force bool
}

// Removes reports whether a member goes.
func (c Change) Removes() bool { return c.Action == ActionRemove || c.Action == ActionReplace }

// Adds reports whether a member comes.
func (c Change) Adds() bool { return c.Action == ActionAdd || c.Action == ActionReplace }

// MemberFacts are what a [Change] is planned from. The funcs are nil where the access to the cluster can't answer them.
type MemberFacts struct {
	Sources   Members
	Timeout   time.Duration // how long one of them may take to answer
	Overview  etcd.Overview // of the Sources
	Strangers []string      // the sources that were left out, because they run as another cluster
	Blocked   []Refusal     // by the cluster's state; they take the place of the plan

	Pods    []discover.Pod
	Kubeadm bool // the Pods show the members' manifests
	FitsSSH bool // a member can be replaced on its machine
	// Uncounted returns why the pod of the member on a node may have been left out, or "".
	Uncounted func(ctx context.Context, node string) string
	// Dependents returns the API servers that use only the member in a pod, and whether ours is among them.
	Dependents func(discover.Pod) (names []string, ours bool)
	// PeerClusters returns the ID of the cluster that answers at each peer URL.
	PeerClusters func(ctx context.Context, peers []string) map[string]etcd.ID
}

// ChangePlan is the plan of a [Change], with what the steps after it need.
type ChangePlan struct {
	MemberPlan
	Old        etcd.MemberView // the member that the Change names
	New        NewMember       // the one that comes
	List       []etcd.Member   // when the plan was made
	Misleading []string        // the nodes on which another cluster would answer the new member
	Offer      command.Text    // an easier way to the same change; it may be zero
}

// PlanChange returns the steps of a change, its warnings, and the reasons not to start. It changes nothing. Its error is
// [ErrNoMember].
func PlanChange(ctx context.Context, change Change, facts MemberFacts) (ChangePlan, error) {
	overview := facts.Overview
	p := ChangePlan{New: change.New, List: listOf(overview)}
	var named *etcd.MemberView
	if change.Member != nil {
		view, err := FindMember(overview, *change.Member)
		if err != nil {
			return p, err
		}
		named, p.Old = &view, view
	}
	switch change.Action {
	case ActionAdd:
		p.MemberPlan = PlanAdd(overview, change.New)
	case ActionPromote:
		p.MemberPlan = PlanPromote(overview, p.Old)
	case ActionRemove:
		p.MemberPlan = planRemove(overview, p.Old)
	case ActionMove:
		p.MemberPlan = planMove(overview, named)
	default:
		p.planReplace(ctx, change, facts)
	}
	if len(facts.Blocked) > 0 { // the plan's own advice takes the data for sound
		p.Steps, p.After, p.Refusals, p.Warnings, p.Offer = []MemberStep{}, p.Before, facts.Blocked, nil, command.Text{}
	}
	p.warnOfAPIServers(facts)
	p.Misleading = misleading(ctx, facts, p.MemberPlan)
	for _, node := range p.Misleading {
		p.Warnings = append(p.Warnings,
			warning.Advisory(warning.Cost, "etcd on %s runs as another cluster, which the new member would join: stop it before the new member starts", node))
	}
	for _, name := range facts.Strangers {
		p.Warnings = append(p.Warnings, warning.Advisory(warning.Cost, "%s runs as another cluster, so its member counts as lost; stop that etcd yourself, "+
			"because what is written there is lost to this cluster", name))
	}
	if !p.Empty() {
		refusals, warnings := CheckLock(ctx, facts.Sources, facts.Timeout)
		if len(p.Refusals) == 0 {
			p.Warnings = append(p.Warnings, warnings...)
		}
		p.Refusals = append(p.Refusals, refusals...)
	}
	return p, nil
}

// warnOfAPIServers adds a warning for the API servers that reach etcd only through a member that is removed.
func (p *ChangePlan) warnOfAPIServers(facts MemberFacts) {
	for _, step := range p.Steps {
		at := slices.IndexFunc(facts.Pods, func(pod discover.Pod) bool { return slices.Equal(pod.PeerURLs, step.PeerURLs) })
		if step.Action != ActionRemove || at < 0 || facts.Dependents == nil {
			continue
		}
		names, ours := facts.Dependents(facts.Pods[at])
		if len(names) == 0 {
			continue
		}
		text := fmt.Sprintf("%s uses only the member %s, and fails without it", strings.Join(names, ", "), step.Member)
		if ours {
			text += "; it is the API server that you are talking to"
		}
		p.Warnings = append(p.Warnings, warning.Advisory(warning.Next, "%s", text))
	}
}

// Run is [ChangeMembers]. If observeAgain is not nil, it then waits for new voters that had no connection when the plan was
// made, because they had not started. The user's next step may depend on them. observeAgain makes new connections.
func (p ChangePlan) Run(ctx context.Context, members Members, run MemberRun, observeAgain func(context.Context) (etcd.Overview, error)) (MemberReport, error) {
	report, err := ChangeMembers(ctx, members, p.MemberPlan, run)
	promoted := slices.ContainsFunc(p.Steps, func(s MemberStep) bool { return s.Action == ActionPromote })
	if err != nil || !promoted || observeAgain == nil {
		return report, err
	}
	bounded, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for report.After == nil || report.After.Healthy < p.After.Healthy {
		if deadline.Sleep(bounded, time.Second) != nil {
			report.Finished, report.Progress = false, report.DoneText()+", but not all voters were seen healthy"
			return report, cmp.Or(ctx.Err(), fmt.Errorf("%w: the change is done, but not all voters are healthy after a minute", ErrUnready))
		}
		if overview, err := observeAgain(bounded); err == nil {
			report.After = new(ShapeOf(overview))
		}
	}
	return report, nil
}
