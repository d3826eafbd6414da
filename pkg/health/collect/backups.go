package collect

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
)

// isOwnMember reports whether a control plane node reaches its member of the main etcd at an address, as the agent's
// CronJob does.
func isOwnMember(address string) bool {
	return address == "127.0.0.1:2379" || address == "[::1]:2379" || address == "localhost:2379"
}

// Backups returns the state of the continuous backups of the control plane's own etcd. Without Kubernetes, only the
// agent on this machine can be asked. nodeRoot is where the node's disk is mounted.
func Backups(ctx context.Context, c *connect.Cluster, nodeRoot string, timeout time.Duration) []agent.Backup {
	switch {
	case c.Kubernetes != nil && c.ControlPlane:
		if backups := AskAgents(ctx, c.Kubernetes, c.Cluster, timeout); c.Name == "main" || backups[0].Name != "" {
			return backups
		}
	case c.Node != nil && c.Name == "main" && nodeRoot == "/", c.Transport == connect.Direct && isOwnMember(c.Name):
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		if here, ok := agent.AskHere(ctx, agent.DefaultPort); ok {
			return agent.Judge([]agent.Agent{here})
		}
	}
	return nil
}

// NewestBackup returns archive, or what the store has confirmed to a working agent if that is newer. If neither is
// known, the reason names the agent's state.
func NewestBackup(archive health.Fact[health.Archive], backups []agent.Backup, now time.Time) health.Fact[health.Archive] {
	for _, b := range backups {
		switch works := b.State == agent.Good || b.State == agent.Degraded; {
		case works && now.Add(-b.Stored.Age).After(archive.Value.LastCapture):
			archive = health.Known(health.Archive{Location: b.Archive, LastCapture: now.Add(-b.Stored.Age)})
			if b.Proofs.Passed != nil {
				archive.Value.LastVerify = now.Add(-b.Proofs.Passed.Age)
			}
		case !archive.Known() && b.State != agent.None:
			archive.Reason = fmt.Sprintf("the agent's backup is %s: %s", b.State, strings.Join(b.Reasons, "; "))
		}
	}
	return archive
}
