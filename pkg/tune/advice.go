package tune

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// Level says how urgent a change is.
type Level string

// The levels, in ascending order. LevelUnknown means that a measurement is missing.
const (
	LevelKeep     Level = "keep"
	LevelUnknown  Level = "unknown"
	LevelSuggest  Level = "suggest"
	LevelWarning  Level = "warning"
	LevelCritical Level = "critical"
)

func (l Level) rank() int {
	for i, level := range []Level{LevelKeep, LevelUnknown, LevelSuggest, LevelWarning, LevelCritical} {
		if l == level {
			return i
		}
	}
	panic(fmt.Sprintf("tune: internal error: level %q", string(l)))
}

func worse(a, b Level) Level {
	if b.rank() > a.rank() {
		return b
	}
	return a
}

// Options are the limits that we have chosen ourselves. Zero values mean the defaults.
type Options struct {
	// LongElection is the election timeout above which Kubernetes may lose its leases: it renews
	// them within 10 s (leaderElect's renewDeadline), and etcd may be without a leader for one to
	// two election timeouts. Default 5 s.
	LongElection time.Duration
	// SlowFsync is the p99 at or above which the disk must be fixed before anything is tuned.
	// Default 100 ms.
	SlowFsync time.Duration
	// FewEntries is the snapshot-count below which snapshots cost more than they save. Default
	// 1000.
	FewEntries int64
	// FullDB is the share of the quota at or above which there is a warning. Default [etcd.NearlyFull].
	FullDB float64
	// Usual is the timing that the distribution has chosen. It stays, unless it is too short.
	Usual Timing
}

func (o Options) withDefaults() Options {
	return Options{
		LongElection: cmp.Or(o.LongElection, 5*time.Second),
		SlowFsync:    cmp.Or(o.SlowFsync, 100*time.Millisecond),
		FewEntries:   cmp.Or(o.FewEntries, 1000),
		FullDB:       cmp.Or(o.FullDB, etcd.NearlyFull),
		Usual:        o.Usual,
	}
}

// Advice is what to set, and why.
type Advice struct {
	Level   Level    `json:"level"` // the highest level of Items
	Summary string   `json:"summary"`
	Reasons []string `json:"reasons,omitempty"` // details that belong to the summary
	// RTT is the longest round trip between two voters, and Fsync the slowest p99 of a voter.
	RTT   Fact[time.Duration] `json:"rtt"`
	Fsync Fact[time.Duration] `json:"fsync"`
	// Measured are the round trips that the advice rests on.
	Measured []Distance `json:"-"`
	// RTTIsLimit means that RTT is only an upper limit.
	RTTIsLimit bool `json:"rttIsLimit,omitempty"`
	// Undecided means that better measurements of the round trips may change the timeouts.
	Undecided bool `json:"undecided,omitempty"`
	// Timing is the recommended timing: the current one if it is good enough. It is nil if none is
	// possible or not enough is known.
	Timing  *Timing     `json:"timing,omitempty"`
	Effects *Effects    `json:"effects,omitempty"` // of Timing
	Items   []Item      `json:"items"`
	Writes  []WriteCost `json:"writes"`
	Steps   []Step      `json:"steps,omitempty"` // the restarts that lead to Timing
	Notes   []string    `json:"notes,omitempty"`
}

// Item is the advice for one flag.
type Item struct {
	Flag string `json:"flag"`
	// Current has one element for each different value.
	Current   []Current `json:"current"`
	Suggested string    `json:"suggested,omitempty"` // empty if the value should stay
	Level     Level     `json:"level"`
	Reason    string    `json:"reason"`
	Source    string    `json:"source"`
	Default   string    `json:"default,omitempty"` // in the members' versions; empty if there is none or it is unknown
}

// Current is a value and the members that have it.
type Current struct {
	Members []string `json:"members"`
	Value   string   `json:"value,omitempty"`
	From    Origin   `json:"from,omitempty"`
	// Pending is a different value in the specification, which the next restart will apply.
	Pending *string `json:"restartPending,omitempty"`
	Missing string  `json:"notMeasured,omitempty"` // why Value is unknown
}

// Change is a flag with its new value.
type Change struct {
	Flag  string `json:"flag"`
	Value string `json:"value"`
}

// Changes returns the suggested values of all flags to change.
func (a Advice) Changes() []Change {
	var changes []Change
	for _, item := range a.Items {
		if item.Suggested != "" {
			changes = append(changes, Change{item.Flag, item.Suggested})
		}
	}
	return changes
}

// Advise returns the advice for a cluster.
func Advise(f Facts, o Options) Advice {
	return adviseWithLimits(f, o.withDefaults(), newNetwork(f))
}

func advise(f Facts, o Options, n network) Advice {
	a := adviser{facts: f, options: o, network: n}
	a.RTTIsLimit, a.Undecided = n.limited, len(n.unknown) > 0 || n.longest.Value == nil
	a.fsync, a.fsyncUnknown = slowestFsync(f)
	a.RTT, a.Measured, a.Fsync = n.longest, n.measured, a.fsync
	a.judgeTiming()
	for _, r := range rules(a.minor()) {
		if a.allHave(r) {
			a.judge(r)
		}
	}
	a.Writes = a.network.writeCosts(f)
	a.note()
	a.summarize()
	return a.Advice
}

