package backup

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
)

// RuleFlags are [KeepNames], for a [cli.Mode].
const RuleFlags = "keep-daily keep-hourly keep-last keep-monthly keep-weekly keep-within max-size"

func declareBackup(s *cli.Session, c *cobra.Command) {
	place := func(l cli.Line) (file, location string) {
		file, location = l.Value("file"), l.Value("archive")
		_, _ = cli.TakePlace(l.Args, &file, &location) // Complete reports an argument that is wrong
		return file, location
	}
	archive := func(l cli.Line) bool {
		file, location := place(l)
		return location != "" || file == "" && cli.NamesArchive(l)
	}
	toArchive := func(l cli.Line) rerun.Line {
		file, _ := place(l)
		return rerun.Set("--archive", rerun.Location).Without("--file", file)
	}
	ofEtcd := cli.Without("through-api")
	s.Declare(c, "archive cluster-uid file heartbeat-url keep-all no-encryption rate recipient through-api "+RuleFlags, append(cli.Connecting("", ofEtcd),
		cli.Mode{Name: "with --through-api", On: cli.With("through-api"), Uses: cli.KubectlFlags + " timeout", Owns: "leave-out"},
		cli.Mode{On: ofEtcd, Owns: "abort-at-quota endpoints from on-node"},
		cli.Mode{Name: "with a snapshot file", Uses: "overwrite", On: func(l cli.Line) bool { file, _ := place(l); return file != "-" && !archive(l) }},
		cli.Mode{
			Name: "with an archive", On: archive, Uses: "archive-etcd archive-name store-ca flush scratch-dir", Owns: "drop-rule follow sign-key " + RecordFlags,
			Enter: toArchive,
		},
		cli.Mode{Name: "with an archive of etcd", On: func(l cli.Line) bool { return archive(l) && ofEtcd(l) }, Owns: "dry-run", Enter: toArchive},
		cli.Mode{Name: "with --follow", On: cli.With("follow"), Uses: "every metrics spool-max"},
		cli.Mode{Name: "with --dry-run", On: cli.With("dry-run"), Uses: "every"},
	)...)
}

func declareBackups(s *cli.Session, c *cobra.Command) {
	archive := cli.Without("on-node node-root")
	s.Declare(c, "late-after node-root on-node",
		cli.Mode{Name: "without --on-node", On: archive, Uses: "archive archive-name store-ca etcd identity"},
		cli.Mode{On: cli.With("on-node node-root"), Refuses: "archive"},
		cli.Finding(archive))
}

func declareIndex(s *cli.Session, c *cobra.Command) {
	s.Declare(c, "archive archive-name store-ca etcd identity recipient repair sign-key timeline trusted-writer",
		cli.Finding(func(cli.Line) bool { return true }))
}

func declareTail(s *cli.Session, c *cobra.Command) {
	named := func(l cli.Line) bool { return l.Has("archive") || l.Has("since until") && cli.NamesArchive(l) }
	earlier := func(l cli.Line) bool { return !l.Has("into") && l.Has("archive since until") } // etcd may have forgotten it
	s.Declare(c, "archive etcd follow into scratch-dir timeout", append(cli.Connecting("for the running etcd", func(l cli.Line) bool { return !named(l) }),
		cli.Mode{Name: "with --into", On: cli.With("into"), Uses: "archive-name store-ca flush no-encryption recipient sign-key"},
		cli.Mode{Name: "without --into", On: cli.Without("into"), Owns: "deletes etcd-prefix name namespace resource since until"},
		cli.Mode{Name: "with --archive, --since or --until", On: earlier, Uses: "archive-name store-ca identity timeline trusted-writer"},
		cli.Mode{On: named, Uses: "context kubeconfig"}, // the hint for undelete gets these
		cli.Finding(earlier),
	)...)
}

func declareVerify(s *cli.Session, c *cobra.Command) {
	file := func(l cli.Line) string {
		if len(l.Args) == 0 || isArchive(l.Args[0]) {
			return ""
		}
		return l.Args[0]
	}
	s.Declare(c, "archive deep identity node-files", slices.Concat([]cli.Mode{
		{Name: "with an archive", On: func(l cli.Line) bool { return file(l) == "" }, Uses: "archive-name store-ca etcd late-after timeline trusted-writer"},
		{Name: "with --deep or a snapshot", On: func(l cli.Line) bool { return l.Has("deep node-files") || file(l) != "" }, Uses: "scratch-dir"},
		{On: func(l cli.Line) bool { return file(l) == "" }, Uses: "context kubeconfig"}, // the hints for the agent get these
		cli.Finding(func(l cli.Line) bool { return len(l.Args) == 0 }),
	}, cli.Fetching(file, ""))...)
}

// isArchive reports whether the argument of verify is an archive.
func isArchive(arg string) bool {
	kind := source.KindOf(arg)
	return kind == source.KindArchive || kind == source.KindFolder
}
