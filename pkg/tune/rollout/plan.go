package rollout

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune"
)

var (
	// ErrUnhealthy means that a member doesn't work, so no other one is restarted.
	ErrUnhealthy = hint.New("all members must be healthy before one is restarted",
		hint.Cause.Say("see what is wrong: %s", hint.SeeStatus).
			And("when it is fixed, run this again: %s", rerun.Same()))
	// ErrNodes means that the nodes are not those of etcd's members.
	ErrNodes = hint.New("the node of each member is needed once",
		hint.Cause.Say("name each control plane node once: %s", rerun.Set("--ssh", rerun.Login)).
			And("if a member's node is gone, see how to replace it: %s", hint.SeeStatus))
	// ErrNoSpare means that etcd loses its quorum while a member restarts.
	ErrNoSpare = hint.New("etcd would lose its quorum while a member restarts",
		hint.Cause.Say("join a third control plane node first, then run this again: %s", rerun.Same()))
	// ErrSingle is ErrNoSpare for the only member.
	ErrSingle = hint.Wrap(fmt.Errorf("%w: it has only one, so Kubernetes' API would be down for about a minute", ErrNoSpare),
		hint.Cause.Say("to restart it anyway: %s", rerun.Overrule(rerun.Outage)))
	// ErrValue means that etcd would not work with a flag or a value.
	ErrValue = hint.New("these settings can't be applied",
		hint.Cause.Say("nothing was changed; choose another flag or value: %s", rerun.Set("--set", rerun.Flag)))
	// ErrManifest means that a manifest is not one that this package can change.
	ErrManifest = hint.New("can't change etcd's manifest",
		hint.Cause.Say("make the change by hand, one member at a time; this prints the suggested ones: %s",
			command.New(command.Cluster, "tune", "--suggest", "-o", "patch")))
	// ErrRolledBack means that a member didn't work with the new manifest, and got the old one back.
	ErrRolledBack = hint.New("it has its old manifest again",
		hint.Cause.Say("see whether all members work: %s", hint.SeeStatus).
			And("if the member only needs longer to start: %s", rerun.Set("--give-up-after", rerun.Duration)))
)

// Step is the restart of one member.
type Step struct {
	Pass   int    `json:"pass"` // from 1
	Member string `json:"member"`
	File   string `json:"file"`
	Leader bool   `json:"leader,omitempty"`
	Edit
}

// admitNodes returns an error if a node's member doesn't work, or would not start again.
func admitNodes(nodes []*Node) error {
	for _, n := range nodes {
		if len(n.Obstacles) > 0 {
			return &nodecheck.ObstacleError{Obstacles: n.Obstacles}
		}
		if _, err := parsePod(n.Manifest); err != nil { // its process can't be found either
			return fmt.Errorf("%w on %s: %w", ErrManifest, n.Member, err)
		}
	}
	return allHealthy(nodes)
}

// admit returns an error unless the nodes are those of all members, and etcd can lose one of them. force allows a single
// member.
func admit(nodes []*Node, o etcd.Overview, force bool) error {
	for _, m := range o.Members {
		if m.Member != nil && !slices.ContainsFunc(nodes, func(n *Node) bool { return n.Member == m.Name }) {
			return fmt.Errorf("%w: that of %s was not reached", ErrNodes, m.Name)
		}
	}
	if count(o) > 0 && count(o) != len(nodes) {
		return fmt.Errorf("%w: etcd lists %s, but it runs on %s", ErrNodes, etcd.Count(count(o), "member"), etcd.Count(len(nodes), "node"))
	}
	return canSpare(o, force)
}

// admitOne is [admit] for a restart on one node, from which the other nodes can't be asked.
func admitOne(o etcd.Overview, force bool) error {
	for _, m := range o.Members {
		if m.Member != nil && !m.Healthy {
			return fmt.Errorf("%w: etcd doesn't work on %s", ErrUnhealthy, m.Name)
		}
	}
	return canSpare(o, force)
}

// count returns the number of members. Several nodes may lead to the same one.
func count(o etcd.Overview) int {
	names := map[string]bool{}
	for _, m := range o.Members {
		if m.Member != nil {
			names[m.Name] = true
		}
	}
	return len(names)
}

// canSpare returns an error unless a member may be restarted. A full etcd takes no writes anyway, so it may lose its
// quorum meanwhile.
func canSpare(o etcd.Overview, force bool) error {
	var cluster etcd.ID
	for _, m := range o.Members {
		if m.Status != nil {
			cluster = cmp.Or(cluster, m.Status.ClusterID)
		}
		switch {
		case m.Status != nil && m.Status.ClusterID != cluster:
			return fmt.Errorf("%w: these belong to different clusters", ErrNodes)
		case m.Member != nil && m.Member.Learner:
			return fmt.Errorf("%w: %s is a learner", ErrUnhealthy, m.Name)
		case slices.Contains(m.Alarms, "CORRUPT"):
			return fmt.Errorf("%w: %s has the alarm CORRUPT", ErrUnhealthy, m.Name)
		}
	}
	switch members := count(o); {
	case members == 0 && len(o.Members) > 0 && o.Members[0].Error != "":
		return fmt.Errorf("%w: no member answers (%s: %s)", ErrUnhealthy, o.Members[0].Name, o.Members[0].Error)
	case members == 0:
		return fmt.Errorf("%w: no member answers", ErrUnhealthy)
	case Full(o):
	case members == 1 && !force:
		return ErrSingle
	case members == 2:
		return fmt.Errorf("%w: it has two, and needs both", ErrNoSpare)
	}
	return nil
}

