package undo

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// heldDeletion is deletions that have not ended, with all that they will remove.
type heldDeletion struct {
	// Removed are the APIServices that were removed to end them.
	Removed []registry.Object

	live    past.Source // the running etcd
	objects []Object    // that are being deleted
	target  Target      // the same
	pending []string    // their keys
	ahead   bool        // see asIfEnded

	values []past.KeyValue
	readAt map[string]int64 // by key, a revision at which it had that value
	late   map[string]bool  // the keys of the marked values that have no earlier one
	owned  map[string]bool  // see ownedBy

	volumes    coreclient.PersistentVolumeInterface
	endangered []string // the volumes whose disks the deletions would destroy
	retained   []string // those of them whose policy is Retain now

	other *Blocker           // see blockers
	said  string             // the last refusal to end the deletion
	safe  map[types.UID]bool // see lost
}

// waitOptions configure the wait for a deletion.
type waitOptions struct {
	Volumes coreclient.PersistentVolumeInterface // nil if there is no API server
	Say     func(string)                         // gets what holds the deletion up
	Step    func(string)                         // gets what is being waited for
	// Unprotected gets the volumes whose disks the deletion destroys, because their policy could not be changed.
	Unprotected func(volumes []string)
	// Blocked asks whether to remove what has blocked the deletion for a while. It is not called while a volume is
	// unprotected, and not again after a no. If it is nil, Remove is not needed.
	Blocked func([]Blocker) bool
	Remove  func(context.Context, past.KeyValue) error
	// Preview keeps Blocked from being called while a blocker would not come back. It may be nil.
	Preview previewFunc
}

// protect sets the volumes to Retain, because the policy Delete would destroy their disks. [heldDeletion.Release] undoes that.
func (w *heldDeletion) protect(ctx context.Context, o waitOptions) error {
	w.volumes = o.Volumes
	if err := w.retain(ctx); err != nil {
		o.Say(warning.AdvisoryLine(warning.Detour, "%s", err))
	}
	return retry(ctx, o.Say, func() error {
		volumes, err := w.unprotected(ctx)
		if len(volumes) > 0 {
			o.Unprotected(volumes)
		}
		return err
	})
}

// await waits for the deletions, and can end one that is blocked. It gives up on other objects than namespaces and definitions
// after a while. Of those it returns the remaining ones, if they take long.
func (w *heldDeletion) await(ctx context.Context, o *waitOptions) (remaining []registry.Object, err error) {
	what := etcd.Count(len(w.objects), "object")
	if holders := holdersOf(w.objects); len(holders) > 0 {
		what = NameSome(holders)
	}
	o.Step("waiting until the deletion of " + what + " has ended")
	going, err := w.untilGone(ctx, o)
	if err != nil {
		return nil, err
	}
	before := holdersOf(w.objects)
	w.objects = slices.DeleteFunc(slices.Clone(w.objects), func(o Object) bool {
		return !slices.ContainsFunc(going, func(kv past.KeyValue) bool { return kv.Key == o.stored.Key })
	})
	w.pending, w.safe = keysOf(w.objects), nil
	w.target = Several(w.target.prefix, slices.Collect(maps.Keys(namesOf(w.objects)))) // the others may come back now
	for _, holder := range holdersOf(w.objects) {
		remaining = append(remaining, holder.Object)
	}
	if len(remaining) == len(before) {
		return remaining, nil
	}
	return remaining, deadline.Sleep(ctx, limitsOf(ctx).Settle)
}

func holdersOf(objects []Object) []Object {
	return slices.DeleteFunc(slices.Clone(objects), func(o Object) bool { return !o.holdsOthers() })
}

// going returns the target's objects that are still being deleted. One that someone has recreated is not among them.
func (w *heldDeletion) going(ctx context.Context) (going []past.KeyValue, err error) {
	now, err := w.live.Newest(ctx, w.pending)
	for _, key := range w.pending {
		if kv, exists := now[key]; exists && deletedAt(&kv) != nil {
			going = append(going, kv)
		}
	}
	return going, err
}

