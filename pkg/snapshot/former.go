package snapshot

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// confState is raft's list of the members.
type confState struct {
	Voters   []uint64 `json:"voters"`
	Learners []uint64 `json:"learners"`
}

// raftMembers returns raft's list, which is empty before etcd 3.5.
func (d *Database) raftMembers(ctx context.Context) (raft confState, err error) {
	meta, err := d.small(ctx, metaBucket)
	if json.Unmarshal(meta["confState"], &raft) != nil {
		return confState{}, err
	}
	return raft, err
}

// formerMembers warns of members that the database lists, and raft doesn't. etcdctl 3.4 leaves those of the old cluster
// when it restores one (etcd issue 13196). etcd stores raft's list from 3.5 on (server/storage/schema/confstate.go). That
// list is outdated after a restore or a downgrade, so nothing is removed because of it.
func (d *Database) formerMembers(ctx context.Context, members []etcd.Member) (warnings []warning.Warning, err error) {
	raft, err := d.raftMembers(ctx)
	if err != nil {
		return nil, err
	}
	ids := slices.Concat(raft.Voters, raft.Learners)
	current := func(m etcd.Member) bool { return slices.Contains(ids, uint64(m.ID)) }
	for _, m := range members {
		if m.Name != "" && !current(m) && slices.ContainsFunc(members, current) {
			warnings = append(warnings, warning.Advisory(warning.State,
				"the snapshot still lists the former member %s (%s); leave it out with restore --live or recover --lost",
				m.Name, m.ID))
		}
	}
	return warnings, nil
}
