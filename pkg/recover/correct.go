package recover

import (
	"context"
	"errors"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// The keys that are read here, under the API server's usual prefix. keyPrefix.of moves them to the node's.
const (
	podKeys        = "/registry/pods/"
	attachmentKeys = "/registry/volumeattachments/"
	leaseKeys      = "/registry/leases/kube-node-lease/"
	leaderKeys     = "/registry/leases/kube-system/"
	nodeKeys       = "/registry/minions/"
	namespaceKeys  = "/registry/namespaces/"
	volumeKeys     = "/registry/persistentvolumes/"
	serviceKeys    = "/registry/services/specs/"
	kubeadmKeys    = "/registry/clusterrolebindings/kubeadm:"
	deploymentKeys = "/registry/deployments/"
	requestKeys    = "/registry/certificatesigningrequests/"
)

// correct fixes the parts of the restored state that must not be rolled back, before any API server reads them. Every
// node does this based on its own old data. If the first node has none, it fences pods instead.
//
// A controlled pod that has since been deleted would run again alongside its replacement, and both might write to one
// volume. Volumes are still attached where they were last, not where they were in the snapshot. The machines are today's.
func (r *run) correct(ctx context.Context) (err error) {
	// The quorum ends if other nodes give up meanwhile. Each try has more time, for very many pods.
	ctx, cancel := context.WithTimeout(ctx, time.Minute+passed(&r.since.quorum))
	defer cancel()
	client, done, err := r.Etcd(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, done()) }()
	r.mu.Lock()
	c := corrector{client: client, restored: r.journal.NewRevision, prefix: r.prefix()}
	own, newest, corrected := r.journal.State, true, false
	for _, s := range r.seen {
		newest = newest && s.Old <= own.Old
		corrected = corrected || s.Phase >= Serving
	}
	r.mu.Unlock()
	if err := servesRestored(ctx, client, c.restored); err != nil {
		return err
	}
	switch err := takesWrite(ctx, client); {
	case own.Plan.GivenUp && errors.Is(err, errFull): // as it was before
		return nil
	case errors.Is(err, errFull):
		return r.errFull()
	case err != nil:
		return err
	}
	if err := c.replaceLeaders(ctx, !r.Runner().Pod(node.ControllerManager)); err != nil {
		return err
	}
	if err := c.dropShells(ctx); err != nil || own.Plan.GivenUp { // no controller has moved a pod since the old data was set aside
		return err
	}
	old := r.openOld(ctx, own.Plan.Revision)
	if old != nil {
		defer func() { err = errors.Join(err, old.Close()) }()
	}
	if err := r.keepMachines(ctx, c, own.Plan, old, newest || !corrected); err != nil {
		return err
	}
	if !own.Bare { // a rebuild lets kubeadm do it
		if err := r.enrol(ctx, client); err != nil {
			return err
		}
	}
	if old == nil {
		if corrected || own.Plan.Survivor || ctx.Err() != nil {
			return ctx.Err() // there may be old data that takes longer to read
		}
		if r.encryptsPods() {
			r.say("%s", warning.AdvisoryLine(warning.Cost, "pods are encrypted, so one that has moved since the backup may run twice for a moment"))
			return nil
		}
		r.say("pods with volumes may have moved since the backup; none starts until the kubelets have caught up")
		return c.fence(ctx)
	}
	_, c.keys, err = r.Encryption()
	if err != nil {
		r.say("can't decrypt pods, to find those that were deleted since: %s", err)
	}
	if err := c.correctPods(ctx, old); err != nil || !newest || r.inUse() { // this node may be late
		return err
	}
	if used, err := c.used(ctx); used || err != nil { // the other nodes may have finished, and no longer answer
		return err
	}
	return errors.Join(c.takeAttachments(ctx, old), c.keepShells(ctx, old))
}

// openOld returns this node's old data, or nil unless it can be read and was written after a revision. Its own revision
// doesn't show that: someone may have restored the same snapshot here by hand, and raised it.
func (r *run) openOld(ctx context.Context, revision int64) *past.Records {
	path := database(r.old())
	if !exists(path) || blank(ctx, path) {
		return nil
	}
	old, err := past.OpenSnapshot(ctx, path)
	if err != nil {
		r.say("can't read the old data, to find pods that were deleted since: %s", err)
		return nil
	}
	if writtenAfter(ctx, old, revision) {
		return old
	}
	_ = old.Close() // only read
	return nil
}

func writtenAfter(ctx context.Context, data past.Source, revision int64) bool {
	for kv, err := range data.Range(ctx, past.Span{From: "/", End: "0", KeysOnly: true}, 0) {
		if err == nil && kv.ModRevision > revision {
			return true
		}
	}
	return false
}