// adviser builds an Advice.
type adviser struct {
	Advice
	facts        Facts
	options      Options
	network      network
	fsync        Fact[time.Duration]
	fsyncUnknown []string
	refused      bool   // no timing is possible for such round trips
	unseen       string // the member whose current timing is unknown, and why
}

// minor returns the oldest version of any member, because all members know its flags. If no version
// is known, it returns the newest that this package knows.
func (a *adviser) minor() Minor {
	lowest, found := newest, false
	for _, m := range a.facts.Members {
		minor, err := ParseMinor(m.Version)
		if err == nil && (!found || minor < lowest) {
			lowest, found = minor, true
		}
	}
	return lowest
}

// allHave reports whether all members' versions have the flag. A suggestion applies to all of them.
func (a *adviser) allHave(f flag) bool {
	return f.has == nil || !slices.ContainsFunc(a.facts.Members, func(m Member) bool { return m.Version != "" && !f.has(m.Version) })
}

// add adds an item.
func (a *adviser) add(item Item) {
	a.Level = worse(cmp.Or(a.Level, LevelKeep), item.Level)
	a.Items = append(a.Items, item)
}

func (a *adviser) note() {
	a.Notes = append(a.Notes, a.network.notes...)
	for _, unknown := range a.incomplete() {
		a.Notes = append(a.Notes, "not measured: "+unknown)
	}
	for _, m := range a.facts.voters() {
		if commit := m.Commit.Value; commit != nil && *commit >= slowCommit {
			a.Notes = append(a.Notes, fmt.Sprintf("backend commit p99 of %s is %s, etcd's FAQ wants less than %s",
				m.Name, deadline.Latency.Format(*commit), deadline.Latency.Format(slowCommit)))
		}
	}
	if gated := func(m Member) bool { return !ungated(m.Version) }; a.minor() < featureGates && slices.ContainsFunc(a.facts.Members, gated) {
		a.Notes = append(a.Notes, "the checks of corruption are flags in some members' versions and feature gates in others': finish the upgrade first")
	}
	a.Notes = append(a.Notes, memberNotes(len(a.facts.voters()))...)
}

// slowCommit is the limit in etcd's FAQ.
const slowCommit = 25 * time.Millisecond

func (a *adviser) summarize() {
	a.Summary, a.Reasons = a.verdict()
	a.Reasons = append(a.Reasons, a.network.doubt...)
	if a.RTTIsLimit {
		a.Reasons = append(a.Reasons, "by etcd's own probes, which lag by about a minute, a round trip takes "+a.network.sayLongest())
	}
	if a.slowDisk() {
		a.Reasons = append([]string{"then: " + a.Summary}, a.Reasons...)
		a.Summary = "fix the disk first: fsync p99 " + deadline.Latency.Format(*a.fsync.Value)
	}
	others := strings.Join(a.others(), ", ")
	switch {
	case others == "":
	case strings.HasPrefix(a.Summary, keep): // put findings that need action first
		a.Summary = "look at " + others + "; " + a.Summary
	default:
		a.Reasons = append(a.Reasons, "look at "+others)
	}
}

// keep starts a summary that changes no timeouts.
const keep = "keep "

// verdict summarizes the advice on the two timeouts.
func (a *adviser) verdict() (summary string, reasons []string) {
	if a.refused {
		if a.diskAlone() {
			return fmt.Sprintf("no setting suits fsyncs of %s: etcd can't wait that long", deadline.Latency.Format(*a.fsync.Value)), nil
		}
		return fmt.Sprintf("no setting suits round trips of %s: etcd can't go that far", deadline.Latency.Format(*a.RTT.Value)), nil
	}
	if a.Timing == nil && a.network.doubt != nil {
		return "etcd's own probes are too slow to prove that the timeouts fit", nil
	}
	if a.Timing == nil {
		return "no advice on the timeouts: no round trip was measured", []string{a.RTT.why()}
	}
	what := fmt.Sprintf("heartbeat-interval=%s and election-timeout=%s", flagMillis(a.Timing.Heartbeat), flagMillis(a.Timing.Election))
	switch {
	case a.unseen != "":
		return what + " suit; compare with what runs", []string{a.unseen}
	case a.changes("heartbeat-interval") || a.changes("election-timeout"):
		return "set " + what, nil
	case len(a.incomplete()) > 0:
		return "so far, keep " + what, []string{"not everything was measured, so higher values may be needed"}
	}
	return keep + what, nil
}

// others returns the other flags that need attention.
func (a *adviser) others() []string {
	var flags []string
	for _, item := range a.Items {
		if item.Level.rank() > LevelUnknown.rank() && item.Flag != "heartbeat-interval" && item.Flag != "election-timeout" {
			flags = append(flags, item.Flag)
		}
	}
	return flags
}

func (a *adviser) changes(flag string) bool {
	for _, item := range a.Items {
		if item.Flag == flag {
			return item.Suggested != ""
		}
	}
	return false
}

func (a *adviser) slowDisk() bool {
	return a.fsync.Value != nil && *a.fsync.Value >= a.options.SlowFsync
}
