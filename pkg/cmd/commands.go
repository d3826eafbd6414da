package cmd

import (
	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/docs"
)

// newRootCommand builds all commands.
func newRootCommand(s *session) *cobra.Command {
	s.version, s.releaseImage = readBuild().Version, relayImage
	root := newRoot(s,
		newStatusCommand(s), newHealthCommand(s), newTuneCommand(s),
		newAtCommand(s), newUndeleteCommand(s), newRevertCommand(s), newHistoryCommand(s), newDiffCommand(s),
		newBackupCommand(s), newBackupsCommand(s), newTailCommand(s), newVerifyCommand(s), newPruneCommand(s), newKeygenCommand(s),
		newAgentCommand(s), newRelayCommand(s),
		newRestoreCommand(s), newRecoverCommand(s), newExportCommand(s),
		newDefragCommand(s), newCompactCommand(s), newAlarmCommand(s), newMemberCommand(s),
		newCompletionCommand(s), newOptionsCommand(s), newVersionCommand(s), newSnapshotCommand(s),
		newTopic("recovery", "Recover the control plane with one command", docs.Recovery),
		newTopic("recovery-by-hand", "Recover from a lost quorum, step by step", docs.RecoveryByHand),
	)
	addCompletions(s, root)
	return root
}