// untilGone returns the objects that are still being deleted when [heldDeletion.await] ends.
func (w *heldDeletion) untilGone(ctx context.Context, o *waitOptions) (going []past.KeyValue, err error) {
	var blockers []Blocker
	limit, began := limitsOf(ctx), time.Now()
	since, report, look := began, began.Add(limit.Stuck/4), began
	hopeless := false // the blockers can't be removed
	for {
		err := retry(ctx, o.Say, func() (err error) {
			going, err = w.going(ctx)
			if err != nil || len(going) == 0 || time.Now().Before(look) {
				return err
			}
			found, err := w.blockers(ctx, w.live, going)
			if !slices.EqualFunc(found, blockers, func(a, b Blocker) bool { return a.Object == b.Object }) {
				since, hopeless = time.Now(), o.Blocked == nil
			}
			blockers, look = found, time.Now().Add(limit.Stuck/4)
			return err
		})
		holder := slices.IndexFunc(going, func(kv past.KeyValue) bool {
			object, _ := w.target.parse(kv.Key)
			return Object{Object: object}.holdsOthers()
		})
		over := time.Since(since) > limit.Grace
		if holder >= 0 { // an operator that came back before its blockers are removed would finalize them
			over = time.Since(began) > limit.Grace && (len(blockers) == 0 || hopeless)
		}
		if err != nil || len(going) == 0 || over {
			return going, err
		}
		if time.Now().After(report) {
			report = time.Now().Add(limit.Stuck * 3 / 2)
			o.Say("still waiting: " + w.describe(going[max(holder, 0)]) + w.howToEnd(blockers))
		}
		if len(blockers) > 0 && time.Since(since) > limit.Stuck && o.Blocked != nil {
			removed, err := w.unblock(ctx, w.live, o, blockers)
			if err != nil {
				return nil, err
			}
			hopeless = !removed
			if removed || holder >= 0 {
				since = time.Now()
			}
		}
		if err := deadline.Sleep(ctx, time.Second); err != nil {
			return nil, err
		}
	}
}

// with returns the target with more objects.
func (t Target) with(objects []registry.Object) Target {
	chosen := Several(t.prefix, objects).chosen
	maps.Copy(chosen, t.chosen)
	t.chosen = chosen
	return t
}

var notBlocking = []corev1.NamespaceConditionType{"Established", "NamesAccepted", "KubernetesAPIApprovalPolicyConformant", "NonStructuralSchema"}

// blocking returns what the controller of a namespace or a definition reports it is waiting for.
func blocking(value []byte) string {
	object, err := registry.Decode(value)
	if err != nil {
		return "it is still there"
	}
	var namespace corev1.Namespace
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &namespace); err == nil {
		var messages []string // the remaining objects and finalizers
		for _, condition := range namespace.Status.Conditions {
			if condition.Status == corev1.ConditionTrue && !slices.Contains(notBlocking, condition.Type) {
				messages = append(messages, condition.Message)
			}
		}
		if len(messages) > 0 {
			return strings.Join(messages, "; ")
		}
	}
	return "it is still there"
}

// destroys reports whether the deletion destroys the disk of a volume.
func (w *heldDeletion) destroys(volume *corev1.PersistentVolume) bool {
	claim := volume.Spec.ClaimRef
	if claim == nil || volume.Spec.PersistentVolumeReclaimPolicy != corev1.PersistentVolumeReclaimDelete {
		return false
	}
	o := registry.Object{Resource: "persistentvolumeclaims", Namespace: claim.Namespace, Name: claim.Name}
	return w.target.contains(o) || w.owned[registry.Key(w.target.prefix, "", o)]
}

