package past

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
)

// pastFlags are used however the past is read. The kubeconfig gives the namespace, the types and the cluster's identity.
const pastFlags = "archive etcd-prefix from-file identity scratch-dir timeout " + cli.KubeconfigFlags

// sourceModes are those of addSource. Without a backup, an archive is read if etcd has forgotten the moment.
func sourceModes() []cli.Mode {
	return append([]cli.Mode{{Name: "with an archive", On: cli.Without("from-file"), Uses: "archive-name store-ca etcd timeline trusted-writer"}},
		cli.Fetching(cli.FromFile, "helper-image node-root on-node relay")...)
}

// declareObject is Declare for a command that has called addObject.
func declareObject(s *cli.Session, c *cobra.Command, always string, modes ...cli.Mode) {
	s.Declare(c, always+" encryption-config "+pastFlags, slices.Concat(modes, cli.Connecting("", nil), sourceModes())...)
}

func declareAt(s *cli.Session, c *cobra.Command) {
	s.Declare(c, "namespace serve "+pastFlags, slices.Concat(
		cli.Connecting("for the running etcd", cli.Without("archive from-file")),
		sourceModes(),
		[]cli.Mode{{Name: "with --serve; a command's own flags go after --", On: cli.With("serve"), Uses: "output"}},
	)...)
}

func declareUndelete(s *cli.Session, c *cobra.Command) {
	declareObject(s, c, "all at dry-run manifest selector since through-api until wait",
		cli.Mode{Name: "with --manifest", On: cli.With("manifest"), Owns: "recursive"},
		cli.Mode{Name: "without --through-api", On: cli.Without("through-api"), Uses: "overrule=other-cluster"},
		cli.Mode{Name: "for a type, or without --manifest and -n", Uses: "all-namespaces", On: func(l cli.Line) bool {
			return len(l.Args) > 0 || !l.Has("manifest namespace")
		}},
		cli.Mode{Name: "without a type, or without -A", Uses: "namespace", On: func(l cli.Line) bool {
			return len(l.Args) == 0 || !l.Has("all-namespaces")
		}},
	)
}
