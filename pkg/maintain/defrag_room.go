package maintain

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// compactToo is the advice if history takes the room.
var compactToo = command.Textf("delete the history too: %s", rerun.Add("--compact"))

// kept returns the size that a member's database is expected to have afterwards.
func (p *planner) kept(view etcd.MemberView) int64 {
	contents := p.facts.Contents
	switch {
	case contents == nil:
	case contents.HasHistory && p.options.Compact, FullnessOf(p.facts.Overview, contents) == FullOfFreePages:
		return min(view.Status.DBSizeInUse, contents.Stored)
	}
	return view.Status.DBSizeInUse
}

// checkRoom refuses to pause the members of a full etcd, and to delete its history, if it would stay full.
func (p *planner) checkRoom() {
	overview, contents := p.facts.Overview, p.facts.Contents
	liveData := command.Textf("%s; or delete what you don't need, before you try again; see what there is: %s",
		FixFullness(FullOfLiveData, overview, p.facts.System, p.facts.Nodes...), command.New(command.Cluster, "top"))
	if p.plan.moreRoom = compactToo; p.options.Compact {
		p.plan.moreRoom = liveData
	}
	at := slices.IndexFunc(overview.Members, func(v etcd.MemberView) bool { return v.Status != nil && tooLarge(v, p.kept(v)) })
	if at < 0 || contents == nil || !isFull(overview) {
		return
	}
	if contents.HasHistory && !tooLarge(overview.Members[at], contents.Stored) {
		p.refuse(compactToo, "etcd would stay full: %s", describeFullness(FullOfHistory, contents))
		return
	}
	p.refuse(liveData, "etcd would stay full: %s", describeFullness(FullOfLiveData, contents))
}

// compact adds a first step that deletes the history. No Lease is renewed in a full etcd, so no time could name the
// revision: what was written last, and what was deleted to make room, would stay.
func (p *planner) compact() {
	leader, ok := leaderOf(p.facts.Overview)
	if !p.options.Compact || !ok {
		return
	}
	revision := leader.Status.Revision
	if !isFull(p.facts.Overview) {
		revision = max(revision-1, 1) // as in PlanCompact
	}
	p.plan.Steps = slices.Insert(p.plan.Steps, 0, DefragStep{Action: ActionCompact, Revision: revision})
	p.warn("without the history, undelete, history and at can see earlier states only in a backup")
}

// freeDisk is the advice for a disk that has no room for the copy of the database.
func freeDisk(step DefragStep) command.Text {
	return command.Textf("free disk space on %s until df shows %s for etcd's data directory, and delete any member/snap/db.tmp.* there, before you defragment it",
		step.Member, etcd.Size(step.DBSizeInUse+step.DBSizeInUse/10+walSegment))
}

// walSegment is what etcd allocates at once for its log, which is usually on the same disk (server/v3 wal.SegmentSizeBytes).
const walSegment = 64_000_000

// explainDisk gives the error of a defragmentation its advice, if the member's disk is full. etcd sends only the text.
func explainDisk(err error, step DefragStep) error {
	if text := err.Error(); !strings.Contains(text, "no space left on device") && !strings.Contains(text, "disk quota exceeded") {
		return err
	}
	return withNext(fmt.Errorf("its disk has no room for a copy of the database (%s), and etcd may have left a part of that copy", etcd.Size(step.DBSizeInUse)), freeDisk(step))
}