// corrector changes what was restored.
type corrector struct {
	client   *clientv3.Client
	restored int64 // the last revision before the new cluster's own
	keys     registry.Keys
	prefix   keyPrefix
}

// change applies an operation, unless the new cluster has written to its key.
func (c corrector) change(ctx context.Context, op clientv3.Op) error {
	asRestored := clientv3.Compare(clientv3.ModRevision(string(op.KeyBytes())), "<", c.restored+1)
	_, err := c.client.Txn(ctx).If(asRestored).Then(op).Commit()
	return err
}

// used reports whether a kubelet has written to the new cluster. From then on, a key that is missing may have been deleted
// there, and must not come back.
func (c corrector) used(ctx context.Context) (bool, error) {
	silent, all, err := silentNodes(ctx, c.client, c.prefix, c.restored)
	return len(silent) < all, err
}

// pod identifies a pod.
type pod struct{ uid, node string }

// podOf decodes a stored pod. One that can't be decrypted, or is of an unknown form, is left as it is.
func (c corrector) podOf(key string, value []byte) (p pod, controlled, ok bool) {
	if plain, ok := c.keys.Decrypt(key, value); ok {
		value = plain
	}
	object, err := registry.Decode(value)
	if err != nil {
		return p, false, false
	}
	spec, _ := object.Object["spec"].(map[string]any)
	p.node, _ = spec["nodeName"].(string)
	p.uid = string(object.GetUID())
	controller := metav1.GetControllerOfNoCopy(object)
	return p, controller != nil && controller.Kind != "Node", true // a node controls its static pods
}

// correctPods deletes the controlled pods that old no longer has. If a pod has a successor with the same name, the
// successor replaces it: a StatefulSet would otherwise start a third db-0 before the kubelet has noticed that it must
// stop the second.
func (c corrector) correctPods(ctx context.Context, old past.Source) error {
	known, podKeys := map[string]pod{}, c.prefix.of(podKeys)
	for kv, err := range old.Range(ctx, past.Span{From: podKeys, End: clientv3.GetPrefixRangeEnd(podKeys)}, 0) {
		if err != nil {
			return err
		}
		known[kv.Key], _, _ = c.podOf(kv.Key, kv.Value)
	}
	return each(ctx, c.client, podKeys, func(key string, value []byte, _ int64) error {
		p, controlled, ok := c.podOf(key, value)
		before, there := known[key]
		switch {
		case !ok || !controlled || there && (before == p || before == pod{}):
			return nil
		case !there:
			return c.change(ctx, clientv3.OpDelete(key))
		}
		successor, err := past.Get(ctx, old, key, 0)
		if err != nil {
			return err
		}
		return c.change(ctx, clientv3.OpPut(key, string(successor.Value)))
	})
}

func (c corrector) takeAttachments(ctx context.Context, old past.Source) error {
	known, attachmentKeys := map[string]string{}, c.prefix.of(attachmentKeys)
	for kv, err := range old.Range(ctx, past.Span{From: attachmentKeys, End: clientv3.GetPrefixRangeEnd(attachmentKeys)}, 0) {
		if err != nil {
			return err
		}
		known[kv.Key] = string(kv.Value)
	}
	err := each(ctx, c.client, attachmentKeys, func(key string, value []byte, _ int64) error {
		newest, there := known[key]
		switch {
		case !there:
			return c.change(ctx, clientv3.OpDelete(key))
		case newest == string(value):
			delete(known, key)
		}
		return nil
	})
	for key, value := range known {
		err = errors.Join(err, c.change(ctx, clientv3.OpPut(key, value)))
	}
	return err
}

// each reads the keys under a prefix, page by page.
func each(ctx context.Context, client *clientv3.Client, prefix string, visit func(key string, value []byte, revision int64) error) error {
	for kv, err := range (newCluster{client}).Range(ctx, past.Span{From: prefix, End: clientv3.GetPrefixRangeEnd(prefix)}, 0) {
		if err != nil {
			return err
		}
		if err := visit(kv.Key, kv.Value, kv.ModRevision); err != nil {
			return err
		}
	}
	return nil
}

// newerCorrects reports whether a node with newer old data still has to correct the restored state. It goes first,
// because the first correction of a key wins. A node that takes too long is not waited for.
func (r *run) newerCorrects() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	own := r.journal.State
	for _, s := range r.seen {
		limit := 10 * time.Second
		if own.Old < own.Plan.Revision && s.Old >= own.Plan.Revision { // this node could only fence
			limit = time.Minute
		}
		if s.Old > own.Old && s.Phase < Serving && passed(&r.since.quorum) < limit {
			return true
		}
	}
	return false
}
