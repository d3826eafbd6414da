package maintain

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/lock"
)

// DefragRun configures Defrag. A duration of 0 means its default.
type DefragRun struct {
	Timeout time.Duration // how long a member may take to answer; default 5s
	// Healthy is how long a member may take to become healthy after its defragmentation; default
	// 1m.
	Healthy time.Duration
	// Settle is the pause between two members; default none. It gives clients of Kubernetes time to
	// renew their leases.
	Settle time.Duration
	// Busy returns what a member is doing that must not be interrupted. It is called right before
	// each defragmentation; it may be nil.
	Busy func(ctx context.Context, id etcd.ID) []string
	// longest is the minimum time that a member gets for its defragmentation; default 10m.
	longest time.Duration
	// OnEvent receives the progress; it may be nil.
	OnEvent func(DefragEvent)
}

// Phase is the progress of one step.
type Phase string

// Phases of a step.
const (
	PhaseBegins       Phase = "begins"
	PhaseWaits        Phase = "waits" // until all members are healthy
	PhaseSettles      Phase = "settles"
	PhaseUncancelable Phase = "can't be cancelled" // the user interrupted a defragmentation, which etcd can't stop
	PhaseDone         Phase = "done"
	eachPoll                = 200 * time.Millisecond
	defaultTimeout          = 5 * time.Second
	defaultHealthy          = time.Minute
	defaultLongest          = 10 * time.Minute
)

// DefragEvent reports the progress of a plan.
type DefragEvent struct {
	Phase  Phase
	Number int // of the step, from 1
	Of     int
	Step   DefragStep
	Member *DefragResult // set with PhaseDone after a defragmentation
}

// DefragResult is the result of one member's defragmentation.
type DefragResult struct {
	Member    string        `json:"member"`
	Before    int64         `json:"before"` // bytes
	After     int64         `json:"after"`
	Reclaimed int64         `json:"reclaimed"`
	Pause     time.Duration `json:"pause"` // how long the member did not answer
	// Stall is the longest that a linearizable read through another member took meanwhile, and
	// Through is that member. Both are empty if there is no other member.
	Stall   time.Duration `json:"stall,omitempty"`
	Through string        `json:"through,omitempty"`
	Failed  int           `json:"failedReads,omitempty"` // reads that failed
}

// DefragReport is the result of running a plan.
type DefragReport struct {
	Members   []DefragResult `json:"members"`
	Reclaimed int64          `json:"reclaimed"` // bytes, of all members together
	// LongestStall is the longest Stall of all members.
	LongestStall time.Duration `json:"longestStall"`
	Leader       string        `json:"leader"` // at the end; empty if unknown
	Moved        bool          `json:"leaderMoved"`
	Disarmed     []etcd.Alarm  `json:"disarmed,omitempty"`
	Unlocked     string        `json:"unlocked,omitempty"`  // why there was no lock against other commands
	Unchecked    string        `json:"unchecked,omitempty"` // what could not be checked before the leadership was moved
	Duration     time.Duration `json:"duration"`
	Done         bool          `json:"done"`
	// Progress says what is done and what is not, if the run ended early.
	Progress string `json:"stands,omitempty"`
}

// Defrag runs a plan, and locks out other commands while it does.
//
// The first problem ends the run between two members, and the report says what was done. The same
// happens when ctx ends, but Defrag waits for a running defragmentation, because etcd can't stop
// it.
func Defrag(ctx context.Context, members Members, plan DefragPlan, run DefragRun) (DefragReport, error) {
	if len(plan.Refusals) > 0 {
		return DefragReport{}, asError(plan.Refusals)
	}
	run.Timeout = orDefault(run.Timeout, defaultTimeout)
	run.Healthy = orDefault(run.Healthy, defaultHealthy)
	run.longest = orDefault(run.longest, defaultLongest)
	d := &defrag{DefragRun: run, members: members, plan: plan, leader: plan.Leader}
	d.report.Members = []DefragResult{}
	began := time.Now()
	d.lock = &lock.Lock{Members: members, Work: lock.Defrag, Timeout: run.Timeout, Notice: func(text string) { d.report.Unlocked = text }}
	defer d.lock.Release(ctx)
	for i := 0; i < len(d.plan.Steps); i++ {
		step := d.plan.Steps[i]
		if err := d.turn(ctx, i, step); err != nil {
			d.report.Duration = time.Since(began)
			d.report.Progress = d.progress(i)
			return d.report, fmt.Errorf("step %d of %d, %s: %w", i+1, len(d.plan.Steps), describe(step), err)
		}
		if d.full && count(d.plan.Steps, ActionDisarm) == 0 { // etcd has reached its quota since the plan was made
			d.plan.Steps = append(slices.Clip(d.plan.Steps), DefragStep{Action: ActionDisarm})
		}
	}
	d.report.Done, d.report.Duration = true, time.Since(began)
	return d.report, nil
}

// defrag is a run of a plan.
type defrag struct {
	DefragRun
	members Members
	plan    DefragPlan
	leader  etcd.ID // the expected leader
	report  DefragReport
	lock    *lock.Lock
	full    bool    // at the last observation
	note    string  // the state of the member at which the run ended
	speed   float64 // of the slowest member so far, in bytes per second; 0 before the first
}

func (d *defrag) notify(phase Phase, i int, result *DefragResult) {
	if d.OnEvent != nil {
		d.OnEvent(DefragEvent{phase, i + 1, len(d.plan.Steps), d.plan.Steps[i], result})
	}
}

func describe(step DefragStep) string {
	switch step.Action {
	case ActionMove:
		return "move the leadership from " + step.Member + " to " + step.To
	case ActionCompact:
		return "delete the history"
	case ActionDisarm:
		return "disarm NOSPACE"
	}
	return "defragment " + step.Member
}

// progress says what is done and what is not, when step i failed.
func (d *defrag) progress(i int) string {
	text := fmt.Sprintf("%d of %d members are defragmented", len(d.report.Members), count(d.plan.Steps, ActionDefrag))
	if i > 0 && d.plan.Steps[0].Action == ActionCompact {
		text = "the history is deleted, " + text
	}
	if d.report.Moved {
		text += ", the leader is " + d.report.Leader
	}
	switch step := d.plan.Steps[i]; {
	case d.note != "":
		text += "; " + d.note
	case !d.defragmented(step):
		text += "; not done: " + describe(step)
	}
	if left := len(d.plan.Steps) - i - 1; left > 0 {
		text += fmt.Sprintf("; %s not begun", etcd.Count(left, "more step"))
	}
	return text
}

// defragmented reports whether the member of a step has been defragmented.
func (d *defrag) defragmented(step DefragStep) bool {
	return step.Action == ActionDefrag && slices.ContainsFunc(d.report.Members, func(r DefragResult) bool { return r.Member == step.Member })
}

func count(steps []DefragStep, action Action) (n int) {
	for _, step := range steps {
		if step.Action == action {
			n++
		}
	}
	return n
}
