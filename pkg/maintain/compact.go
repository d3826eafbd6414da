package maintain

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// CompactFacts is the state of the cluster that a compaction is planned from.
type CompactFacts struct {
	Overview  etcd.Overview
	Head      int64 // the newest revision
	Compacted int64 // the revision of the last compaction; 0 if there was none
	// Kubernetes means that API servers use this etcd.
	Kubernetes bool
	// Moment is how the revision was found, if the user gave a time; otherwise nil.
	Moment *Moment
}

// Moment is the latest revision known to be no newer than a time.
type Moment struct {
	Revision int64     `json:"revision"`
	At       time.Time `json:"at"`  // by the clock of the client that wrote the key By
	By       string    `json:"key"` // the key whose value contains the time
}

// CompactPlan describes a compaction. If it has Refusals, it can't be run.
type CompactPlan struct {
	Revision  int64             `json:"revision"`
	Head      int64             `json:"head"`
	Compacted int64             `json:"compacted"`
	Physical  bool              `json:"physical,omitempty"`
	Moment    *Moment           `json:"moment,omitempty"`
	Idle      bool              `json:"idle,omitempty"` // the history is already compacted that far
	Refusals  []Refusal         `json:"refusals,omitempty"`
	Warnings  []warning.Warning `json:"warnings,omitempty"`
}

// keepMinutes suggests as much history as the API servers keep.
var keepMinutes = command.Textf("say how much history to keep, such as 5m: %s", rerun.Set("--keep", rerun.Duration).Without("--until"))

// PlanCompact checks whether the history before revision can be deleted.
func PlanCompact(facts CompactFacts, revision int64, physical bool) CompactPlan {
	p := CompactPlan{Revision: revision, Head: facts.Head, Compacted: facts.Compacted, Physical: physical, Moment: facts.Moment}
	refuse := func(instead command.Text, format string, args ...any) {
		p.Refusals = append(p.Refusals, Refusal{fmt.Sprintf(format, args...), instead})
	}
	full := isFull(facts.Overview)
	if full {
		p.Physical = true // a defragmentation follows
		p.Warnings = append(p.Warnings, warning.Advisory(warning.Cost, "etcd stays read-only; this deletes all history, frees its space and disarms the alarm: %s",
			makeRoomCommand))
	}
	if p.Idle = revision <= facts.Compacted; p.Idle {
		return p
	}
	switch {
	case revision > facts.Head:
		refuse(keepMinutes, "revision %d is not there yet: the newest is %d", revision, facts.Head)
	case revision == facts.Head && facts.Kubernetes && !full:
		refuse(keepMinutes, "%d is the newest revision: every running list and watch of Kubernetes would have to start again", revision)
	}
	if !hasQuorum(facts.Overview) {
		refuse(seeHealth, "there is no quorum, or too few members can be reached")
	}
	if len(alarmsOf(facts.Overview, Corrupt)) > 0 {
		refuse(seeCorrupt, "the alarm CORRUPT is active: the history may be needed to find the damaged member")
	}
	if facts.Kubernetes && !full { // API servers don't compact a full etcd: they write first
		p.Warnings = append(p.Warnings, warning.Advisory(warning.Cost, "the API servers compact every 5 minutes, unless --etcd-compaction-interval is changed, "+
			"so this is rarely needed"))
		if facts.Moment == nil {
			p.Warnings = append(p.Warnings, warning.Advisory(warning.Cost, "lists and watches that started before that revision fail with 410 Gone, and start again"))
		}
	}
	return p
}

// Compact runs a plan through any voter that answers. With Physical it returns only when all healthy voters
// have removed the old revisions from their databases; then it waits at least 10 minutes, whatever
// timeout is.
func Compact(ctx context.Context, members Members, plan CompactPlan, timeout time.Duration) error {
	if len(plan.Refusals) > 0 {
		return asError(plan.Refusals)
	}
	overview := etcd.Observe(ctx, members, timeout)
	if err := ctx.Err(); err != nil {
		return err
	}
	return members.compact(ctx, overview, plan.Revision, plan.Physical, timeout)
}

func (m Members) compact(ctx context.Context, overview etcd.Overview, revision int64, physical bool, timeout time.Duration) error {
	clients := []etcd.Control{m.anyVoter(overview)}
	if clients[0] == nil {
		return withNext(fmt.Errorf("%w: no voter answers", ErrUnready), seeDown)
	}
	if physical {
		// A member waits only for its own database. It also does so before it refuses a revision that is compacted already
		// (server/v3 mvcc, updateCompactRev).
		timeout = max(timeout, 10*time.Minute) // it reads all keys
		for _, view := range overview.Members {
			if client := m.client(view); client != nil && view.Healthy && !isLearner(view) {
				clients = append(clients, client)
			}
		}
	}
	for _, client := range clients {
		bounded, cancel := context.WithTimeout(ctx, timeout)
		err := client.Compact(bounded, revision, physical)
		cancel()
		if err != nil && !errors.Is(err, rpctypes.ErrCompacted) { // another client may have been first, for example an API server
			return err
		}
	}
	return nil
}
