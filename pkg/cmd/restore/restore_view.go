package restore

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// viewFound lists the snapshots in a folder, the oldest first, and the command that restores the newest complete one.
// beside is what else the folder has.
func viewFound(s *render.Screen, files []found, beside []string, flags command.Flags) {
	if len(files) == 0 {
		s.Result(render.Bad, "not found", "no snapshot in this folder")
		cli.ViewBeside(s, beside)
		s.Next("Next", "take one: "+command.New(command.Cluster, "backup").With(flags))
		s.Next("Or", "name it: "+hint.Restore("FILE").String())
		return
	}
	table := render.Table{Columns: []render.Column{
		{Title: "FILE", Min: 16}, {Title: "STATE"}, {Title: "SIZE", Right: true}, {Title: "REVISION", Right: true, Wide: true},
		{Title: "KEYS", Right: true, Hide: 1}, {Title: "VERSION", Hide: 2}, {Title: "WRITTEN", Hide: 3}, {Title: "ERRORS", Below: true},
	}}
	use, key := "FILE", []string(nil)
	for _, f := range files {
		row := []render.Cell{
			{Text: f.Path}, s.State("unusable", render.Bad), {Text: render.Bytes(f.listed.Bytes)}, {Text: "-"},
			{Text: "-"}, {Text: "-"}, {Text: s.When(f.listed.Time)}, {Text: cli.Dash(f.Error), Tone: render.Bad},
		}
		if snap := f.Snapshot; snap != nil {
			row[1] = s.State("whole", render.Good)
			row[3].Text = strconv.FormatInt(snap.Contents.Revision, 10)
			row[4].Text = s.Number(snap.Contents.Keys)
			row[5].Text = cli.Dash(snap.Version)
		}
		if f.Encrypted {
			row[1], row[7] = s.State("encrypted", render.Warn), render.Cell{Text: "-"}
		}
		switch {
		case f.listed.Doubtful():
		case f.Encrypted:
			use, key = f.Path, []string{"--identity", "FILE"}
		case f.Snapshot != nil:
			use, key = f.Path, nil
		}
		table.Rows = append(table.Rows, row)
	}
	s.Header("snapshots in this folder")
	cli.SayHidden(s, s.Table(table))
	cli.ViewBeside(s, beside)
	s.Gap()
	all, one := hint.Restore(use), command.New(command.Nothing, "restore", "--from-file", use, "--data-dir", "DIR", "--member", "NAME")
	all.Args, one.Args = append(all.Args, key...), append(one.Args, key...)
	s.Next("Next", "make one folder per member: "+all.String())
	if s.Wide {
		s.Next("Or", "restore exactly one member: "+one.String())
	}
}

// viewPlan shows what would be restored from a snapshot, and where.
func viewPlan(s *render.Screen, name string, p *restore.Plan, gaps []recover.AgentGap, way []string) {
	s.Title("plan: restore " + name)
	viewTargets(s, p, gaps, way)
	s.Gap()
	cli.NothingChanged(s)
}

// nameAt names the state that was built from a file or a data directory: by its time if the user has done so.
func nameAt(s *render.Screen, from *source.Restorable, at time.Time) string {
	if at.IsZero() || s.Wide || from.Name == "" {
		return cmp.Or(from.Label, from.File.Path)
	}
	return from.Name + " as it was at " + s.When(at)
}

// viewArchivePlan is viewPlan for an archive.
func viewArchivePlan(s *render.Screen, from *source.Restorable, p *restore.Plan, gaps []recover.AgentGap, way []string) {
	s.Header(from.Plan.Archive.Location())
	s.Title("plan: restore " + stateName(s, from.Plan))
	viewMoment(s, from.Plan)
	viewTargets(s, p, gaps, way)
	undoneInArchive(from.Plan, from.Loss, 0).view(s)
	s.Gap()
	cli.NothingChanged(s)
}

func viewTargets(s *render.Screen, p *restore.Plan, gaps []recover.AgentGap, way []string) {
	viewSource(s, p)
	for _, t := range p.Build {
		s.Fact("make", fmt.Sprintf("%s for %s (%s)", t.Dir, t.Name, strings.Join(t.PeerURLs, ",")))
	}
	s.Fact("disk", "needs up to "+render.Bytes(p.DiskBytes))
	cli.ViewWarnings(s, p.Warnings)
	viewAgents(s, gaps, way)
}

// viewSource shows the lines that plan and result have in common.
func viewSource(s *render.Screen, p *restore.Plan) {
	c, about := p.Snapshot.Contents, []string{render.Bytes(p.Snapshot.Size)}
	if s.Wide {
		about = append(about, fmt.Sprint("revision ", c.Revision))
	}
	about = append(about, s.Count(c.Keys, "key"))
	if p.Snapshot.Version != "" {
		about = append(about, "etcd "+p.Snapshot.Version)
	}
	s.Fact("snapshot", strings.Join(about, ", "))
	var names []string
	for _, m := range p.Members {
		names = append(names, m.Name)
	}
	s.Fact("members", strings.Join(names, ", "))
	if s.Wide || p.Room.Quota.Tight(p.Room.Size) {
		s.Fact("size", p.Room.Quota.Describe(p.Room.Size))
	}
	if s.Wide {
		viewSettings(s, p)
	}
}

