package recover

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// A server of k3s gives its member a new name whenever it starts without data. A plan that was made on another node may
// have an earlier one. The server then takes that name, and gets its own back with its old data.

// nameAmong returns the name of this node's member among those of a plan, or "".
func (n *Node) nameAmong(members []restore.Target) (name string) {
	for _, m := range members {
		switch {
		case m.Name == n.Member:
			return m.Name
		case n.Kind == node.K3s && slices.Equal(m.PeerURLs, n.PeerURLs):
			name = m.Name
		}
	}
	return name
}

// takeName gives this node the name that it has in a plan. k3s finds it in its file once it is held.
func (r *run) takeName(plan *Plan) error {
	name := r.nameAmong(plan.Members)
	if distro.NodeOfMember(name) != distro.NodeOfMember(r.Member) { // k3s would remove the member with the other Node
		return fmt.Errorf("%w: the recovery has %s at this node's address, but this is %s; give it up with recover undo --on-node on the node of %s, and use --ssh",
			ErrRefused, name, r.Name(), plan.From)
	}
	if r.journal.State.Phase >= Serving { // the data in place has the present name
		r.journal.formerName = ""
	}
	if name != r.Member {
		r.stopWatching()
		r.journal.formerName = cmp.Or(r.journal.formerName, r.Member)
		r.Member, r.Service.Flags[node.Etcd]["name"], r.journal.Node.Member = name, name, name
	}
	return nil
}

// joinRenamed joins the plan that hear has put off. Only the loop may change the name, because it reads it without the lock.
func (r *run) joinRenamed() {
	if plan := r.renaming; plan != nil && r.joins(plan) {
		r.other = cmp.Or(r.other, r.adopt(plan))
	}
	r.renaming = nil
}

// giveNameBack writes the name that belongs to the old data, if the plan has another.
func (r *run) giveNameBack() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.journal.formerName == "" {
		return nil
	}
	return node.WriteFile(filepath.Join(r.DataDir, "name"), r.journal.formerName)
}

// startedAnew reports whether the data of this server of k3s is that of a cluster which has replaced an earlier one. Its
// revision then says nothing about the earlier one's.
func (n *Node) startedAnew(ctx context.Context) bool {
	founded := nodecheck.K3sFounded(n.Runner().System())
	if founded.IsZero() {
		return false
	}
	data, done, err := openPinned(ctx, database(n.DataDir))
	if err != nil {
		return false
	}
	defer done()
	return !n.objects(data).Created(ctx).Before(founded)
}
