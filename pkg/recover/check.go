package recover

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Review is what a user should know about a snapshot before it is restored.
type Review struct {
	SHA256   string    `json:"sha256"`
	Revision int64     `json:"revision"`
	Time     time.Time `json:"time,omitzero"` // by the cluster's own clock
	Members  []string  `json:"members"`
	// Lists are the members according to each source in the snapshot.
	Lists []MemberList `json:"memberLists,omitempty"`
	// Size is the estimated size of the restored database.
	Size int64 `json:"size,omitempty"`
	// Owner is set if another tool manages the control plane.
	Owner *discover.Owner `json:"owner,omitempty"`
	// Foreign is set if the snapshot's Kubernetes had a different certificate authority from this node's.
	Foreign bool `json:"foreign,omitempty"`
	// EncryptedPods is set if pods can't be fenced.
	EncryptedPods bool `json:"encryptedPods,omitempty"`
	// Deleting lists the namespaces, definitions and volumes whose deletion had begun and would continue. Before is the
	// last revision before any of these deletions, or 0 if the snapshot doesn't go back that far.
	Deleting []string `json:"deleting,omitempty"`
	Before   int64    `json:"before,omitempty"`
	// Agents are the backup agents in the snapshot, and in this node's data.
	Agents AgentStates `json:"agents,omitzero"`
	// Warnings are those of the snapshot file.
	Warnings []warning.Warning `json:"warnings,omitempty"`
	// Damage has those of Warnings that say that the snapshot's member had lost data.
	Damage []warning.Warning `json:"damage,omitempty"`
	// Cautions say what to do about the versions of the API server and the kubelets, and about a CA that is not known.
	Cautions []warning.Warning `json:"cautions,omitempty"`
}

// Review inspects a snapshot. It returns an error if the snapshot can't be restored on this node. If it is from another CA
// or version, [Node.Lacks] says so instead.
func (n *Node) Review(ctx context.Context, path string) (_ *Review, err error) {
	file, err := snapshot.Open(ctx, path)
	if err != nil {
		return nil, err
	}
	if file.Contents.Partial {
		return nil, ErrPartial
	}
	if blank(ctx, path) {
		return nil, errBlank
	}
	r := &Review{SHA256: file.SHA256, Revision: file.Contents.Revision, Lists: n.listsOf(ctx, file), EncryptedPods: n.encryptsPods(), Warnings: file.Warnings}
	r.Members, r.Size = memberLabels(ListedByBackup, r.Lists), restore.DatabaseSize(file, true)
	r.Damage = file.Damage()
	data, err := past.OpenSnapshot(ctx, path)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, data.Close()) }()
	if r.Owner, err = n.owner(ctx, data); err != nil {
		return nil, err
	}
	if clock, err := past.FindClock(ctx, data, n.prefix().of(usualPrefix)); err == nil {
		r.Time = clock.Now
	}
	origin := n.objects(data).Origin(ctx, false)
	origin.Kubelets = n.kubeletVersions(ctx)
	r.Foreign, r.Cautions = n.otherCA(origin) != nil, append(nodecheck.UnknownCA(origin), n.versions(ctx, origin).Warnings()...)
	r.Agents = n.agentStates(ctx, data, database(n.DataDir))
	if err := r.findDeletions(ctx, data, n.prefix()); err != nil || len(n.mismatches(ctx, origin)) > 0 {
		return r, err // Lacks names a missing key together with its likely cause
	}
	return r, n.checkKeys(ctx, path)
}

func (r *Review) findDeletions(ctx context.Context, data past.Source, own keyPrefix) error {
	keys, err := nodecheck.Deleting(ctx, data, own.of(usualPrefix))
	if err != nil {
		return err
	}
	before := r.Revision
	for name, key := range keys {
		whole := int64(0)
		if deletion, err := past.FindDeletion(ctx, data, key); err == nil {
			whole = deletion.Whole
		}
		before = min(before, whole)
		r.Deleting, r.Before = append(r.Deleting, name), before
	}
	slices.Sort(r.Deleting)
	return nil
}

