package recover

import (
	"context"
	"errors"
	"iter"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/relay"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// Needs is what a node must have to restore some data.
type Needs struct {
	Size int64 // of the database; 0 if the node already has its copy
	// Encrypted has the smallest value for each encryption key and resource, as etcd stores it.
	Encrypted []etcd.KeyValue
}

// Database returns the path of the database that this node would offer to the others: the one from before the last
// recovery if old is set, or else that of its member. journal may be nil.
func (n *Node) Database(journal *Journal, old bool) string {
	if old && journal != nil {
		_, dir := journal.undoable()
		return database(dir)
	}
	return database(n.DataDir)
}

// NeedsOf returns what a snapshot or a database on this node needs. It searches a large one only for some seconds: each
// node checks everything again before it stops anything.
func (n *Node) NeedsOf(ctx context.Context, path string) (Needs, error) {
	info, err := os.Stat(path)
	if err != nil {
		return Needs{}, err
	}
	needs := Needs{Size: info.Size()}
	ctx, cancel := context.WithTimeout(ctx, checkLimit)
	defer cancel()
	data, err := past.OpenSnapshot(ctx, path)
	if err != nil { // a running etcd may have changed it meanwhile
		return needs, nil
	}
	defer data.Close() //nolint:errcheck // only read
	smallest, prefix := map[string]etcd.KeyValue{}, n.prefix().of(usualPrefix)
	for kv, err := range data.Range(ctx, allKeys, 0) {
		if err != nil {
			break
		}
		if key := registry.EncryptionKey(kv.Value); key != "" {
			resource, _, _ := strings.Cut(strings.TrimPrefix(kv.Key, prefix), "/")
			if has, ok := smallest[key+" "+resource]; !ok || len(kv.Value) < len(has.Value) {
				smallest[key+" "+resource] = etcd.KeyValue{Key: kv.Key, Value: slices.Clone(kv.Value)}
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(smallest)) {
		needs.Encrypted = append(needs.Encrypted, smallest[name])
	}
	return needs, nil
}

// Lacks returns an obstacle for each need that this node doesn't meet.
func (n *Node) Lacks(needs Needs) (found []Obstacle) {
	if needs.Size > 0 {
		if err := n.CheckFree(needs.Size); err != nil {
			found = append(found, n.obstacle(NoSpace, err.Error(), "free some space on the disk of "+n.DataDir))
		}
	}
	readable := n.keyCheck()
	for _, kv := range needs.Encrypted {
		if err := readable(kv); err != nil {
			return append(found, n.obstacle(MissingKey, err.Error(), "add that key to the API server's --encryption-provider-config"))
		}
	}
	return found
}

// lossObjects is how many objects with something outside the cluster a loss lists.
const lossObjects = 10

// Loss returns what restoring a snapshot or a database changes in the data of this node's member. It gives up after some
// seconds.
func (n *Node) Loss(ctx context.Context, path string) (_ *restore.LossReport, err error) {
	ctx, cancel := context.WithTimeout(ctx, 2*checkLimit)
	defer cancel()
	then, err := past.OpenSnapshot(ctx, path)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, then.Close()) }()
	now, err := past.OpenSnapshot(ctx, database(n.DataDir))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, now.Close()) }()
	loss, err := compare(then.Range(ctx, allKeys, 0), now.Range(ctx, allKeys, 0))
	if err != nil {
		return nil, err
	}
	return new(loss.Report(lossObjects)), nil
}

// compare returns the differences between two states. Each yields its keys in order.
func compare(then, now iter.Seq2[past.KeyValue, error]) (*restore.Loss, error) {
	next, stop := iter.Pull2(then)
	defer stop()
	loss := &restore.Loss{}
	old, failed, more := next()
	// skip records the keys of the old state that come before a key, or all that are left.
	skip := func(key string) {
		for ; more && failed == nil && (key == "" || old.Key < key); old, failed, more = next() {
			loss.AddDifference(old.Key, old.Value, true, false)
		}
	}
	for kv, err := range now {
		if err != nil {
			return nil, err
		}
		skip(kv.Key)
		existed := more && old.Key == kv.Key
		own := strings.Contains(kv.Key, "/kube-system/"+relay.ShellName+"-") // the pods of this command, and their Events
		if !own && (!existed || old.ModRevision != kv.ModRevision) {
			loss.AddDifference(kv.Key, kv.Value, existed, true)
		}
		if existed && failed == nil {
			old, failed, more = next()
		}
	}
	skip("")
	return loss, failed
}
