package agent

import (
	"cmp"

	"github.com/spf13/cobra"

	backupcmd "github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Lists of flags, for a [cli.Mode].
const (
	// findFlags lead to etcd's pods. Only "agent run" connects to etcd, and has the other flags of a [cli.Target].
	findFlags = "all-etcd etcd timeout"

	daemonFlags = "agent-port archive archive-name store-ca every flush keep-all metrics no-encryption " +
		"heartbeat-url rate recipient spool-max drop-rule " + backupcmd.RuleFlags + " " + backupcmd.RecordFlags
	// etcdFlags are the further flags of an agent that backs up an etcd.
	etcdFlags    = "archive-etcd node-files-recipient prove-every store-node-files"
	podFlags     = "env-from heartbeat-from service-account sign-key-from"
	cronJobFlags = "disk-speed min-fragmentation min-free min-quota-usage schedule settle"
)

// Whether these modes of install are on is known only with the settings of the installed agent.
var (
	withCronJob    = cli.Mode{Name: "with --defrag, or its installed CronJob", On: perhaps, Uses: cronJobFlags}
	withBucket     = cli.Mode{Name: "with an object store", On: perhaps, Uses: "copy-credentials copy-proxy"}
	withEncryption = cli.Mode{Name: "with encryption", On: perhaps, Uses: "identity"}
)

// recording is the mode of the agent that records objects.
var recording = cli.Mode{Name: "with --through-api", On: cli.With("through-api"), Owns: "leave-out"}

// onlyForEtcd returns the mode of the agents that back up an etcd. It has the flags that choose one, and more.
func onlyForEtcd(more string) cli.Mode {
	return cli.Mode{Name: "without --through-api", On: cli.Without("through-api"), Owns: "all-etcd etcd " + more}
}

func perhaps(cli.Line) bool { return true }

// declareInCluster is Declare for a command that finds etcd through Kubernetes.
func declareInCluster(s *cli.Session, c *cobra.Command, always string, modes ...cli.Mode) {
	if c.Flags().Lookup("through-api") == nil {
		always += " " + findFlags
	}
	s.Declare(c, always+" timeout "+cli.KubectlFlags, modes...)
}

func declareInstall(s *cli.Session, c *cobra.Command) {
	forEtcd := onlyForEtcd("defrag node node-files-folder " + etcdFlags)
	forEtcd.Uses = "helper-image" // printed commands have it, if the user has given it
	declareInCluster(s, c, "agent-name agent-namespace dry-run image overrule=owner sign skip-store-check through-api "+daemonFlags+" "+podFlags,
		recording, forEtcd, withCronJob, withBucket, withEncryption,
		cli.Mode{Name: "without --image and --through-api", On: cli.Without("image through-api"), Uses: "program"})
}

func declareManifest(s *cli.Session, c *cobra.Command) {
	declareInCluster(s, c, "agent-name agent-namespace cluster-uid", recording, onlyForEtcd("alerts"),
		cli.Mode{Name: "with --alerts", On: cli.With("alerts"), Uses: "archive-etcd archive-name every prove-every rule-file"},
		cli.Mode{Name: "without --alerts", On: cli.Without("alerts"), Uses: "image"},
		cli.Mode{Name: "without --alerts and --through-api", On: cli.Without("alerts through-api"), Uses: "defrag node"},
		cli.Mode{Name: "with --defrag", On: cli.With("defrag"), Uses: cronJobFlags, Refuses: "archive"},
		cli.Mode{Name: "without --alerts and --defrag", On: cli.Without("alerts defrag"),
			Uses: "follow sign through-api trusted-writer " + daemonFlags + " " + podFlags},
		cli.Mode{Name: "for the backup of an etcd", On: cli.Without("alerts defrag through-api"), Uses: "node-files-folder " + etcdFlags},
		cli.Mode{Name: "with a folder as archive, and without --node", Uses: "shared-folder", On: func(l cli.Line) bool {
			return !l.Has("alerts defrag node") && namesFolder(l)
		}},
		cli.Mode{Name: "as -o json or -o yaml", Uses: "output", On: func(l cli.Line) bool {
			return !l.Has("output") || l.Value("output") == "json" || l.Value("output") == "yaml"
		}})
}

func declareRun(s *cli.Session, c *cobra.Command) {
	s.Declare(c, "cluster-uid follow heartbeat-file node-files-root scratch-dir sign-key through-api "+daemonFlags+" "+etcdFlags,
		append(cli.Connecting("", nil), recording, cli.Mode{On: func(cli.Line) bool { return false }, Owns: "dry-run"})...)
}

// namesFolder reports whether the archive of a manifest is a folder.
func namesFolder(l cli.Line) bool {
	location := l.Value("archive")
	_, _ = cli.TakePlace(l.Args, &location, &location) // complete reports an argument that is wrong
	place, err := store.ParseLocation(cmp.Or(location, l.Getenv(cli.ArchiveEnv)))
	return err != nil || place.Folder() != ""
}