var errBlank = errors.New("this data has only the empty cluster that etcd starts after its data is lost; use a backup from before that")

// blank reports whether a database has neither kubeadm's role bindings, nor k3s's keys, nor a Deployment. If kubeadm's first
// node loses its data, it starts such a cluster by itself. Restoring that would stop every pod.
func blank(ctx context.Context, path string) bool {
	if info, err := os.Stat(path); err != nil || info.Size() > 64<<20 { // too large to be blank, and slow to read
		return false
	}
	data, done, err := openPinned(ctx, path)
	if err != nil {
		return false
	}
	defer done()
	has := func(prefix string) bool {
		for range data.Range(ctx, past.Span{From: prefix, End: clientv3.GetPrefixRangeEnd(prefix)}, 0) { //nolint:errcheck // unreadable data is not blank
			return true
		}
		return false
	}
	found, _ := past.FindPrefix(ctx, data) // without one, the usual prefix is tried
	own := keyPrefix(found)
	return has(own.of(namespaceKeys)) && !has(own.of(kubeadmKeys)) && !has(nodecheck.BootstrapKeys) && !has(own.of(deploymentKeys)) || !has("/")
}

// checkOwner returns a *node.ManagedError if Cluster API has created this node, according to the data that is restored.
// Nothing on the node's disk says so.
func (n *Node) checkOwner(ctx context.Context, path string) error {
	data, done, err := openPinned(ctx, path)
	if err != nil {
		return err
	}
	defer done()
	owner, err := n.owner(ctx, data)
	if owner != nil {
		return &node.ManagedError{Owner: *owner}
	}
	return err
}

func (n *Node) owner(ctx context.Context, data past.Source) (*discover.Owner, error) {
	node, err := past.Get(ctx, data, n.prefix().of(nodeKeys)+n.Name(), 0)
	if err != nil || node == nil {
		return nil, err
	}
	object, err := registry.Metadata(node.Value)
	if err != nil {
		return nil, nil // it is encrypted
	}
	if owner := discover.Owner(distro.ManagerOf(object.Labels, object.Annotations)); owner.Managed {
		return &owner, nil
	}
	return nil, nil
}

// checkKeys returns a refusal if this node's API server could not read something that is restored, because it lacks the
// encryption key that was used at the time.
func (n *Node) checkKeys(ctx context.Context, path string) error {
	readable := n.keyCheck()
	return eachEncrypted(ctx, path, func(kv etcd.KeyValue) error {
		if err := readable(kv); err != nil {
			return refusal{err}
		}
		return nil
	})
}

var allKeys = past.Span{From: "/", End: "0"}

// keyCheck returns a func that says why this node's API server can't decrypt a value. If the encryption config is not
// understood, the func accepts everything: that is an [nodecheck.EncryptionKind] obstacle, which a user may overrule.
func (n *Node) keyCheck() func(etcd.KeyValue) error {
	file, keys, why := n.Encryption()
	if n.Kind == node.K3s && file == nodecheck.K3sEncryption(n.Service.System()) { // the data has its own
		return func(etcd.KeyValue) error { return nil }
	}
	if why == nil {
		why = fmt.Errorf("%s lacks this key, or has another one with this name", file)
		if file == "" {
			why = errors.New("kube-apiserver has no --encryption-provider-config")
			if before := nodecheck.KeptWith(n.Runner(), node.APIServer, "encryption-provider-config"); before != "" {
				why = fmt.Errorf("%w since an upgrade; the flag and its mount are in %s", why, before)
			}
		}
	}
	return func(kv etcd.KeyValue) error {
		if keys.Cover(kv.Key, kv.Value) || errors.Is(why, registry.ErrNoKeys) {
			return nil
		}
		return fmt.Errorf("reading %s needs the encryption key %s: %w", kv.Key, registry.EncryptionKey(kv.Value), why)
	}
}
