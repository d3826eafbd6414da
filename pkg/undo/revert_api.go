package undo

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

// ErrGone means that the object to compare or change does not exist.
var ErrGone = hint.New("it does not exist now", hint.Plain.Say("bring it back: %s", command.New(command.Cluster, "undelete", "TYPE/NAME")))

// checkSource returns [ErrOtherCluster] if a source's data at a revision is not from the API server's cluster. An etcd can
// belong to another cluster, such as a tenant's etcd that runs in a pod.
func (a API) checkSource(ctx context.Context, s past.Source, target Target, revision int64) error {
	uid, err := clusterUID(ctx, s, target, revision)
	if err != nil || uid == "" {
		return err
	}
	now, err := a.Client.Resource(schema.GroupVersionResource{Version: "v1", Resource: namespaces}).Get(ctx, metav1.NamespaceSystem, metav1.GetOptions{})
	if err != nil {
		return fmt.Errorf("read namespace %s, which tells clusters apart: %w", metav1.NamespaceSystem, err)
	}
	if now.GetUID() != uid {
		return fmt.Errorf("%w: its namespace %s has the UID %s, and here it has %s", ErrOtherCluster, metav1.NamespaceSystem, uid, now.GetUID())
	}
	return nil
}

// readNow returns the current state of an object, and a client to change it. then is an earlier state.
func (a API) readNow(ctx context.Context, then *unstructured.Unstructured) (*unstructured.Unstructured, dynamic.ResourceInterface, error) {
	client, err := a.resource(then.GroupVersionKind(), then.GetNamespace())
	if err != nil {
		return nil, nil, err
	}
	now, err := client.Get(ctx, then.GetName(), metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil, nil, ErrGone
	}
	if err != nil {
		return nil, nil, fmt.Errorf("read %s %s: %w", then.GetKind(), then.GetName(), err)
	}
	return now, client, nil
}

// revertedTo returns the object with its earlier content, and with its current status and the current metadata that the
// API server and controllers set.
func revertedTo(now, then *unstructured.Unstructured) *unstructured.Unstructured {
	reverted := then.DeepCopy()
	reverted.SetGroupVersionKind(schema.FromAPIVersionAndKind(now.GetAPIVersion(), now.GetKind()))
	for _, field := range []string{"uid", "resourceVersion", "generation", "creationTimestamp", "managedFields", "deletionTimestamp", "deletionGracePeriodSeconds", "ownerReferences", "finalizers"} {
		value, there, _ := unstructured.NestedFieldCopy(now.Object, "metadata", field)
		if !there {
			unstructured.RemoveNestedField(reverted.Object, "metadata", field)
			continue
		}
		_ = unstructured.SetNestedField(reverted.Object, value, "metadata", field)
	}
	if status, there := now.Object["status"]; there {
		reverted.Object["status"] = status
	} else {
		delete(reverted.Object, "status")
	}
	return reverted
}
