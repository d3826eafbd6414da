package restore

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
)

// sourceFlags choose what restore and recover read. The steps that these print get the kubeconfig and its context.
const sourceFlags = "archive at context from-data-dir from-file from-wal-dir kubeconfig latest to-revision"

// placeOf returns the file and the archive that a line of restore or recover names. completeSource reports an argument that
// is wrong.
func placeOf(l cli.Line) (file, location string) {
	o := restoreOptions{fromFile: l.Value("from-file"), ArchiveFlags: cli.ArchiveFlags{Location: l.Value("archive")}}
	_ = o.takePlace(slices.Clone(l.Args))
	return o.fromFile, o.Location
}

func fileOf(l cli.Line) string {
	file, _ := placeOf(l)
	return file
}

func readsArchive(l cli.Line) bool {
	file, location := placeOf(l)
	return location != "" || file == "" && !l.Has("from-data-dir") && l.Has("at latest to-revision")
}

// takesNewest reports whether a line of recover compares the nodes' data with the archives that are known.
func takesNewest(l cli.Line) bool {
	if fileOf(l) != "" || l.Has("from-data-dir rebuild") {
		return false
	}
	return !l.Has("on-node") || l.Has("from-this-node")
}

func namesBackup(l cli.Line) bool {
	return fileOf(l) != "" || l.Has("from-data-dir") || readsArchive(l)
}

func findsArchive(l cli.Line) bool {
	_, location := placeOf(l)
	return location == "" && readsArchive(l)
}

// sourceModes are those of addSource. archiveFlags are more flags for an archive, and nodeFlags are for [cli.Fetching].
func sourceModes(archiveFlags, nodeFlags string) []cli.Mode {
	return append([]cli.Mode{
		{Name: "with an archive", On: readsArchive, Uses: "archive-name store-ca timeline trusted-writer " + archiveFlags},
		{Name: "with a snapshot", On: func(l cli.Line) bool { return fileOf(l) != "" }, Uses: "overrule=no-checksum overrule=wrong-checksum"},
		{On: namesBackup, Uses: "overrule=damaged-data"},
		{Name: "with an archive or a snapshot", On: cli.Without("from-data-dir from-this-node"), Uses: "identity"}, // alone, it gets a hint
	}, cli.Fetching(fileOf, nodeFlags)...)
}

func declareRestore(s *cli.Session, c *cobra.Command) {
	fetches := func(l cli.Line) bool { return source.IsAddress(fileOf(l)) || cli.IsSnapshotName(fileOf(l)) }
	s.Declare(c, sourceFlags, slices.Concat(
		[]cli.Mode{
			{Refuses: "n"},
			{
				Name: "with a backup", On: namesBackup,
				Uses: "bump-revision clear-alarms data-dir dry-run initial-cluster initial-cluster-token live member out-dir target-version",
			},
			{On: func(l cli.Line) bool { return !namesBackup(l) }, Refuses: "data-dir dry-run member out-dir"},
			{On: func(l cli.Line) bool { return namesBackup(l) && !l.Has("live") && !fetches(l) }, Refuses: cli.TargetFlags},
			cli.Finding(findsArchive),
		},
		cli.Connecting("with --live", func(l cli.Line) bool { return namesBackup(l) && l.Has("live") }),
		sourceModes("etcd", "helper-image node-root on-node relay timeout"),
	)...)
}

// nodeModes are those of addFlags.
func nodeModes() []cli.Mode {
	return []cli.Mode{
		{Name: "through pods", On: cli.Without("on-node ssh"), Uses: "helper-image " + cli.KubectlFlags},
		{Name: "with {node} in --ssh", On: cli.NamesNodes, Uses: cli.KubectlFlags},
		{Name: "without --on-node", On: cli.Without("on-node"), Uses: "program ssh"},
	}
}

// runFlags are those of addRunFlags, and those of addFlags that are always used.
const runFlags = "dry-run give-up-after lost on-node overrule port timeout"

// runModes are those of a command that calls [recoverOptions.run].
func runModes() []cli.Mode {
	return append(nodeModes(), cli.Mode{Refuses: "n"}, cli.Mode{On: cli.With("on-node"), Refuses: "ssh"})
}

func declareRecover(s *cli.Session, c *cobra.Command) {
	s.Declare(c, "from-this-node overrule=owner rebuild "+runFlags+" "+sourceFlags, slices.Concat(runModes(), sourceModes("", ""), []cli.Mode{
		{
			Name: "with --rebuild", On: cli.With("rebuild"), Uses: "program", Owns: "cri-socket node-address node-files node-name",
			Enter: func(cli.Line) rerun.Line { return rerun.Add("--rebuild") },
		},
		{Name: "to find the newest data", On: takesNewest, Uses: "archive-name identity overrule=damaged-data store-ca timeline trusted-writer"},
		cli.Finding(func(l cli.Line) bool { return findsArchive(l) && !l.Has("rebuild") }),
	})...)
}

func declareExport(s *cli.Session, c *cobra.Command) {
	s.Declare(c, "archive at bump-revision file from-file identity latest no-encryption node-files-out recipient to-revision", append([]cli.Mode{
		{Refuses: "n"},
		{Name: "with -f", On: cli.Without("node-files-out"), Uses: "overrule=damaged-data scratch-dir"},
		{Name: "with an archive", On: cli.Without("from-file"), Uses: "archive-name store-ca etcd trusted-writer"},
		{Name: "with a snapshot", On: cli.With("from-file"), Uses: "overrule=wrong-checksum"},
		{Name: "without --from-file and --node-files-out", On: cli.Without("from-file node-files-out"), Uses: "timeline"},
		{
			Name: "with --node-files-out", On: cli.With("node-files-out"), Owns: "node",
			Enter: func(cli.Line) rerun.Line { return rerun.Set("--node-files-out", rerun.File).Without("--file") },
		},
		cli.Finding(cli.Without("from-file")),
	}, cli.Fetching(cli.FromFile, "")...)...)
}
