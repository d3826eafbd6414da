package restore

import (
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// viewFound lists the snapshots in a folder, and the command that restores the newest complete one: the names that
// backup chooses contain the time.
func viewFound(s *render.Screen, files []found, flags command.Flags) error {
	if len(files) == 0 {
		s.Line(render.Cell{Text: "no snapshot (*.db) in this folder"})
		s.Line(render.Cell{Text: "take one:   " + command.New(command.Cluster, "backup").With(flags)})
		s.Line(render.Cell{Text: "or name it: " + hint.Restore("FILE").String()})
		return nil
	}
	table := render.Table{Columns: []render.Column{
		{Title: "FILE", Min: 16}, {Title: "STATE"}, {Title: "SIZE", Right: true}, {Title: "REVISION", Right: true},
		{Title: "KEYS", Right: true, Hide: 1}, {Title: "VERSION", Hide: 2}, {Title: "WRITTEN", Hide: 3}, {Title: "ERRORS", Below: true},
	}}
	use, key := "FILE", []string(nil)
	for _, f := range files {
		info, err := os.Stat(f.Path)
		if err != nil {
			return fmt.Errorf("look at %s: %w", f.Path, err)
		}
		row := []render.Cell{
			{Text: f.Path}, s.State("unusable", render.Bad), {Text: render.Bytes(info.Size())}, {Text: "-"},
			{Text: "-"}, {Text: "-"}, {Text: render.Time(info.ModTime())}, {Text: cli.Dash(f.Error), Tone: render.Bad},
		}
		if snap := f.Snapshot; snap != nil {
			row[1] = s.State("whole", render.Good)
			row[3].Text = strconv.FormatInt(snap.Contents.Revision, 10)
			row[4].Text = strconv.FormatInt(snap.Contents.Keys, 10)
			row[5].Text = cli.Dash(snap.Version)
		}
		if f.Encrypted {
			row[1], row[7] = s.State("encrypted", render.Warn), render.Cell{Text: "-"}
		}
		switch {
		case strings.Contains(f.Path, "-doubtful.db"): // its member was behind or corrupt
		case f.Encrypted:
			use, key = f.Path, []string{"--identity", "FILE"}
		case f.Snapshot != nil:
			use, key = f.Path, nil
		}
		table.Rows = append(table.Rows, row)
	}
	cli.SayHidden(s, s.Table(table))
	s.Line()
	all, one := hint.Restore(use), command.New(command.Nothing, "restore", "--from-file", use, "--data-dir", "DIR", "--member", "NAME")
	all.Args, one.Args = append(all.Args, key...), append(one.Args, key...)
	s.Line(render.Cell{Text: "one folder per member:"})
	s.Line(render.Cell{Text: "  " + all.String(), Tone: render.Strong})
	s.Line(render.Cell{Text: "exactly one member:"})
	s.Line(render.Cell{Text: "  " + one.String(), Tone: render.Strong})
	return nil
}

// viewPlan shows what would be restored, and where.
func viewPlan(s *render.Screen, p *restore.Plan, gaps []recover.AgentGap, way []string) {
	s.Line(render.Cell{Text: "plan: restore " + p.Snapshot.Path, Tone: render.Strong})
	viewTargets(s, p, gaps, way)
	s.Line(render.Cell{Text: "nothing was written; run the command again without --dry-run to do it", Tone: render.Dim})
}

func viewTargets(s *render.Screen, p *restore.Plan, gaps []recover.AgentGap, way []string) {
	viewSource(s, p)
	cli.ViewFact(s, "size", "%s", p.Room.Quota.Describe(p.Room.Size))
	for _, t := range p.Build {
		cli.ViewFact(s, "make", "%s for %s (%s)", t.Dir, t.Name, strings.Join(t.PeerURLs, ","))
	}
	cli.ViewFact(s, "disk", "needs up to %s", render.Bytes(p.DiskBytes))
	cli.ViewWarnings(s, p.Warnings)
	viewAgents(s, gaps, way)
}

// viewSource shows the lines that plan and result have in common.
func viewSource(s *render.Screen, p *restore.Plan) {
	c := p.Snapshot.Contents
	cli.ViewFact(s, "snapshot", "%s, revision %d, %s, etcd %s", render.Bytes(p.Snapshot.Size), c.Revision, etcd.Count(c.Keys, "key"), cli.Dash(p.Snapshot.Version))
	if p.Bump > 0 {
		from := ""
		if newest := p.NewRevision - p.Bump; newest != int64(c.Revision) {
			from = fmt.Sprintf(" above %d, the newest that is known", newest)
		}
		cli.ViewFact(s, "revision", "%d, raised by %d%s; all before is marked compacted", p.NewRevision, p.Bump, from)
	} else {
		cli.ViewFact(s, "revision", "%d, as in the snapshot", c.Revision)
	}
	if p.TargetVersion != "" {
		cli.ViewFact(s, "for etcd", "%s", p.TargetVersion)
	}
	if n := len(p.Snapshot.Alarms); n > 0 {
		what := "kept"
		if p.ClearAlarms {
			what = "left out"
		}
		cli.ViewFact(s, "alarms", "%d, %s", n, what)
	}
	var names []string
	for _, m := range p.Members {
		names = append(names, m.Name)
	}
	cli.ViewFact(s, "members", "%s", strings.Join(names, ", "))
	cli.ViewFact(s, "token", "%s", p.Token)
}

// viewRestore shows what was restored, how it was verified, and the command line that starts each member.
func viewRestore(s *render.Screen, r restored) {
	what := "data directories"
	if len(r.Built) == 1 {
		what = "data directory"
	}
	s.Say(2, s.State("ok", render.Good), render.Cell{
		Text: fmt.Sprintf(": %d %s out of %s in %s", len(r.Built), what, r.Plan.Snapshot.Path, render.Duration(r.Duration)),
		Tone: render.Strong,
	})
	viewSource(s, &r.Plan)
	cli.ViewFact(s, "size", "%s", r.Plan.Room.Quota.Describe(r.Plan.Room.Size))
	if r.Made != nil {
		viewMade(s, r.Made)
	}
	if r.Salvaged != nil {
		viewSalvaged(s, r.Salvaged)
	}
	if r.Newest > 0 { // restored from an archive
		viewLoss(s, r.Undone, segment.Revision(r.Made.Moment.Revision), segment.Revision(r.Newest))
	}
	switch {
	case r.Proven && r.Plan.Room.Size < r.Plan.Snapshot.Size:
		cli.ViewFact(s, "checked", "all keys are as in the snapshot; %s of free pages and unreadable history are left out",
			render.Bytes(r.Plan.Snapshot.Size-r.Plan.Room.Size))
	case r.Proven:
		cli.ViewFact(s, "checked", "the restored keys hash to %d, as in the snapshot", r.HashKV)
	default:
		s.Say(2, s.State("not proven", render.Warn), render.Cell{Text: ": the result's hash was not compared with the snapshot's"})
	}
	var dirs []string
	for _, b := range r.Built {
		dirs = append(dirs, b.Dir)
	}
	cli.ViewFact(s, "written", "%s", strings.Join(dirs, ", "))
	cli.ViewWarnings(s, r.Plan.Warnings)
	viewAgents(s, r.Agents, r.way)
	if r.system.Known() {
		viewOwnersWay(s, r)
		return
	}
	if len(r.InPlace.Args) > 0 {
		s.Line()
		s.Line(render.Cell{Text: "next, to restore this state on all nodes of a kubeadm cluster:", Tone: render.Strong})
		s.Line(render.Cell{Text: "  " + r.InPlace.String()})
		if !s.Wide && r.OwnersWay == "" {
			s.Line(render.Cell{Text: "or print the steps to do it by hand (DIR is a new folder):"})
			s.Line(render.Cell{Text: "  " + r.ByHand})
			return
		}
	}
	for _, b := range r.Built {
		s.Line()
		s.Line(render.Cell{Text: b.Name, Tone: render.Strong}, render.Cell{Text: "  " + b.Dir})
		s.Line(render.Cell{Text: "  " + command.Join(b.Command)})
	}
	viewOthers(s, r)
	if r.OwnersWay != "" {
		s.Line()
		s.Text(0, "note: another tool manages this etcd. "+r.OwnersWay, render.Plain)
	}
	byHand := "next, on a kubeadm cluster, in this order:"
	if len(r.InPlace.Args) > 0 {
		byHand = "or put the data in place by hand, in this order:"
	}
	cli.ViewSteps(s, byHand, r.Next)
	if r.Plan.Snapshot.Contents.Partial && len(r.Next) == 0 && r.Plan.Complete() {
		s.Line()
		s.Text(0, "note: this snapshot is from an additional etcd, such as the one for Events. Don't replace the main etcd with it: "+
			"--live --etcd NAME finds that etcd in the running cluster, and prints the steps", render.Plain)
	}
}

// viewOthers shows the commands that build the other members.
func viewOthers(s *render.Screen, r restored) {
	if len(r.Others) > 0 {
		s.Line()
		s.Line(render.Cell{Text: "create the other members with these commands; only the folder may be changed:", Tone: render.Strong})
		for _, other := range r.Others {
			s.Line(render.Cell{Text: "  " + command.Join(other.Command)})
		}
	}
	if !r.Plan.Complete() && r.Plan.Snapshot.Contents.Kubernetes {
		s.Line()
		s.Line(render.Cell{Text: "to get the steps that put all members in place, create all of them at once:"})
		s.Line(render.Cell{Text: "  --out-dir DIR, without --member"})
	}
}

// viewSalvaged shows how far the write-ahead log extended beyond the database, and which part is uncertain.
func viewSalvaged(s *render.Screen, r *restore.Salvaged) {
	cli.ViewFact(s, "salvaged", "the database went to revision %d, its log to %d: %s applied", r.Database, r.Revision, etcd.Count(r.Entries, "entry"))
	if r.Beyond > 0 {
		cli.ViewFact(s, "", "%d of them were not marked as committed yet on this member; a few may never have been acknowledged", r.Beyond)
	}
	if r.Left > 0 {
		cli.ViewFact(s, "left out", "%s after that revision", etcd.Count(r.Left, "entry"))
	}
}