// unprotected returns the volumes in etcd whose disks the deletion destroys. One that can't be read may be among them.
func (w *heldDeletion) unprotected(ctx context.Context) (names []string, err error) {
	directory := w.target.prefix + "persistentvolumes"
	for kv, err := range w.live.Range(ctx, past.Span{From: directory + "/", End: directory + "0"}, 0) {
		if past.IsUnread(err) {
			return w.claimedVolumes(), nil
		}
		if err != nil {
			return nil, err
		}
		var volume corev1.PersistentVolume
		object, err := registry.Decode(kv.Value)
		if err != nil || runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &volume) != nil || w.destroys(&volume) {
			if name := path.Base(kv.Key); !slices.Contains(w.retained, name) {
				names = append(names, name)
			}
		}
	}
	return names, nil
}

// retain sets the reclaim policy of the target's volumes from Delete to Retain.
func (w *heldDeletion) retain(ctx context.Context) error {
	if w.volumes == nil {
		return nil
	}
	list, err := w.volumes.List(ctx, metav1.ListOptions{})
	if apierrors.IsForbidden(err) && len(w.claimedVolumes()) == 0 { // there is nothing to protect
		return nil
	}
	if err != nil {
		return fmt.Errorf("list volumes: %w", err)
	}
	var failed []error // the other volumes must still be kept
	for _, volume := range list.Items {
		if !w.destroys(&volume) {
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

func (w *heldDeletion) setPolicy(ctx context.Context, volume string, policy corev1.PersistentVolumeReclaimPolicy) error {
	patch := fmt.Appendf(nil, `{"spec":{"persistentVolumeReclaimPolicy":%q}}`, policy)
	if _, err := w.volumes.Patch(ctx, volume, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: fieldManager}); err != nil {
		return fmt.Errorf("set the reclaim policy of volume %s to %s: %w", volume, policy, err)
	}
	return nil
}

// Retained returns the volumes whose reclaim policy was Delete, and is Retain now.
func (w *heldDeletion) Retained() []string { return w.retained }

// Release sets the volumes' policy back to Delete as soon as each is bound to its claim again. Those that
// are not bound, or whose claim is still being deleted, stay retained, or their disks would be destroyed.
func (w *heldDeletion) Release(ctx context.Context) error {
	var errs []error
	deadline := time.Now().Add(30 * time.Second)
	w.retained = slices.DeleteFunc(w.retained, func(name string) bool {
		released, err := w.release(ctx, name, deadline)
		errs = append(errs, err)
		return released
	})
	return errors.Join(errs...)
}

func (w *heldDeletion) release(ctx context.Context, name string, until time.Time) (bool, error) {
	for {
		volume, err := w.volumes.Get(ctx, name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) { // its deletion had begun before its policy was changed
			return true, nil
		}
		if err != nil {
			return false, fmt.Errorf("read volume %s: %w", name, err)
		}
		if volume.Status.Phase == corev1.VolumeBound {
			if stays, err := w.claimStays(ctx, volume.Spec.ClaimRef); !stays {
				return false, err
			}
			err := w.setPolicy(ctx, name, corev1.PersistentVolumeReclaimDelete)
			return err == nil, err
		}
		if time.Now().After(until) {
			return false, nil
		}
		if err := deadline.Sleep(ctx, 500*time.Millisecond); err != nil {
			return false, err
		}
	}
}

// claimStays reports whether a volume's claim exists, and is not being deleted. The volume is bound until shortly after
// its claim is gone.
func (w *heldDeletion) claimStays(ctx context.Context, claim *corev1.ObjectReference) (bool, error) {
	if claim == nil {
		return false, nil
	}
	key := registry.Key(w.target.prefix, "", registry.Object{Resource: "persistentvolumeclaims", Namespace: claim.Namespace, Name: claim.Name})
	if len(holdersOf(w.objects)) > 0 && w.goes(key) { // its turn is still to come
		return false, nil
	}
	now, err := w.live.Newest(ctx, []string{key})
	kv, exists := now[key]
	return exists && deletedAt(&kv) == nil, err
}
