package restore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// shownPlan is what the plans for all nodes and for one node show.
type shownPlan struct {
	from    string       // the backup or the data to start from
	at      time.Time    // of that state; may be zero
	archive *source.Plan // if it is restored
	backup  *recover.Review

	nodes   []*recover.Remote
	sources []recover.Candidate

	members, backupMembers []string
	leftOut                []recover.OtherMember
	machines               recover.MachineChanges
	agents                 []recover.AgentGap
	size                   int64
	quota                  restore.Quota

	undone  undone
	since   recover.Look // the node that shows what an undo loses
	unseen  bool         // as in [recover.ClusterPlan]
	canUndo bool
}

func (o *recoverOptions) clusterPlanOf(ctx context.Context, plan *recover.ClusterPlan) shownPlan {
	p := shownPlan{
		backup: plan.Backup, nodes: plan.Nodes, sources: plan.Sources, members: plan.Members, backupMembers: plan.BackupMembers,
		leftOut: plan.LeftOut, machines: plan.Machines, agents: plan.Agents, size: plan.Size, quota: plan.Quota,
		since: plan.Nodes[0].Look, unseen: plan.Unseen, canUndo: plan.CanUndo(),
	}
	newest, chosen := plan.Sources[0], plan.Sources[slices.IndexFunc(plan.Sources, func(c recover.Candidate) bool { return c.Chosen })]
	p.from = chosen.Name
	switch {
	case plan.Backup != nil && plan.Archive != nil:
		loss, _ := plan.Archive.Loss(ctx) // damage after the restore point does not prevent the restore, and the view says so
		p.restores(plan.Archive, loss, newest.Revision)
	case plan.Backup != nil || o.Back:
		p.undone = undone{report: besideMachines(plan.Undone, plan.Machines), unlisted: plan.Undone == nil}
	case newest.Revision > chosen.Revision:
		p.undone = undone{unlisted: true, why: newest.Name + " has " + changesBehind(newest.Revision-chosen.Revision) + " that this data lacks"}
	}
	return p
}

// nodePlanOf is clusterPlanOf for one node. archive may be nil.
func (o *recoverOptions) nodePlanOf(offer *recover.Proposal, archive *source.Restorable) shownPlan {
	p := shownPlan{
		backup: offer.Backup, members: offer.Members, backupMembers: offer.BackupMembers, leftOut: offer.LeftOut, machines: offer.Machines,
		agents: offer.Agents, quota: restore.Quota{}.Min(offer.Own.Quota, "on "+offer.Own.Member), since: offer.Own, unseen: offer.Unseen,
	}
	if offer.Backup != nil {
		p.size = offer.Backup.Size
	}
	switch {
	case o.Back:
		p.from, p.undone = "the data from before the recovery", undone{unlisted: true}
	case offer.Backup == nil:
		p.from = "the data of " + offer.Own.Member
	case archive != nil:
		p.restores(archive.Plan, archive.Loss, offer.Own.Revision)
	default:
		p.from = cmp.Or(o.source.fromFile, o.source.fromDataDir, "the backup")
		p.undone = undone{report: besideMachines(offer.Undone, offer.Machines), unlisted: offer.Undone == nil}
		if !offer.HasNewer {
			p.undone.why = "this node's data shows none"
		}
	}
	return p
}

// restores makes it the plan of an archive. reached is the revision of the nodes' data.
func (p *shownPlan) restores(archive *source.Plan, loss *restore.LossReport, reached int64) {
	p.archive, p.from, p.at = archive, archive.Archive.Location(), timeOf(archive)
	p.undone = undoneInArchive(archive, besideMachines(loss, p.machines), reached)
}

// changesBehind counts the changes between two revisions.
func changesBehind(revisions int64) string {
	if revisions >= restore.DefaultBump { // a restore has raised the revisions
		return "all changes since"
	}
	return etcd.Count(revisions, "change")
}

// viewPlan shows where the cluster goes back to, what that does to namespaces and machines, and last what is lost.
func (o *recoverOptions) viewPlan(s *render.Screen, p shownPlan) {
	s.Title(o.headline(s, p))
	viewTroubledNodes(s, p.nodes)
	if s.Wide && len(p.sources) > 0 {
		viewSources(s, p.sources)
	}
	s.Gap()
	p.undone.viewObjects(s)
	canUndelete := recover.Quorum(p.nodes) && p.backup != nil
	if canUndelete && (s.Wide || p.undone.mayBringBack()) {
		s.Gap()
		s.Note(undeleteInstead.With(o.HintFlags).String(), render.Dim)
		s.Gap()
	}
	o.viewFacts(s, p)
	p.undone.viewOutside(s)
	if p.backup != nil {
		viewReview(s, p.backup, o.HintFlags)
		viewAgents(s, p.agents, o.KubeFlags())
	}
	s.Gap()
	o.viewCost(s, p)
}

// mayBringBack reports whether a deleted object may be the reason for the recovery.
func (u undone) mayBringBack() bool {
	return u.report == nil || slices.ContainsFunc(lostGroups(u.report), func(g restore.LossGroup) bool { return g.Change == restore.LossDeleted })
}

func (o *recoverOptions) headline(s *render.Screen, p shownPlan) string {
	cluster := s.Named()
	switch byMachines := o.onNode || len(o.ssh) > 0; {
	case cluster == "":
		cluster = "The cluster"
	case byMachines && o.Context() == "":
		cluster = "The cluster of " + cluster
	}
	switch {
	case o.Back:
		return cluster + " goes back to " + p.from
	case p.backup == nil:
		return cluster + " starts again with " + p.from
	}
	state := fmt.Sprint("revision ", p.backup.Revision)
	if at := cmp.Or(p.at, p.backup.Time); !at.IsZero() {
		state = whenAgo(s, at)
	}
	return cluster + " goes back to " + state + ", from " + p.from
}

func (o *recoverOptions) viewFacts(s *render.Screen, p shownPlan) {
	if p.archive != nil {
		viewChain(s, p.archive)
	}
	if s.Wide && p.backup != nil && !p.backup.Time.IsZero() {
		s.Fact("state of", render.Time(p.backup.Time)+", by the cluster's clock")
	}
	if left := p.since; s.Wide && o.Back && left.New > 0 {
		s.Fact("undone", "the "+etcd.Count(max(left.Revision-left.New, 0), "change")+" since the recovery")
	}
	if o.dryRun && p.backup != nil {
		s.Fact("checked", "the backup is intact")
	}
	viewMembers(s, p.members, p.backupMembers, p.leftOut)
	viewMachines(s, p.machines)
	if p.backup != nil || len(p.nodes) > 0 {
		viewSize(s, p.size, p.quota)
	}
}

// viewCost shows what the user agrees to. With --yes or --dry-run no question says it.
func (o *recoverOptions) viewCost(s *render.Screen, p shownPlan) {
	if len(o.Lost) > 0 {
		s.Finding(render.Warn, "", "The nodes of "+strings.Join(o.Lost, ", ")+" must be switched off, and stay so.")
	}
	if p.unseen {
		cli.ViewWarning(s, warning.Advisory(warning.Cost, "the other members may have confirmed writes that this data lacks; those are lost"))
	}
	switch {
	case o.Back:
		s.Finding(render.Warn, "", p.undone.sentence(s, "changes since the recovery"))
	case p.backup != nil || p.undone.known():
		s.Finding(render.Warn, "", p.undone.sentence(s, laterChanges))
	}
	s.Finding(render.Warn, "", "Kubernetes stops meanwhile; workloads keep running.")
	if p.canUndo && !o.Back {
		s.Note(o.wayBack(), render.Plain)
	}
}
