package source

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// examine reads from a timeline what its documents don't show: whether it continues the cluster's history, which ends
// with last so far.
func (l *lineage) examine(ctx context.Context, last, c *store.Contents) (why aside, err error) {
	stranger := func(parent *store.Contents) bool { // a cluster that is rebuilt at the same addresses has the same ID
		return parent.Timeline.ID == c.Timeline.Parent && (l.aside[parent] == foreign || l.aside[parent] == unchecked)
	}
	if !restored(last, c) && !slices.ContainsFunc(l.all, stranger) {
		return "", nil
	}
	if c.Bases[0].Info.Floor >= restore.DefaultBump { // a new cluster has no such revision
		continues := func(next *store.Contents) bool {
			return next.Timeline.Parent == c.Timeline.ID && len(next.Bases) > 0 && !restored(c, next)
		}
		if slices.ContainsFunc(l.all, continues) {
			return "", nil
		}
		if unused, _ := l.unused(ctx, c); unused { // what can't be read is reported when it is needed
			why = givenUp
		}
		return why, ctx.Err()
	}
	if sameFingerprint(last, c) {
		return "", nil
	}
	before, err := l.owner(ctx, last, last.Bases[len(last.Bases)-1])
	var after string
	if err == nil {
		after, err = l.owner(ctx, c, c.Bases[len(c.Bases)-1])
	}
	switch {
	case ctx.Err() != nil, errors.Is(err, store.ErrUnreachable), errors.Is(err, store.ErrSealed) && len(l.spec.Archive.Identities) == 0:
		return "", err
	case err != nil:
		return unchecked, nil
	case before != after && before != "":
		return foreign, nil
	}
	return "", nil
}

// owner returns what identifies the namespace kube-system in a base, or "" if it has none. The UID in the timeline's
// document may only be what its writer was told: an agent of an older release also stored an empty cluster under it.
func (l *lineage) owner(ctx context.Context, c *store.Contents, b store.Base) (string, error) {
	kv, err := l.keyAt(ctx, c, int64(b.Info.Last), cmp.Or(l.spec.Prefix, "/registry/")+"namespaces/kube-system")
	if err != nil || kv == nil {
		return "", err
	}
	if object, err := registry.Metadata(kv.Value); err == nil {
		return string(object.UID), nil
	}
	return fmt.Sprint("created in revision ", kv.CreateRevision), nil // its value is encrypted
}

// keyAt returns a key as it was at a revision of a timeline, or nil if it did not exist.
func (l *lineage) keyAt(ctx context.Context, c *store.Contents, revision int64, key string) (*past.KeyValue, error) {
	scratch, err := ScratchDir(l.spec.Scratch)
	if err != nil {
		return nil, err
	}
	plan, err := archive.Plan(ctx, l.Archive, c, archive.When{Revision: segment.Revision(revision)})
	if err != nil {
		return nil, err
	}
	return past.ArchivedKey(ctx, l.Archive, plan, key, l.spec.Keys, scratch)
}

// errUsed ends the search for a change that no recovery makes.
var errUsed = errors.New("the restored etcd was used")

// unused reports whether a timeline has the restored data of a Kubernetes cluster, and no changes but a recovery's own. A
// recovery starts no API server before it is certain to keep the new data, and Kubernetes renews Leases all the time. So
// in a timeline that was used, the newest segment shows that.
func (l *lineage) unused(ctx context.Context, c *store.Contents) (bool, error) {
	floor := c.Bases[0].Info.Floor
	if len(c.Pruned) > 0 || c.Bases[len(c.Bases)-1].Info.Floor != floor {
		return false, nil
	}
	for _, s := range slices.Backward(c.Cover()) {
		err := eachChange(ctx, l.Archive, c.Timeline.ID, []store.Segment{s}, func(change segment.Change) error {
			if slices.ContainsFunc(change.Events, func(e segment.Event) bool { return !byRecovery(string(e.Key()), e.Tombstone) }) {
				return errUsed
			}
			return nil
		})
		if err != nil {
			return false, err
		}
	}
	records, err := l.records(ctx, c, archive.When{Latest: true})
	if err != nil {
		return false, err
	}
	defer records.Close() //nolint:errcheck // only read
	_, head, _ := records.Bounds(ctx)
	for change, err := range records.Changes(ctx, "/", int64(floor)+1, head) {
		if err != nil || !byRecovery(change.Key, change.Deleted) {
			return false, err
		}
	}
	for kv, err := range records.Range(ctx, past.Span{From: "/", End: "0", KeysOnly: true}, int64(floor)) {
		if err != nil || strings.Contains(kv.Key, "/leases/") || strings.Contains(kv.Key, "/masterleases/") {
			return err == nil, err
		}
	}
	return false, nil // without Leases, silence shows nothing
}

// byRecovery reports whether a change may be one of those in pkg/recover/correct.go.
func byRecovery(key string, deleted bool) bool {
	return strings.Contains(key, "/pods/") || strings.Contains(key, "/volumeattachments/") || deleted && strings.Contains(key, "/leases/kube-system/")
}

// records opens a state of a timeline. The caller closes it.
func (l *lineage) records(ctx context.Context, c *store.Contents, when archive.When) (*past.Records, error) {
	scratch, err := ScratchDir(l.spec.Scratch)
	if err != nil {
		return nil, err
	}
	plan, err := archive.Plan(ctx, l.Archive, c, when)
	if err != nil {
		return nil, err
	}
	return past.OpenArchive(ctx, l.Archive, plan, scratch)
}

// sameState reports whether timelines have the same keys and values at a revision. One that can't be read may differ.
func (l *lineage) sameState(ctx context.Context, timelines []*store.Contents, revision int64) (bool, error) {
	sums := map[string]bool{}
	for _, c := range timelines {
		sum, err := l.sumAt(ctx, c, revision)
		if errors.Is(err, store.ErrSealed) && len(l.spec.Archive.Identities) == 0 {
			return false, err
		}
		if sums[sum] = true; err != nil || len(sums) > 1 {
			return false, ctx.Err()
		}
	}
	return true, nil
}

func (l *lineage) sumAt(ctx context.Context, c *store.Contents, revision int64) (string, error) {
	records, err := l.records(ctx, c, archive.When{Revision: segment.Revision(revision)})
	if err != nil {
		return "", err
	}
	defer records.Close() //nolint:errcheck // only read
	sum := sha256.New()
	for kv, err := range records.Range(ctx, past.Span{End: "\xff\xff\xff\xff"}, revision) {
		if err != nil {
			return "", err
		}
		_, _ = fmt.Fprintf(sum, "%q %d %d %d %d:%s", kv.Key, kv.CreateRevision, kv.ModRevision, kv.Lease, len(kv.Value), kv.Value) // a hash doesn't fail
	}
	return string(sum.Sum(nil)), nil
}
