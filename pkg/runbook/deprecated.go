package runbook

import "github.com/kubectl-etcd/kubectl-etcd/pkg/command"

// Quote returns s quoted for a shell.
//
// Deprecated: Use [command.Quote].
func Quote(s string) string { return command.Quote(s) }
