package restore

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	backupcmd "github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	pastcmd "github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/past"
)

// newRootCommand has this package's commands, and those that write and read the same backups.
func newRootCommand(s *cli.Session) *cobra.Command {
	return cli.NewRoot(s, NewRestoreCommand(s), NewRecoverCommand(s), NewExportCommand(s),
		backupcmd.NewBackupCommand(s), backupcmd.NewBackupsCommand(s), backupcmd.NewTailCommand(s), backupcmd.NewVerifyCommand(s), backupcmd.NewKeygenCommand(s),
		pastcmd.NewAtCommand(s), pastcmd.NewHistoryCommand(s), pastcmd.NewDiffCommand(s), pastcmd.NewRevertCommand(s), pastcmd.NewUndeleteCommand(s))
}

// upkeep runs a command line.
func upkeep(ctx context.Context, line string, more []string) (code int, stdout, stderr string) {
	s, out, errOut := clitest.NewSession(nil)
	code = s.Execute(ctx, newRootCommand(s), append(strings.Fields(line), more...))
	return code, out.String(), errOut.String()
}
