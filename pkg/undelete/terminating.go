package undelete

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// settle is how long controllers may keep deleting objects after the namespace itself is gone.
const settle = 10 * time.Second

// Waited is a namespace whose deletion has ended, with what was in it.
type Waited struct {
	past.Source // the source to plan from
	Revision    int64

	volumes  coreclient.PersistentVolumeInterface
	retained []string // volumes whose policy was Delete
}

// CheckTerminating returns ErrTerminating if the target is being deleted right now.
func CheckTerminating(ctx context.Context, live past.Source, target Target) error {
	now, err := past.Get(ctx, live, target.key, 0)
	if err == nil && deletedAt(now) != nil {
		return fmt.Errorf("%w: %s", ErrTerminating, target.Name)
	}
	return err
}

// AfterDeletion waits until a terminating namespace is gone, because anything written back earlier would be deleted
// again. It keeps the namespace's contents in memory. It also sets the namespace's volumes to Retain, because the
// Delete policy would destroy their disks; [Waited.Release] undoes that. agree is called once everything has been read,
// because etcd may compact the data while the user decides. say is called with what is being waited for. volumes may be
// nil if there is no API server. revision is the one to bring back; 0 means the last one before the deletion.
func AfterDeletion(ctx context.Context, s past.Source, target Target, revision int64, volumes coreclient.PersistentVolumeInterface, agree func() error, say func(string)) (_ *Waited, err error) {
	if revision == 0 {
		deletion, err := past.FindDeletion(ctx, s, target.key)
		if err != nil {
			return nil, err
		}
		revision = deletion.Whole
	}
	w := &Waited{Revision: revision, volumes: volumes}
	w.Source, err = past.Hold(ctx, s, target.all(), revision, func(kv past.KeyValue) bool {
		o, ok := target.parse(kv.Key)
		return ok && (target.contains(o) || o.Resource == "ipaddresses")
	})
	if err != nil {
		return nil, err
	}
	if err := agree(); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil && len(w.retained) > 0 {
			err = fmt.Errorf("%w (these volumes now have the reclaim policy Retain, and keep it: %s)", err, strings.Join(w.retained, ", "))
		}
	}()
	if err := w.retain(ctx, target.Name); err != nil {
		return nil, err
	}
	say(fmt.Sprintf("waiting until the deletion of %s has ended", target.Name))
	for next := time.Now().Add(5 * time.Second); ; {
		var now *past.KeyValue
		err := Retry(ctx, say, func() (err error) {
			now, err = past.Get(ctx, s, target.key, 0)
			return err
		})
		if err != nil {
			return nil, err
		}
		if deletedAt(now) == nil { // it is gone, or someone recreated it immediately
			break
		}
		if time.Now().After(next) {
			next = time.Now().Add(30 * time.Second)
			say("still waiting: " + blocking(now.Value))
		}
		if err := sleep(ctx, time.Second); err != nil {
			return nil, err
		}
	}
	if err := sleep(ctx, settle); err != nil {
		return nil, err
	}
	return w, nil
}

// blocking returns what the namespace controller reports it is waiting for.
func blocking(value []byte) string {
	object, err := registry.Decode(value)
	if err != nil {
		return "the namespace is still there"
	}
	var namespace corev1.Namespace
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &namespace); err == nil {
		var messages []string // the remaining objects and finalizers
		for _, condition := range namespace.Status.Conditions {
			if condition.Status == corev1.ConditionTrue && condition.Type != corev1.NamespaceDeletionContentFailure {
				messages = append(messages, condition.Message)
			}
		}
		if len(messages) > 0 {
			return strings.Join(messages, "; ")
		}
	}
	return "the namespace is still there"
}

// retain sets the reclaim policy of the namespace's volumes from Delete to Retain.
func (w *Waited) retain(ctx context.Context, namespace string) error {
	if w.volumes == nil {
		return nil
	}
	list, err := w.volumes.List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("list volumes: %w", err)
	}
	var failed []error // the other volumes must still be kept
	for _, volume := range list.Items {
		claim := volume.Spec.ClaimRef
		if claim == nil || claim.Namespace != namespace || volume.Spec.PersistentVolumeReclaimPolicy != corev1.PersistentVolumeReclaimDelete {
			continue
		}
		switch err := w.setPolicy(ctx, volume.Name, corev1.PersistentVolumeReclaimRetain); {
		case err == nil:
			w.retained = append(w.retained, volume.Name)
		case !apierrors.IsNotFound(err):
			failed = append(failed, err)
		}
	}
	return errors.Join(failed...)
}

func (w *Waited) setPolicy(ctx context.Context, volume string, policy corev1.PersistentVolumeReclaimPolicy) error {
	patch := fmt.Appendf(nil, `{"spec":{"persistentVolumeReclaimPolicy":%q}}`, policy)
	if _, err := w.volumes.Patch(ctx, volume, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: FieldManager}); err != nil {
		return fmt.Errorf("set the reclaim policy of volume %s to %s: %w", volume, policy, err)
	}
	return nil
}

// Retained returns the volumes whose reclaim policy was Delete, and is Retain now.
func (w *Waited) Retained() []string { return w.retained }

// Release sets the volumes' policy back to Delete as soon as each is bound to its claim again. Those that
// are not bound stay retained, or their disks would be destroyed.
func (w *Waited) Release(ctx context.Context) error {
	var errs []error
	deadline := time.Now().Add(30 * time.Second)
	w.retained = slices.DeleteFunc(w.retained, func(name string) bool {
		released, err := w.release(ctx, name, deadline)
		errs = append(errs, err)
		return released
	})
	return errors.Join(errs...)
}

func (w *Waited) release(ctx context.Context, name string, deadline time.Time) (bool, error) {
	for {
		volume, err := w.volumes.Get(ctx, name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) { // its deletion had begun before its policy was changed
			return true, nil
		}
		if err != nil {
			return false, fmt.Errorf("read volume %s: %w", name, err)
		}
		if volume.Status.Phase == corev1.VolumeBound {
			err := w.setPolicy(ctx, name, corev1.PersistentVolumeReclaimDelete)
			return err == nil, err
		}
		if time.Now().After(deadline) {
			return false, nil
		}
		if err := sleep(ctx, 500*time.Millisecond); err != nil {
			return false, err
		}
	}
}