func allHealthy(nodes []*Node) error {
	for _, n := range nodes {
		if !n.Quorum {
			return fmt.Errorf("%w: etcd doesn't work on %s", ErrUnhealthy, n.Member)
		}
		if !n.Running {
			return fmt.Errorf("%w: the kubelet of %s has not started etcd as its manifest says", ErrUnhealthy, n.Member)
		}
	}
	return nil
}

// leastLimits are etcd's defaults for limits that Kubernetes relies on. With less, a member still looks healthy, but
// refuses writes: also those for the pods that could undo the change.
var leastLimits = map[string]int64{"max-request-bytes": 3 << 19, "max-txn-ops": 128}

// CheckLimits returns ErrValue if etcd would refuse writes with the goal.
func CheckLimits(goal Flags) error {
	for name, least := range leastLimits {
		if value, err := strconv.ParseInt(goal[name], 0, 64); err == nil && value < least {
			return fmt.Errorf("%w: Kubernetes needs a %s of at least %d", ErrValue, name, least)
		}
	}
	return nil
}

// shortensTimeout reports whether a member would wait less long for its leader with the goal.
func shortensTimeout(nodes []*Node, goal Flags) bool {
	return slices.ContainsFunc(nodes, func(n *Node) bool {
		now, want, err := timings(n.Manifest, goal)
		return err == nil && want.Election < now.Election
	})
}

// newPlan returns the restarts that give all members the goal, with the leader last in each pass. A member gets all other
// flags with its first restart.
func newPlan(nodes []*Node, goal Flags) (steps []Step, err error) {
	nodes = slices.SortedFunc(slices.Values(nodes), func(a, b *Node) int {
		return cmp.Or(parallel.FalseFirst(a.Leads, b.Leads), strings.Compare(a.Member, b.Member))
	})
	passes, err := timingPasses(nodes, goal)
	if err != nil {
		return nil, err
	}
	manifests := map[string]string{}
	for pass, timings := range passes {
		for _, n := range nodes {
			flags := maps.Clone(goal)
			if pass < len(passes)-1 {
				delete(flags, heartbeatFlag)
				delete(flags, electionFlag)
				maps.Copy(flags, timings[n.Member])
			}
			e, err := edit(cmp.Or(manifests[n.Member], n.Manifest), flags)
			if errors.Is(err, ErrValue) {
				return nil, err
			}
			if err != nil {
				return nil, fmt.Errorf("%w on %s: %w", ErrManifest, n.Member, err)
			}
			if manifests[n.Member] = e.after; len(e.Added)+len(e.Removed) > 0 {
				steps = append(steps, Step{Pass: pass + 1, Member: n.Member, File: n.File, Leader: n.Leads, Edit: e})
			}
		}
	}
	return steps, nil
}

// timingPasses returns, for each pass, the timeouts that change on each member. There is at least one pass.
func timingPasses(nodes []*Node, goal Flags) (passes []map[string]Flags, err error) {
	passes = []map[string]Flags{{}}
	if !goal.has(heartbeatFlag) && !goal.has(electionFlag) {
		return passes, nil
	}
	var (
		members []tune.MemberTiming
		target  tune.Timing
	)
	for i, n := range nodes {
		now, want, err := timings(n.Manifest, goal)
		if err != nil {
			return nil, fmt.Errorf("%w: %s: %w", ErrValue, n.Member, err)
		}
		if i > 0 && want != target {
			return nil, fmt.Errorf("%w: the members have different timeouts, so set both %s and %s", ErrValue, heartbeatFlag, electionFlag)
		}
		members, target = append(members, tune.MemberTiming{Name: n.Member, Leader: n.Leads, Timing: now}), want
	}
	if err := target.Validate(); err != nil {
		return nil, fmt.Errorf("%w: in milliseconds, %w; set both if necessary", ErrValue, err)
	}
	steps, err := tune.Roll(members, target)
	for _, step := range steps {
		if step.Pass > len(passes) {
			passes = append(passes, map[string]Flags{})
		}
		was, flags := members[slices.IndexFunc(members, func(m tune.MemberTiming) bool { return m.Name == step.Member })], Flags{}
		if step.Set.Heartbeat != was.Heartbeat {
			flags[heartbeatFlag] = strconv.FormatInt(step.Set.Heartbeat.Milliseconds(), 10)
		}
		if step.Set.Election != was.Election {
			flags[electionFlag] = strconv.FormatInt(step.Set.Election.Milliseconds(), 10)
		}
		passes[step.Pass-1][step.Member] = flags
	}
	return passes, err
}

// timings returns the timeouts in a manifest, and what the goal makes of them.
func timings(manifest string, goal Flags) (now, want tune.Timing, err error) {
	pod, err := parsePod(manifest)
	if err != nil {
		return now, want, err
	}
	millis := func(name, text string) time.Duration {
		n, failed := strconv.ParseUint(text, 0, 31)
		if failed != nil {
			err = fmt.Errorf("%s=%s is not a number of milliseconds", name, text)
		}
		return time.Duration(n) * time.Millisecond
	}
	heartbeat, election := cmp.Or(discover.StaticSetting(pod, heartbeatFlag).Value, "100"), cmp.Or(discover.StaticSetting(pod, electionFlag).Value, "1000")
	now = tune.Timing{Heartbeat: millis(heartbeatFlag, heartbeat), Election: millis(electionFlag, election)}
	want = tune.Timing{Heartbeat: millis(heartbeatFlag, goal.after(heartbeatFlag, heartbeat, "100")), Election: millis(electionFlag, goal.after(electionFlag, election, "1000"))}
	return now, want, err
}
