package maintain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// ErrNoMember means that a name or ID matches no member, or more than one.
var ErrNoMember = hint.New("member not found", hint.Plain.Say("use a name from this list: %s", hint.SeeMembers))

// Causes that come with ErrNoMember.
var (
	// ErrSameName means that several members have the name.
	ErrSameName = hint.New("use an ID", hint.Cause.Say("see which ID is the right one, and write it instead of the name: %s", hint.SeeMembers))
	// ErrNoList means that no member has sent the list of members.
	ErrNoList = hint.New("the member list is unknown", hint.Cause.Say("see which members are down: %s", hint.SeeStatus))
)

// Shape is the number of members, and how many of them may fail.
type Shape struct {
	Voters   int `json:"voters"`
	Learners int `json:"learners"`
	Healthy  int `json:"healthy"` // healthy voters
	Quorum   int `json:"quorum"`
	// CanLose is how many healthy voters may still fail. If it is negative, that many are missing
	// for a quorum.
	CanLose int `json:"canLose"`
}

func newShape(voters, healthy, learners int) Shape {
	quorum := voters/2 + 1
	return Shape{Voters: voters, Learners: learners, Healthy: healthy, Quorum: quorum, CanLose: healthy - quorum}
}

// ShapeOf returns the shape of an observed cluster.
func ShapeOf(overview etcd.Overview) Shape {
	voters, healthy, learners := 0, 0, 0
	for _, view := range overview.Members {
		switch {
		case view.Member == nil:
		case isLearner(view):
			learners++
		default:
			voters++
			if view.Healthy {
				healthy++
			}
		}
	}
	return newShape(voters, healthy, learners)
}

// String returns, for example, "3 voters, quorum 2, 3 healthy: can lose 1".
func (s Shape) String() string {
	text := fmt.Sprintf("%s, quorum %d, %d healthy", etcd.Count(s.Voters, "voter"), s.Quorum, s.Healthy)
	switch {
	case s.CanLose < 0:
		text += fmt.Sprintf(": %d too few", -s.CanLose)
	default:
		text += fmt.Sprintf(": can lose %d", s.CanLose)
	}
	if s.Learners > 0 {
		text += ", and " + etcd.Count(s.Learners, "learner")
	}
	return text
}

// FindMember returns the member with an ID, a name, or the name of a pod or node.
func FindMember(overview etcd.Overview, text string) (etcd.MemberView, error) {
	ways := []func(etcd.MemberView) string{
		func(v etcd.MemberView) string { return v.Member.ID.String() },
		func(v etcd.MemberView) string { return v.Member.Name },
		func(v etcd.MemberView) string { return v.Pod },
		func(v etcd.MemberView) string { return v.Node },
	}
	for _, way := range ways {
		var found []etcd.MemberView
		for _, view := range overview.Members {
			if view.Member != nil && way(view) == text {
				found = append(found, view)
			}
		}
		switch len(found) {
		case 0:
		case 1:
			return found[0], nil
		default:
			return etcd.MemberView{}, fmt.Errorf("%w: %d members are named %q; %w: %s", ErrNoMember, len(found), text, ErrSameName, strings.Join(idsOf(found), ", "))
		}
	}
	there := "there are " + strings.Join(listed(overview), ", ")
	if len(listed(overview)) == 0 {
		return etcd.MemberView{}, fmt.Errorf("%w: %q; %w", ErrNoMember, text, ErrNoList)
	}
	return etcd.MemberView{}, fmt.Errorf("%w: %q; %s", ErrNoMember, text, there)
}

func idsOf(views []etcd.MemberView) (ids []string) {
	for _, view := range views {
		ids = append(ids, view.Member.ID.String())
	}
	return ids
}

// listed returns the members' names for an error message, sorted.
func listed(overview etcd.Overview) (names []string) {
	for _, view := range overview.Members {
		if view.Member != nil {
			names = append(names, listName(view))
		}
	}
	slices.Sort(names)
	return names
}

// listName returns the name of a member in the member list, or its ID if it never started.
func listName(view etcd.MemberView) string { return cmp.Or(view.Member.Name, view.Member.ID.String()) }

// fittest returns the best voter to become the leader, ignoring the excluded ones: healthy, in
// sync, and with the fewest entries to catch up.
func fittest(overview etcd.Overview, but ...etcd.ID) (etcd.MemberView, bool) {
	var fit []etcd.MemberView
	for _, view := range overview.Members {
		if fitToLead(view) && !slices.Contains(but, view.ID()) {
			fit = append(fit, view)
		}
	}
	if len(fit) == 0 {
		return etcd.MemberView{}, false
	}
	return slices.MinFunc(fit, quicker), true
}

func fitToLead(view etcd.MemberView) bool {
	return view.Member != nil && view.Healthy && !isLearner(view) && inStep(view) && view.Agreement != etcd.Outvoted
}
