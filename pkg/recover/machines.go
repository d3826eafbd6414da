package recover

import (
	"context"
	"errors"
	"iter"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

func (n *Node) machineStore(data ranger, revision int64) machineStore {
	_, keys, _ := n.Encryption() // what can't be decrypted is compared by its revisions
	return machineStore{Data: data, Revision: revision, Prefix: n.prefix().of(usualPrefix), Keys: keys}
}

// compareMachines returns the versions of today's kubelets, and the machines that have changed since some data. It gives up
// after some seconds.
func (n *Node) compareMachines(ctx context.Context, restored *past.Records) (kubelets map[string]string, changes MachineChanges) {
	ctx, cancel := context.WithTimeout(ctx, deadline.Scale(ctx, nodesLimit))
	defer cancel()
	unread := func() MachineChanges {
		if ctx.Err() != nil {
			return MachineChanges{Unknown: "reading the Nodes takes longer than --timeout; those that have joined are kept all the same"}
		}
		return MachineChanges{Unknown: NoNewerData}
	}
	data, done, err := openPinned(ctx, database(n.DataDir))
	if err != nil {
		return nil, unread()
	}
	defer done()
	kubelets = n.objects(data).Kubelets(ctx)
	_, revision, err := restored.Bounds(ctx)
	_, newest, failed := data.Bounds(ctx)
	if err != nil || failed != nil || newest != revision && !writtenAfter(ctx, data, revision) {
		return kubelets, unread()
	}
	backup, err := readMachines(ctx, n.machineStore(restored, 0))
	today, failed := readMachines(ctx, n.machineStore(data, 0))
	if err != nil || failed != nil {
		return kubelets, unread()
	}
	return kubelets, compareMachines(backup, today, revision)
}

// keepMachines carries today's machines over from the old data, which may be nil. Unless write is set, it only records
// what another node has done.
func (r *run) keepMachines(ctx context.Context, c corrector, plan *Plan, old *past.Records, write bool) error {
	backup, err := readMachines(ctx, r.machineStore(newCluster{c.client}, c.restored)) // without any node's corrections
	if errors.Is(err, rpctypes.ErrCompacted) {
		return nil // Kubernetes has been running for minutes
	}
	if err != nil {
		return err
	}
	recovery := machineRecovery{Backup: backup, Revision: plan.Revision, Lost: plan.Lost}
	for _, m := range plan.Members {
		recovery.Members = append(recovery.Members, m.Name)
	}
	if old != nil {
		recovery.Today, err = readMachines(ctx, r.machineStore(old, 0))
		if err != nil {
			return err
		}
	}
	result, writes, err := keepMachines(ctx, recovery)
	if err != nil {
		return err
	}
	r.mu.Lock()
	r.journal.machines = result
	r.mu.Unlock()
	if used, err := c.used(ctx); used || err != nil || !write || r.inUse() {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(writes)) {
		op := clientv3.OpPut(key, string(writes[key]))
		if writes[key] == nil {
			op = clientv3.OpDelete(key)
		}
		if err := c.change(ctx, op); err != nil {
			return err
		}
	}
	return nil
}

// enrol makes this node a control plane node, if the restored state doesn't have it as one. k3s does that by itself when it
// starts, and has no kubelet.conf.
func (r *run) enrol(ctx context.Context, client *clientv3.Client) error {
	name := nodeNameIn(filepath.Join(r.Kubernetes, "kubelet.conf"))
	if name == "" {
		return nil
	}
	kv, err := enrol(ctx, r.machineStore(newCluster{client}, 0), name, time.Now())
	if errors.Is(err, ErrEncryptedNodes) {
		r.say("%s", warning.AdvisoryLine(warning.Next, "%s is no control plane node in the restored state, and %s; afterwards, restart its kubelet, and run: %s",
			name, err, command.Join([]string{"kubectl", "label", "node", name, discover.RoleLabels()[0] + "="})))
		return nil
	}
	if err != nil || kv == nil {
		return err
	}
	unchanged := clientv3.Compare(clientv3.ModRevision(kv.Key), "=", kv.ModRevision)
	switch put, err := client.Txn(ctx).If(unchanged).Then(clientv3.OpPut(kv.Key, string(kv.Value))).Commit(); {
	case err != nil:
		return err
	case !put.Succeeded:
		return errors.New("the Node " + name + " was written meanwhile")
	case kv.ModRevision == 0:
		r.say("%s", warning.AdvisoryLine(warning.Next, "no data has the Node %s, so it gets a new one, with the control plane's role and a new pod range; "+
			"add your own labels again", name))
	}
	return nil
}

// newCluster reads the restored etcd.
type newCluster struct{ client *clientv3.Client }

// Range implements [ranger].
func (s newCluster) Range(ctx context.Context, span past.Span, revision int64) iter.Seq2[past.KeyValue, error] {
	options := []clientv3.OpOption{clientv3.WithRange(span.End), clientv3.WithLimit(500), clientv3.WithRev(revision)}
	if span.KeysOnly {
		options = append(options, clientv3.WithKeysOnly())
	}
	return func(yield func(past.KeyValue, error) bool) {
		for from, more := span.From, true; more; {
			page, err := s.client.Get(ctx, from, options...)
			if err != nil {
				yield(past.KeyValue{}, err)
				return
			}
			for _, kv := range page.Kvs {
				if !yield(past.KeyValue{Key: string(kv.Key), Value: kv.Value, CreateRevision: kv.CreateRevision, ModRevision: kv.ModRevision}, nil) {
					return
				}
				from = string(kv.Key) + "\x00"
			}
			more = page.More
		}
	}
}

// silent returns the nodes that have not reported to the new cluster. One that joined after the backup has no Lease until then.
func (j *Journal) silent(ctx context.Context, client *clientv3.Client) ([]string, error) {
	prefix := j.Node.prefix()
	names, _, err := silentNodes(ctx, client, prefix, j.NewRevision)
	if err != nil {
		return nil, err
	}
	for _, name := range j.machines.With(MachineJoined) {
		exists := clientv3.Compare(clientv3.Version(prefix.of(nodeKeys)+name), ">", 0)
		noLease := clientv3.Compare(clientv3.Version(prefix.of(leaseKeys)+name), "=", 0)
		answer, err := client.Txn(ctx).If(exists, noLease).Commit()
		if err != nil {
			return nil, err
		}
		if answer.Succeeded {
			names = append(names, name)
		}
	}
	return names, nil
}

// gone returns those of the silent nodes that have left the cluster, or its control plane.
func (j *Journal) gone(silent []string) (names []string) {
	for _, name := range silent {
		if slices.Contains(j.machines.Retired, name) || slices.Contains(j.machines.With(MachineLeft), name) {
			names = append(names, name)
		}
	}
	return names
}

// unfit returns the nodes on which a test pod would prove nothing. Kubernetes takes them for ready at first.
func (j *Journal) unfit(ctx context.Context, own etcd.Source) []string {
	ctx, cancel := context.WithTimeout(ctx, kubeletLimit)
	defer cancel()
	var silent []string
	if own.Err == nil {
		silent, _ = j.silent(ctx, own.Client.Raw()) // the proof reads them again, and reports an error
	}
	return slices.Concat(j.State.Plan.Lost, j.gone(silent))
}
