package etcd

import "slices"

// Level says how serious a finding is.
type Level string

// The levels, from good to bad. LevelUnmeasured says nothing about etcd. It and LevelInfo are only for the checks of health.
const (
	LevelUnmeasured Level = "not measured"
	LevelOK         Level = "ok"
	LevelInfo       Level = "info"
	LevelWarning    Level = "warning"
	LevelCritical   Level = "critical"
)

// Rank returns a number for sorting. The worst level has the highest.
func (l Level) Rank() int {
	return slices.Index([]Level{LevelUnmeasured, LevelOK, LevelInfo, LevelWarning, LevelCritical}, l)
}

// AtLeast reports whether l is as bad as other, or worse.
func (l Level) AtLeast(other Level) bool { return l.Rank() >= other.Rank() }

// State is a verdict in one or two words. It describes what users of the cluster notice.
type State string

// The states, the worst first.
const (
	Down      State = "down"      // nothing can be written
	Unknown   State = "unknown"   // no member answers in time
	AtRisk    State = "at risk"   // data may be lost, or etcd may stop
	ReadOnly  State = "read-only" // etcd refuses writes because of an alarm
	Degraded  State = "degraded"  // a member is missing
	Attention State = "attention" // everything works, but something should be changed
	Healthy   State = "healthy"
)
