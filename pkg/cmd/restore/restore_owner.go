package restore

import (
	"cmp"
	"context"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// raisedFile is the snapshot that a distribution's own steps restore.
const raisedFile = "raised.db"

// exportRaised returns the command that writes a state with a raised revision, and its file. sourceArgs name that state.
func exportRaised(sourceArgs []string, bump int64, now time.Time) (line, file string) {
	file = raisedFile
	if _, err := os.Lstat(file); err == nil { // export overwrites nothing
		file = "raised-" + strconv.FormatInt(now.Unix(), 10) + ".db"
	}
	export := slices.Concat([]string{"export"}, sourceArgs, []string{"--bump-revision", strconv.FormatInt(bump, 10), "-f", file, "--no-encryption"})
	return command.New(command.Nothing, export...).String(), file
}

// ownersSteps returns how a distribution restores a state with its own tools. sourceArgs name that state for export.
func ownersSteps(system distro.System, machines []distro.Machine, sourceArgs []string, bump int64, now time.Time) []command.Step {
	export, file := exportRaised(sourceArgs, bump, now)
	return system.RestoreSteps(distro.Restore{Machines: machines, File: file, Export: export, At: now})
}

// raisedExport is exportRaised for the state of a plan. highest is the running cluster's revision, or 0.
func (o *restoreOptions) raisedExport(from *source.Restorable, plan *restore.Plan, highest int64) (line, file string) {
	goal := max(plan.NewRevision, max(plan.Snapshot.Contents.Revision, from.Highest(), highest)+restore.DefaultBump)
	args, start := o.exportArgs(from, plan)
	return exportRaised(args, max(goal-start, 1), o.now()) // with 0, export would ask for a raise
}

// recognise takes the distribution from the backup, unless the running cluster has shown it.
func (r *running) recognise(ctx context.Context, file *snapshot.File, stored []restore.Seat) {
	if r.origin.ID != distro.Unknown || len(stored) > 0 {
		return
	}
	if !file.Contents.Kubernetes || file.Contents.Partial {
		return
	}
	if r.cluster.Distro != "" {
		r.unrecognised = !r.cluster.Owner.Managed && collect.Layout(r.cluster) == nil
		return
	}
	r.origin = restore.OriginOfFile(ctx, file)
	r.unrecognised = r.origin.ID == distro.Unknown
}

// machinesOf returns where the members of a restored cluster run. seen are those of the running one.
func machinesOf(system distro.System, members []restore.Target, seen []distro.Machine) (machines []distro.Machine) {
	for _, member := range members {
		m := distro.Machine{Member: member.Name, URL: cmp.Or(member.PeerURLs...)}
		if system.Rancher() {
			m.Node = distro.NodeOfMember(member.Name)
		}
		if at := slices.IndexFunc(seen, func(s distro.Machine) bool { return s.URL == m.URL }); at >= 0 {
			m.Node, m.DataDir = cmp.Or(seen[at].Node, m.Node), seen[at].DataDir
		}
		machines = append(machines, m)
	}
	slices.SortStableFunc(machines, func(a, b distro.Machine) int { return strings.Compare(a.Name(), b.Name()) })
	return machines
}

// takeOwnersWay gives the result of a restore the steps of its distribution, in place of kubeadm's.
func (o *restoreOptions) takeOwnersWay(done *restored, found running, from *source.Restorable) {
	system, plan := found.origin.System, &done.Plan
	machines := machinesOf(system, plan.Members, found.machines)
	done.system, done.OwnersWay, done.Next, done.InPlace = system, system.Owner().Restore, nil, command.Command{}
	for i := range done.Built {
		done.Built[i].Command = nil // the distribution starts etcd
	}
	whole := plan.Snapshot.Contents.Kubernetes && !plan.Snapshot.Contents.Partial
	switch {
	case !system.Plain() && !whole: // its only etcd is that of Kubernetes
	case !system.Plain():
		export, file := o.raisedExport(from, plan, found.Highest)
		done.Next = system.RestoreSteps(distro.Restore{Machines: machines, File: file, Export: export, At: o.now()})
	case plan.Snapshot.Contents.Partial && system.DataDir == "": // the usual paths are those of the main etcd
	default:
		layout := restore.StepOptions{DataDir: system.Data()}
		for _, pod := range found.cluster.Pods {
			layout.LogDir = cmp.Or(layout.LogDir, pod.LogDir)
		}
		o.completeLayout(&layout, plan, "--yes")
		done.Next = system.SwapSteps(restore.NextSteps(plan, layout), distro.Swap{Machines: machines, APINodes: found.origin.APINodes, Quota: layout.Quota})
	}
	onNodes := system.ID == distro.K3s || len(found.origin.APINodes) == len(machines) && !slices.ContainsFunc(machines, func(m distro.Machine) bool { return m.Node == "" })
	if system.Recovers() && onNodes && len(o.members) == 0 && whole {
		done.InPlace = o.inPlace(from)
		if system.ID == distro.K3s && !o.spec.NamesDataDir() { // its pods can't stop the service that runs them
			done.InPlace.Args = append(done.InPlace.Args, "--ssh", "root@{node}")
		}
	}
}

// exportArgs returns the flags with which export reads the restored state, and the revision that it raises from. Where it lacks
// some, it reads what was just built.
func (o *restoreOptions) exportArgs(from *source.Restorable, plan *restore.Plan) (args []string, start int64) {
	info, err := os.Stat(o.fromFile)
	if from.Plan != nil || err == nil && info.Mode().IsRegular() && !o.skipHashCheck {
		args = o.sourceArgs(from, from.Plan.Pinned(o.spec.Archive.AsGiven()), func(path string) string { return path })
		return args, max(plan.Snapshot.Contents.Revision, from.Highest())
	}
	return []string{"--from-file", plan.Build[0].Dir}, plan.NewRevision
}

// viewOwnersWay shows the next steps on a distribution with a row.
func viewOwnersWay(s *render.Screen, r restored) {
	title := "next, to put the data in place, in this order:"
	if !r.system.Plain() {
		title = "next, " + r.system.Name() + " restores it in its own way, without these folders:"
	}
	if len(r.InPlace.Args) > 0 {
		s.Next("To restore this state on all servers with one command", r.InPlace.String())
		title = "or" + strings.TrimPrefix(title, "next")
	}
	if r.system.Plain() {
		viewOthers(s, r)
	}
	cli.ViewSteps(s, title, r.Next)
	if len(r.Next) == 0 && r.Plan.Complete() && r.system.Plain() {
		cli.ViewWarning(s, warning.Note(warning.Next,
			"the paths of this etcd are not known; to get the steps, run this on one of its machines with --live --on-node"))
	}
}

// viewUnknownWay shows what is left to do on a distribution that is not known.
func viewUnknownWay(s *render.Screen, r restored) {
	s.Note("The distribution is not known, so there are no exact steps.", render.Plain)
	s.Next("Next", "stop all API servers and members, give each member its new folder, and start them again")
	s.Next("Or", "if the cluster's own tool restores snapshots, give it one with a raised revision: "+r.export)
	if s.Wide {
		viewStarts(s, r.Built)
	}
}

// exportedSteps returns the steps of the distribution that an exported file is from, if that restores such a file. raised says
// whether its revision is raised. If it is not, the steps begin with an export of the state that sourceArgs name.
func exportedSteps(ctx context.Context, path string, raised bool, sourceArgs []string, now time.Time) (distro.System, []command.Step) {
	file, err := os.Open(path)
	if err != nil {
		return distro.System{}, nil
	}
	defer file.Close()                  //nolint:errcheck // only read
	size, _ := file.Seek(0, io.SeekEnd) // then nothing is recognised
	origin := restore.RosterOriginOf(ctx, file, size)
	if !origin.RestoresFile() {
		return distro.System{}, nil
	}
	var members []restore.Target
	if whole, err := snapshot.Open(ctx, path); err == nil { // or else the steps have placeholders
		for _, m := range whole.Members {
			if !m.Learner {
				members = append(members, restore.Target{Name: m.Name, PeerURLs: m.PeerURLs})
			}
		}
	}
	machines := machinesOf(origin.System, members, nil)
	if !raised {
		return origin.System, ownersSteps(origin.System, machines, sourceArgs, restore.SafeBump(now), now)
	}
	return origin.System, origin.RestoreSteps(distro.Restore{Machines: machines, File: path, At: now})
}

// viewExportedSteps shows them, and reports whether there are any.
func viewExportedSteps(s *render.Screen, system distro.System, steps []command.Step) bool {
	cli.ViewSteps(s, "next, to let "+system.Name()+" restore it, in this order:", steps)
	return len(steps) > 0
}
