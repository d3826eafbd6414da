package undo

import (
	"context"
	"slices"
	"strconv"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/client-go/dynamic"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

// withoutMarks returns a plan that has each encrypted object as it was before its deletion began. The last value of one with a
// finalizer has a deletionTimestamp, which only the API server can see. Where that can't be asked, the plan stays as it is.
func withoutMarks(ctx context.Context, api API, live past.Source, plan *Plan) (*Plan, error) {
	objects := slices.DeleteFunc(slices.Clone(plan.Objects), func(o Object) bool {
		kv := o.Stored()
		return !isEncrypted(o) || kv.Encrypted != nil || kv.ModRevision == kv.CreateRevision
	})
	var mu sync.Mutex
	var earlier []past.KeyValue
	readAll(ctx, api, objects, func(ctx context.Context, client dynamic.ResourceInterface, o Object, _ string) error {
		if kv := lastIntact(ctx, client, live, o, o.Stored().ModRevision); kv != nil && !hasValueOf(*kv, o) {
			mu.Lock()
			defer mu.Unlock()
			earlier = append(earlier, *kv)
		}
		return ctx.Err()
	})
	if len(earlier) == 0 {
		return plan, nil
	}
	return plan.replanWith(ctx, keptObjects{Values: earlier}, live)
}

// onlyProven returns a plan without the values that we can't decrypt, unless they are written as they are, and the API server
// has read them and found them intact.
func onlyProven(ctx context.Context, api API, live past.Source, plan *Plan, mode writeMode) *Plan {
	proven := *plan
	proven.Objects = nil
	var sealed []Object
	for _, o := range plan.Objects {
		if !isEncrypted(o) || o.Stored().Encrypted != nil {
			proven.Objects = append(proven.Objects, o)
		} else if mode == modeDirect {
			sealed = append(sealed, o)
		}
	}
	var mu sync.Mutex
	readAll(ctx, api, sealed, func(ctx context.Context, client dynamic.ResourceInterface, o Object, _ string) error {
		if kv := lastIntact(ctx, client, live, o, plan.revisionOf(o)); kv != nil && hasValueOf(*kv, o) {
			mu.Lock()
			defer mu.Unlock()
			proven.Objects = append(proven.Objects, o)
		}
		return ctx.Err()
	})
	return &proven
}

// lastIntact returns an object's last value without a deletionTimestamp up to a revision, or nil if that is not known.
func lastIntact(ctx context.Context, client dynamic.ResourceInterface, live past.Source, o Object, revision int64) *past.KeyValue {
	for {
		list, err := client.List(ctx, metav1.ListOptions{
			FieldSelector:   fields.OneTermEqualSelector("metadata.name", o.Name).String(),
			ResourceVersion: strconv.FormatInt(revision, 10), ResourceVersionMatch: metav1.ResourceVersionMatchExact,
		})
		if err != nil || len(list.Items) != 1 {
			return nil
		}
		kv, err := past.Get(ctx, live, o.Stored().Key, revision)
		if err != nil || kv == nil || revision == o.Stored().ModRevision && !hasValueOf(*kv, o) { // etcd may have been restored since a backup
			return nil
		}
		if list.Items[0].GetDeletionTimestamp() == nil {
			return kv
		}
		revision = kv.ModRevision - 1
	}
}
