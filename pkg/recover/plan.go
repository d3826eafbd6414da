package recover

import (
	"fmt"
	"maps"
	"slices"

	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// Plan is what the nodes of a recovery agree on. It never changes.
type Plan struct {
	ID       string           `json:"id"`       // also the new cluster's token
	From     string           `json:"from"`     // the member whose node has the snapshot
	SHA256   string           `json:"sha256"`   // of the snapshot
	Revision int64            `json:"revision"` // of the snapshot
	Highest  int64            `json:"highest"`  // the highest revision that clients may have seen, beside those of the members
	Survivor bool             `json:"survivor"` // the snapshot is the data of From, or a newer backup: no node may have newer data
	Members  []restore.Target `json:"members"`  // of the new cluster: each has a node in this recovery
	Port     int              `json:"port"`     // the port on which the nodes reach each other
	Lost     []string         `json:"lost,omitempty"`
	Undoes   string           `json:"undoes,omitempty"`  // the ID of the recovery whose old data this one restores
	GivenUp  bool             `json:"givenUp,omitempty"` // that recovery is undone because no API server answered

	Overruled []nodecheck.ObstacleKind `json:"overruled,omitempty"` // by the user, for all nodes
}

// yields reports whether a node that has not yet acted on its own plan adopts another node's plan. The same snapshot
// may be on several nodes, and when a recovery is undone, the newest copy of the old data wins.
func (p *Plan) yields(other *Plan) bool {
	if p.Undoes != "" && p.Undoes == other.Undoes && p.Revision != other.Revision {
		return p.Revision < other.Revision
	}
	return p.matches(other) && other.ID < p.ID
}

func (p *Plan) matches(other *Plan) bool {
	return p.SHA256 == other.SHA256 || p.Undoes != "" && p.Undoes == other.Undoes
}

// age is what messages call the data that the plan restores.
func (p *Plan) age() string {
	if p.Undoes != "" {
		return "old"
	}
	return "new"
}

// Among returns those of the members that take part in the plan.
func (p *Plan) Among(members []string) []string {
	return slices.DeleteFunc(slices.Clone(members), func(name string) bool { return !p.has(name) })
}

func (p *Plan) has(member string) bool {
	return slices.ContainsFunc(p.Members, func(m restore.Target) bool { return m.Name == member })
}

// Phase is how far a node has progressed.
type Phase int

// The phases, in their order.
const (
	Joined    Phase = iota // it knows the plan, and nothing has changed
	Prepared               // the new data is next to the old, and has been verified
	Stopped                // the control plane is stopped here, and won't start by itself
	Started                // etcd was started with the new data
	Serving                // etcd has a quorum, and the restored state is corrected
	Answering              // the API server answers
	Done
)

// Returned is the phase of a node that has its old data back.
const Returned Phase = -1

var phaseNames = map[Phase]string{
	Joined: "joined", Prepared: "prepared", Stopped: "stopped", Started: "started", Serving: "serving",
	Answering: "answering", Done: "done", Returned: "returned",
}

func (p Phase) String() string { return phaseNames[p] }

// MarshalText encodes the phase as a word in JSON.
func (p Phase) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

// UnmarshalText reads what MarshalText wrote.
func (p *Phase) UnmarshalText(text []byte) error {
	for phase, name := range phaseNames {
		if name == string(text) {
			*p = phase
			return nil
		}
	}
	return fmt.Errorf("unknown phase %q", text)
}

// Vote is a node's final decision.
type Vote string

// The votes. API servers start only after a majority has voted Forward, and old data comes back only when no majority
// can do so any more.
const (
	None    Vote = ""
	Forward Vote = "forward"
	Back    Vote = "back"
)

// State is what a node tells the others about itself. It is written to the journal before any other node sees it.
type State struct {
	Member string `json:"member"`
	Plan   *Plan  `json:"plan,omitempty"`
	Phase  Phase  `json:"phase"`
	Vote   Vote   `json:"vote,omitempty"`
	// Known is the revision of the old data when the node joined, and Old its revision after etcd was stopped. 0 means
	// there is no old data.
	Known int64 `json:"knownRevision,omitempty"`
	Old   int64 `json:"oldRevision,omitempty"`
	// Floor is the revision at which an earlier recovery began. Kubelets have seen it, even if all data is lost.
	Floor int64 `json:"floorRevision,omitempty"`
	// Damaged means that the old data can't be restored, however new it is.
	Damaged bool `json:"damaged,omitempty"`
	// CantUndo is set while a node that should go back, but has no usable old data, waits for one that has.
	CantUndo bool `json:"cantUndo,omitempty"`
	// Bare means that the node had no control plane before this recovery, so there is nothing to go back to.
	Bare bool `json:"bare,omitempty"`
	// Data identifies what the node has prepared: it must be the same everywhere.
	Data string `json:"data,omitempty"`
	// SeesStrays is set while the node waits for pods to stop. Other nodes may be unable to see them.
	SeesStrays bool `json:"seesStrays,omitempty"`
	// Trouble is why the last step has to be tried again.
	Trouble string `json:"trouble,omitempty"`
	// Cause is an error that waiting can't cure, or the last one before the node gave up.
	Cause string `json:"cause,omitempty"`
	// Broken is what does not work on this node, although the data is restored.
	Broken string `json:"broken,omitempty"`
	// Refusal is why this node can't take part. All nodes then end with nothing changed.
	Refusal string `json:"refusal,omitempty"`

	undoes bool // the node has gone on to a plan that undoes this one
}

// UnderWay reports whether the node takes part in a recovery that it has not finished.
func (s State) UnderWay() bool { return s.Plan != nil && !s.finished() }

// Undone reports whether the node has restored its old data by itself, because no API server answered.
func (s State) Undone() bool { return s.Phase == Done && s.Plan != nil && s.Plan.GivenUp }

// failedToGiveUp reports whether the node has tried in vain to give up a recovery. plan is that recovery, or another
// attempt to give it up.
func (s State) failedToGiveUp(plan *Plan) bool {
	return s.Phase == Returned && s.Plan.GivenUp && (plan.ID == s.Plan.Undoes || plan.GivenUp && plan.Undoes == s.Plan.Undoes)
}

func (s State) finished() bool { return s.Phase == Done || s.Phase == Returned }

// sawForward reports whether the node can only have come this far because a majority has voted Forward.
func (s State) sawForward() bool {
	return s.Phase >= Answering || s.Phase >= Started && s.Vote == Back || s.undoes
}

// protocolStep is what a node does next.
type protocolStep int

// The steps. Each can be repeated.
const (
	stepWait protocolStep = iota
	stepPrepare
	stepStop
	stepStartEtcd
	stepServe
	stepVoteForward
	stepStartAPIServer
	stepFinish
	stepVoteBack // after the new etcd is stopped
	stepReturn   // to the old data
	stepRest
)

// next returns a node's next step, based on what it knows about all nodes. There is no coordinator: each node follows
// this table, so any of them can exit and resume later.
//
// Old and new etcd never have a quorum at the same time. A node starts the new one only after every node has stopped
// the old one and recorded that it must not start by itself. It starts the old one again only after so many nodes have
// stopped the new one for good that the others can't form a majority. If another node is further along, the conditions
// that it had to wait for must have been met.
func next(plan *Plan, me string, seen map[string]State, back bool) protocolStep {
	own, majority := seen[me], len(plan.Members)/2+1
	slowest, furthest := Done, Returned
	forward, returning, returned, forwardForGood := 0, 0, false, false
	for _, m := range plan.Members {
		s, known := seen[m.Name]
		if !known || s.Plan == nil || s.Plan.ID != plan.ID {
			slowest = Returned
			continue
		}
		slowest, furthest = min(slowest, s.Phase), max(furthest, s.Phase)
		switch s.Vote {
		case Forward:
			forward++
		case Back:
			returning++
		}
		returned = returned || s.Phase == Returned
		forwardForGood = forwardForGood || forward >= majority || s.sawForward()
	}
	all := func(p Phase) bool { return slowest >= p || furthest > p }
	switch {
	case own.finished():
		return stepRest
	case returned, returning > len(plan.Members)-majority, own.Vote == Back && own.Phase < Stopped:
		return stepReturn
	case forwardForGood:
	case own.Vote == Back:
		return stepWait
	case own.Vote == None && (back || returning > 0):
		return stepVoteBack
	}
	switch {
	case own.Phase == Joined && slowest >= Joined: // wait for all nodes, because the new revision depends on what each knows
		return stepPrepare
	case own.Phase == Prepared && all(Prepared):
		return stepStop
	case own.Phase == Stopped && all(Stopped):
		return stepStartEtcd
	case own.Phase == Started:
		return stepServe
	case own.Phase == Serving && forwardForGood:
		return stepStartAPIServer
	case own.Phase == Serving && own.Vote == None:
		return stepVoteForward
	case own.Phase == Answering:
		return stepFinish
	}
	return stepWait
}

// withLost adds a vote against the plan for each node that has been switched off since the recovery began, if the other
// nodes would otherwise wait for it for ever. Its real vote may have been Forward. So this needs the states of all other
// nodes, and none whose API server has answered.
func withLost(plan *Plan, seen map[string]State, lost []string) map[string]State {
	all, started, back, decided := maps.Clone(seen), false, false, false
	for _, m := range plan.Members {
		switch s, known := seen[m.Name]; {
		case !known && slices.Contains(lost, m.Name):
			all[m.Name] = State{Member: m.Name, Plan: plan, Vote: Back}
		case !known, s.Phase >= Answering:
			return seen
		default:
			started, back, decided = started || s.Phase >= Started, back || s.Vote == Back, decided || s.sawForward()
		}
	}
	if len(seen) > len(plan.Members)/2 && (decided || started && !back) { // they can finish
		return seen
	}
	return all
}
