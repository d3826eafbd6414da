package connect

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/relay"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Access describes how a node's own certificate would be used to reach a cluster.
type Access struct {
	Transport Transport // Relay or Helper
	Cluster   string
	Image     string        // of the pods
	Places    []relay.Place // the nodes and files
	Optional  bool          // the command goes on without it, but slowly
	Settings  string        // the file from which further pods read etcd's settings; usually empty
}

// offer asks for permission to use the nodes' own certificates, and then does so. If the user can't be
// asked, or the answer is no, the error is that there is no certificate. access needs only Optional, and the Image of relays.
func (o *opener) offer(ctx context.Context, k *Kubernetes, cluster discover.Cluster, access Access) (*Cluster, error) {
	none := fmt.Errorf("etcd %q %w", cluster.Name, ErrNeedsCertificate)
	if o.Offer == nil {
		return nil, none
	}
	places, err := relayPlaces(cluster)
	if err != nil {
		return nil, none
	}
	access.Transport, access.Cluster, access.Places = Relay, cluster.Name, places
	if access.Image == "" { // a relay is better: the key stays on the node
		plan, err := o.planHelper(ctx, k.Client, cluster)
		if err != nil {
			return nil, none
		}
		access.Transport, access.Image, access.Places = Helper, plan.image, []relay.Place{plan.place}
	}
	switch agreed, err := o.Offer(ctx, access); {
	case err != nil:
		return nil, err
	case !agreed:
		return nil, none
	case access.Transport == Relay:
		return o.openRelays(ctx, k, cluster)
	}
	return o.openHelped(ctx, k, cluster)
}

// offerIfLarge replaces a cluster that is reached through etcdctl with one that has clients, if the caller would read much of a
// large member, and the user agrees. Whatever fails, the caller can still use etcdctl.
func (o *opener) offerIfLarge(ctx context.Context, k *Kubernetes, c *Cluster) (*Cluster, error) {
	if !o.ReadsKeys || o.NoBudget {
		return c, nil
	}
	status, known := o.firstStatus(ctx, c)
	if !known || !status.IsLarge() {
		return c, nil
	}
	access := Access{Optional: true}
	if !status.IsFull() && o.preflight(ctx, k.Client, needs(Relay, c.Namespace)) == nil {
		access.Image = o.RelayImage // without it, the key may still be read from etcd's own pod
	}
	const slow = "to spare this large etcd's memory, etcdctl reads only a few keys at a time"
	note := warning.Note(warning.Cost, "%s; a client certificate is faster, such as that of --helper", slow)
	if o.preflight(ctx, k.Client, needs(PortForward, c.Namespace)) != nil {
		note = warning.Note(warning.Cost, "%s; a faster way needs the right to create pods/portforward", slow)
	} else {
		better, err := o.offer(ctx, k, c.Cluster, access)
		switch {
		case err == nil || ctx.Err() != nil:
			return better, err
		case !errors.Is(err, ErrNeedsCertificate):
			note = warning.Note(warning.Cost, "%s, because a node's certificate can't be used: %s", slow, etcd.Shorten(err))
		case o.Offer != nil: // the user has declined
			note = warning.Note(warning.Cost, "%s", slow)
		}
	}
	if status.IsFull() { // no pod can be created
		note = warning.Note(warning.Cost, "%s, which can take an hour; --on-node is fast; if its pod has much memory to spare, add %s",
			slow, rerun.MemberMemory.Flag())
	}
	o.Notice(note)
	return c, nil
}

// firstStatus returns the status of the member whose etcdctl answers first.
func (o *opener) firstStatus(ctx context.Context, c *Cluster) (_ etcd.Status, known bool) {
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	members := slices.DeleteFunc(slices.Clone(c.Members), func(m *Member) bool { return m.Etcdctl == nil })
	answers := make(chan etcd.Status, len(members))
	for _, m := range members {
		go func() { answers <- m.Etcdctl.RecentStatus(ctx) }()
	}
	for range members {
		if status := <-answers; status.DBSize > 0 {
			return status, true
		}
	}
	return etcd.Status{}, false
}
