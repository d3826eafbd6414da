package tune

import "fmt"

// MemberTiming is the current timing of a member.
type MemberTiming struct {
	Name   string
	Leader bool
	Timing
}

// Step is the restart of one member.
type Step struct {
	Pass   int    `json:"pass"` // from 1; each pass starts after the previous one
	Member string `json:"member"`
	Set    Timing `json:"set"`
	// After are the longest heartbeat interval and the shortest election timeout of all members
	// after the step.
	After Timing `json:"after"`
	// Holds means that five of these heartbeats fit into this election timeout, as etcd requires
	// of a single member's settings. Then the members wait long enough whichever of them leads. It
	// is false only if it was false at the start.
	Holds bool `json:"holds"`
}

// Roll returns the restarts that bring all members to a timing, one at a time, the leader last in
// each pass.
//
// If old and new values don't fit together, or both values decrease, there are two passes. The
// first only lowers heartbeat intervals and raises election timeouts, which is safe for the other
// members. The second sets the new values. Members that already have the values of a pass are
// skipped.
func Roll(members []MemberTiming, target Timing) ([]Step, error) {
	if err := target.Validate(); err != nil {
		return nil, fmt.Errorf("plan the restarts: %w", err)
	}
	now := leaderLast(members)
	passes := []func(Timing) Timing{
		func(t Timing) Timing {
			return Timing{min(t.Heartbeat, target.Heartbeat), max(t.Election, target.Election)}
		},
		func(Timing) Timing { return target },
	}
	if mixes(now, target) {
		passes = passes[1:]
	}
	var steps []Step
	for _, next := range passes {
		before := len(steps)
		pass := 1
		if before > 0 {
			pass = steps[before-1].Pass + 1
		}
		for i, m := range now {
			set := next(m.Timing)
			if set == m.Timing {
				continue
			}
			now[i].Timing = set
			after := extremes(now)
			steps = append(steps, Step{pass, m.Name, set, after, holds(after)})
		}
	}
	return steps, nil
}

// leaderLast returns a copy with the leader at the end.
func leaderLast(members []MemberTiming) []MemberTiming {
	var followers, leaders []MemberTiming
	for _, m := range members {
		if m.Leader {
			leaders = append(leaders, m)
		} else {
			followers = append(followers, m)
		}
	}
	return append(followers, leaders...)
}

// mixes reports whether one pass is enough: all old values are compatible with the new ones, and
// at most one of the two values decreases. If both did, a leader with the old, long heartbeat
// interval would lead members with the new, short timeout.
func mixes(members []MemberTiming, target Timing) bool {
	heartbeatDown, electionDown := false, false
	for _, m := range members {
		heartbeatDown = heartbeatDown || m.Heartbeat > target.Heartbeat
		electionDown = electionDown || m.Election > target.Election
	}
	all := extremes(append([]MemberTiming{{Timing: target}}, members...))
	return holds(all) && (!heartbeatDown || !electionDown)
}

// extremes returns the longest heartbeat interval and the shortest election timeout.
func extremes(members []MemberTiming) Timing {
	t := members[0].Timing
	for _, m := range members[1:] {
		t = Timing{max(t.Heartbeat, m.Heartbeat), min(t.Election, m.Election)}
	}
	return t
}

func holds(t Timing) bool { return minRatio*t.Heartbeat <= t.Election }
