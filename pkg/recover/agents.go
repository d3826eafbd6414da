package recover

import (
	"context"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

// agentStates returns the backup agents in a restored state, and in the database that it replaces. What can't be read is
// left out: the agents never keep a recovery from going on.
func (n *Node) agentStates(ctx context.Context, restored past.Source, replaced string) (s AgentStates) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	_, keys, _ := n.Encryption()
	prefix := n.prefix().of(usualPrefix)
	var err error
	s.Restored, err = readAgents(ctx, past.Decrypt(restored, keys), prefix)
	if err != nil {
		return s
	}
	lookForPrograms(s.Restored, n.Name())
	if data, done, err := openPinned(ctx, replaced); err == nil {
		defer done()
		s.Latest, err = readAgents(ctx, past.Decrypt(data, keys), prefix)
		if err == nil && (s.Latest != nil || !blank(ctx, replaced)) {
			return s
		}
	}
	s.Latest = agentsFromLogs("/var/log/pods")
	return s
}

// ownTrail returns what this node's data says about the cluster's archives.
func (n *Node) ownTrail(ctx context.Context) (Trail, error) {
	data, done, err := openPinned(ctx, database(n.DataDir))
	if err != nil {
		return Trail{}, err
	}
	defer done()
	_, keys, _ := n.Encryption() // what can't be decrypted is reported as unread
	return readTrail(ctx, past.Decrypt(data, keys), n.prefix().of(usualPrefix))
}
