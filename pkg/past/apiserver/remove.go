package apiserver

import (
	"context"
	"fmt"
	"strconv"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// Remove removes an object unless it has changed since kv was read. If it is being deleted, that takes its finalizers away.
func (s *Source) Remove(ctx context.Context, kv past.KeyValue) error {
	object, err := registry.Metadata(kv.Value)
	if err != nil {
		return err
	}
	tables, _, err := s.within(below(kv.Key))
	if err != nil || len(tables) == 0 {
		return err
	}
	client, revision := s.names.Resource(tables[0].resource).Namespace(object.Namespace), strconv.FormatInt(kv.ModRevision, 10)
	err = s.request(ctx, func(ctx context.Context) error {
		if object.DeletionTimestamp == nil {
			return client.Delete(ctx, object.Name, metav1.DeleteOptions{Preconditions: &metav1.Preconditions{ResourceVersion: &revision}})
		}
		patch := fmt.Appendf(nil, `{"metadata":{"finalizers":null,"resourceVersion":%q}}`, revision)
		_, err := client.Patch(ctx, object.Name, types.MergePatchType, patch, metav1.PatchOptions{})
		return err
	})
	if err != nil && !apierrors.IsNotFound(err) && !apierrors.IsConflict(err) {
		return fmt.Errorf("remove %s %s: %w", object.Kind, object.Name, err)
	}
	return nil
}
