package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// listedSnapshots is how many snapshots are listed without -o wide.
const listedSnapshots = 10

var snapshotColumns = []render.Column{
	{Title: "NAME"}, {Title: "TAKEN"}, {Title: "SIZE", Right: true, Hide: 1}, {Title: "WHERE"}, {Title: "LOCATION", Wide: true},
}

// snapshotsInstead lists the snapshots of k3s or RKE2 if the cluster has no agent, and there are some. Otherwise it
// returns failure, the error of the search for an archive.
func (o *backupsOptions) snapshotsInstead(ctx context.Context, to *source.Agent, failure error) error {
	if missing, ok := errors.AsType[*source.NotFoundError](failure); !ok || !missing.NoAgent || o.etcd != "" && o.etcd != "main" {
		return failure
	}
	ctx, cancel := context.WithTimeout(ctx, to.Timeout)
	defer cancel()
	set, err := source.ListNative(ctx, to.Client)
	switch {
	case set.Distro == "":
		return failure
	case err != nil:
		o.Warn(warning.Note(warning.Verdict, "%s", collect.WhyNot("the snapshots of "+set.Maker(), err)))
		return failure
	case len(set.Snapshots) == 0:
		return noSnapshots(set, "there is no agent, and ")
	}
	return o.printSnapshots(set, o.KubeFlags())
}

// runOnNode lists the snapshots in this server's folder.
func (o *backupsOptions) runOnNode() error {
	if o.Location != "" {
		return cli.AgainWithout(cli.Usagef("--on-node and --archive can't be combined: leave out --on-node"), "--on-node", "--node-root")
	}
	set, err := collect.NodeSnapshots(o.nodeRoot)
	switch {
	case errors.Is(err, source.ErrOtherDistro):
		return cli.AgainWithout(cli.Usagef("--on-node lists the snapshots of k3s or RKE2, and this is no server of theirs"), "--on-node", "--node-root")
	case err != nil:
		return err
	case len(set.Snapshots) == 0:
		return noSnapshots(set, "on this node, ")
	}
	way := []string{"--on-node"}
	if o.nodeRoot != "/" {
		way = append(way, "--node-root", o.nodeRoot)
	}
	return o.printSnapshots(set, way)
}

func noSnapshots(set source.NativeSet, before string) error {
	return command.WithHints(fmt.Errorf("%s%s has no snapshot yet", before, set.Maker()),
		command.Textf("take one, on a server: %s etcd-snapshot save", string(set.Distro)),
		command.Textf("or back up every change: %s", cli.InstallAgent))
}

// printSnapshots shows a set that is not empty. way has the flags with which another command finds the same snapshots.
func (o *backupsOptions) printSnapshots(set source.NativeSet, way []string) error {
	set = collect.WithInterval(set)
	whole := o.outcomeOf(store.Backup{Newest: set.Snapshots[0].Time, Every: set.Every}, o.now())
	var items []ownSnapshot
	for _, one := range set.Snapshots {
		items = append(items, ownSnapshot{one, whole})
	}
	err := o.Print(cli.ListOf("DistributionSnapshot", items, func(s ownSnapshot) string { return s.Name }), func(s *render.Screen) {
		table, names := render.Table{Columns: snapshotColumns, Limit: listedSnapshots}, map[string]bool{}
		for _, one := range set.Snapshots {
			where := one.Node
			if names[one.Name] = true; one.InS3() {
				where = "S3"
			}
			table.Rows = append(table.Rows, []render.Cell{
				{Text: one.Name}, {Text: cli.Ago(o.now().Sub(one.Time))}, {Text: render.Bytes(one.Bytes)}, {Text: where}, {Text: one.Location},
			})
		}
		s.Table(table)
		s.Gap()
		schedule := "it is set to take no more"
		if set.Every > 0 {
			schedule = "it takes one every " + duration.HumanDuration(set.Every)
		}
		s.Result(render.Plain, "", fmt.Sprintf("%s has %s of its own; %s", set.Maker(), etcd.Count(len(names), "snapshot"), schedule))
		s.Note("They are not encrypted, and the moments between them can't be restored.", render.Plain)
		if readOwn := slices.Concat([]string{"top", set.Snapshots[0].Name}, way); !whole.Freshness.isFinding() {
			s.Next("Next", "a name works wherever a snapshot file does: "+command.New(command.Nothing, readOwn...).String())
		}
		whole.view(s, o.HintFlags, false)
	})
	return cmp.Or(err, exitFor(whole.Verdict))
}

// ownSnapshot is a snapshot of k3s or RKE2, with the outcome for all of them.
type ownSnapshot struct {
	source.NativeSnapshot
	outcome
}

// listedFile is a file in a folder of snapshots, with the outcome for all of them.
type listedFile struct {
	source.SnapshotFile
	outcome
}

// printFiles shows the snapshots in a folder. It verifies none of them.
func (o *backupsOptions) printFiles(folder *source.SnapshotsError) error {
	files, pace := collect.FilesOf(folder.Files, o.etcd)
	if len(files) == 0 {
		return folder
	}
	whole := o.outcomeOf(pace, o.now())
	var items []listedFile
	table := render.Table{Columns: snapshotColumns[:3], Limit: listedSnapshots}
	for _, f := range files {
		items = append(items, listedFile{f, whole})
		table.Rows = append(table.Rows, []render.Cell{{Text: f.Name}, {Text: cli.Ago(o.now().Sub(f.Time))}, {Text: render.Bytes(f.Bytes)}})
	}
	err := o.Print(cli.ListOf("SnapshotFile", items, func(f listedFile) string { return f.Name }), func(s *render.Screen) {
		s.Header(folder.Folder)
		s.Table(table)
		cli.ViewBeside(s, folder.Beside)
		s.Gap()
		s.Next("Next", "they were not verified; check the newest: "+folder.Verify().String())
		whole.view(s, o.HintFlags, false)
	})
	return cmp.Or(err, exitFor(whole.Verdict))
}
