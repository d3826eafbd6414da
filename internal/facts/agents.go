package facts

import (
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
)

// Agents returns the continuous backups as health sees them. describe puts a backup's state and its fix into words.
func Agents(backups []agent.Backup, describe func(agent.Backup) (text string, fix command.Text)) (found []health.Agent) {
	for _, b := range backups {
		one := health.Agent{Name: strings.Trim(b.Namespace+"/"+b.Name, "/")}
		switch b.State {
		case agent.None:
			continue
		case agent.Good:
			one.Level = health.OK
		case agent.Unknown:
			one.Level = health.Unmeasured
		case agent.Damaged:
			one.Level = health.Critical
		default:
			one.Level = health.Warning
		}
		if b.Stored != nil {
			one.Age = b.Stored.Age
		}
		one.Text, one.Fix = describe(b)
		found = append(found, one)
	}
	return found
}