// viewSettings shows what a restore writes beside the keys.
func viewSettings(s *render.Screen, p *restore.Plan) {
	revision := p.Snapshot.Contents.Revision
	if p.Bump > 0 {
		from := ""
		if newest := p.NewRevision - p.Bump; newest != revision {
			from = fmt.Sprintf(" above %d, the newest that is known", newest)
		}
		s.Fact("revision", fmt.Sprintf("%d, raised by %d%s; all before is marked compacted", p.NewRevision, p.Bump, from))
	} else {
		s.Fact("revision", fmt.Sprintf("%d, as in the snapshot", revision))
	}
	if p.TargetVersion != "" {
		s.Fact("for etcd", p.TargetVersion)
	}
	if n := len(p.Snapshot.Alarms); n > 0 {
		what := "kept"
		if p.ClearAlarms {
			what = "left out"
		}
		s.Fact("alarms", fmt.Sprintf("%d, %s", n, what))
	}
	s.Fact("token", p.Token)
}

// viewRestore shows what was restored, and how to put it in place.
func viewRestore(s *render.Screen, r restored) {
	name := r.Plan.Snapshot.Path
	if !r.at.IsZero() && !s.Wide {
		name = cmp.Or(r.backup, name)
	}
	s.Header(name)
	if !r.at.IsZero() {
		s.Fact("state of", whenAgo(s, r.at))
	}
	viewSource(s, &r.Plan)
	if r.Made != nil {
		viewMade(s, r.Made)
	}
	if r.Salvaged != nil {
		viewSalvaged(s, r.Salvaged)
	}
	var dirs []string
	for _, b := range r.Built {
		dirs = append(dirs, b.Dir)
	}
	s.Fact("written", strings.Join(dirs, ", "))
	viewChecked(s, r)
	if r.Newest > 0 { // restored from an archive
		undoneAfter(r.Undone, segment.Revision(r.Made.Moment.Revision), segment.Revision(r.Newest)).view(s)
	}
	cli.ViewWarnings(s, r.Plan.Warnings)
	viewAgents(s, r.Agents, r.way)
	s.Gap()
	oneCommand := len(r.InPlace.Args) > 0 && !r.system.Known() && r.OwnersWay == ""
	if oneCommand && !s.Wide {
		s.Note("for the steps by hand, with a new folder DIR: "+r.ByHand, render.Dim)
	}
	built := s.Count(int64(len(r.Built)), "data directory")
	s.Result(render.Good, "ok", fmt.Sprintf("%s out of %s in %s", built, name, render.Duration(r.Duration)))
	if r.system.Known() {
		viewOwnersWay(s, r)
		return
	}
	if r.UnknownDistro && r.Plan.Complete() {
		viewUnknownWay(s, r)
		return
	}
	if len(r.InPlace.Args) > 0 {
		s.Next("To restore this state on all nodes of a kubeadm cluster", r.InPlace.String())
	}
	if !oneCommand || s.Wide {
		viewByHand(s, r)
	}
}

func viewChecked(s *render.Screen, r restored) {
	switch free := r.Plan.Snapshot.Size - r.Plan.Room.Size; {
	case !r.Proven:
		s.Finding(render.Warn, "not proven", "the result's hash was not compared with the snapshot's")
	case !s.Wide:
	case free > 0:
		s.Fact("checked", "all keys are as in the snapshot; "+render.Bytes(free)+" of free pages and unreadable history are left out")
	default:
		s.Fact("checked", fmt.Sprintf("the restored keys hash to %d, as in the snapshot", r.HashKV))
	}
}

// viewByHand shows the command that starts each member, and the steps that put the data in place.
func viewByHand(s *render.Screen, r restored) {
	viewStarts(s, r.Built)
	viewOthers(s, r)
	if r.OwnersWay != "" {
		s.Gap()
		cli.ViewWarning(s, warning.Note(warning.Next, "another tool manages this etcd. %s", r.OwnersWay))
	}
	byHand := "next, on a kubeadm cluster, in this order:"
	if len(r.InPlace.Args) > 0 {
		byHand = "or put the data in place by hand, in this order:"
	}
	cli.ViewSteps(s, byHand, r.Next)
	if r.Plan.Snapshot.Contents.Partial && len(r.Next) == 0 && r.Plan.Complete() {
		s.Gap()
		cli.ViewWarning(s, warning.Note(warning.Next, "this snapshot is from an additional etcd, such as the one for Events. Don't replace the main etcd with it: "+
			"--live --etcd NAME finds that etcd in the running cluster, and prints the steps"))
	}
}

func viewStarts(s *render.Screen, built []restore.Built) {
	for _, b := range built {
		s.Title("to start " + b.Name + ":")
		s.Command(command.Join(b.Command))
	}
}

// viewOthers shows the commands that build the other members.
func viewOthers(s *render.Screen, r restored) {
	if len(r.Others) > 0 {
		s.Title("create the other members with these commands; only the folder may be changed:")
		for _, other := range r.Others {
			s.Command(command.Join(other.Command))
		}
	}
	if !r.Plan.Complete() && r.Plan.Snapshot.Contents.Kubernetes {
		s.Gap()
		s.Notice("to get the steps that put all members in place, create all of them at once: --out-dir DIR, without --member")
	}
}

// viewSalvaged shows how far the write-ahead log extended beyond the database, and which part is uncertain.
func viewSalvaged(s *render.Screen, r *restore.Salvaged) {
	if s.Wide {
		s.Fact("salvaged", fmt.Sprintf("the database went to revision %d, its log to %d: %s applied", r.Database, r.Revision, etcd.Count(r.Entries, "entry")))
	}
	if r.Beyond > 0 {
		s.Fact("uncertain", etcd.Count(r.Beyond, "entry")+" of the log, not marked as committed yet on this member; a few may never have been acknowledged")
	}
	if r.Left > 0 {
		s.Fact("left out", fmt.Sprintf("%s of the log, after revision %d", etcd.Count(r.Left, "entry"), r.Revision))
	}
}
