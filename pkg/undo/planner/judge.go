package planner

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/marks"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

// sort decides what to do with every object that belongs to the target, and puts those that come back in the order in
// which they are written.
func (w *world) sort(ctx context.Context, plan *Plan) error {
	objects := w.belong()
	w.identify(objects)
	slices.SortFunc(objects, inOrder)
	if err := w.readAgain(ctx, objects); err != nil {
		return err
	}
	if err := w.findHeld(ctx, objects); err != nil {
		return err
	}
	var taken map[ServiceUse]string
	var err error
	if slices.ContainsFunc(objects, func(o *Object) bool { return o.Resource == "services" }) {
		taken, err = w.servicesNow(ctx)
		if err != nil {
			return err
		}
	}
	w.postponed, w.replaced = map[types.UID]bool{}, map[types.UID]bool{}
	returned := map[types.UID]bool{} // the encrypted objects among those that are back
	leave := func(o *Object, left *Left) bool {
		if left == nil {
			return false
		}
		w.leave(o)
		left.Object = *o
		w.postponed[o.UID], w.replaced[o.UID] = left.Reason.Code == reason.Postponed, left.Reason.HasSuccessor()
		switch {
		case left.Reason.Code == 0: // it is back
			if o.Meta == nil {
				returned[o.UID] = true
			}
		case left.Reason.IsRebuilt():
			w.rebuilt[o.UID] = true
			plan.Rebuilt = append(plan.Rebuilt, *left)
		case left.NeedsNewUID:
			plan.NewUID = append(plan.NewUID, *left)
		default:
			plan.Left = append(plan.Left, *left)
		}
		return true
	}
	objects = slices.DeleteFunc(objects, func(o *Object) bool {
		if err != nil {
			return false
		}
		var left *Left
		left, err = w.judge(ctx, o, taken)
		return leave(o, left)
	})
	if err != nil {
		return err
	}
	alive, err := w.living(ctx, objects)
	if err != nil {
		return err
	}
	maps.Copy(alive, returned)
	for before := -1; before != len(objects); { // leaving out an object also leaves out its dependents
		before = len(objects)
		objects = slices.DeleteFunc(objects, func(o *Object) bool { return leave(o, w.judgeOwners(o, alive)) })
	}
	w.measure(objects)
	plan.Checked, err = w.checked(ctx, objects)
	if err != nil {
		return err
	}
	objects = append(objects, w.addresses(time.Now())...)
	slices.SortFunc(objects, inOrder)
	for _, o := range objects {
		if o.Held != "" {
			o.Risk, err = w.partnerGoing(ctx, o)
			if err != nil {
				return err
			}
		}
		plan.Objects = append(plan.Objects, *o)
	}
	plan.Notes, err = w.notes(ctx, objects)
	return err
}

// readAgain reads those objects whose keys exist again.
func (w *world) readAgain(ctx context.Context, objects []*Object) (err error) {
	var keys []string
	for _, o := range objects {
		if o.Lost.Now != nil {
			keys = append(keys, o.Lost.Key)
		}
	}
	w.again, err = w.source.Newest(ctx, keys)
	return err
}

// judgeOwners leaves out what the garbage collector would delete at once.
func (w *world) judgeOwners(o *Object, alive map[types.UID]bool) *Left {
	owners := o.Owners()
	if len(owners) == 0 || slices.ContainsFunc(owners, func(owner metav1.OwnerReference) bool { return alive[owner.UID] || w.comesBack(owner) }) {
		return nil
	}
	if slices.ContainsFunc(owners, func(owner metav1.OwnerReference) bool { return w.postponed[owner.UID] }) {
		return &Left{Reason: reason.Of(reason.Postponed)}
	}
	if o.Held != "" {
		o.Held = ""
		return &Left{Reason: reason.Of(reason.Terminating)}
	}
	if i := slices.IndexFunc(owners, func(owner metav1.OwnerReference) bool { return w.rebuilt[owner.UID] }); i >= 0 {
		return &Left{Reason: reason.Of(reason.ComesWithOwner, owners[i].Kind)}
	}
	if w.replaced[owners[0].UID] {
		return &Left{Reason: reason.Of(reason.OwnerReplaced, owners[0].Kind, owners[0].Name), NeedsNewUID: true}
	}
	return &Left{Reason: reason.Of(reason.OwnerGone, owners[0].Kind, owners[0].Name), NeedsNewUID: true}
}

// judge returns the reason not to write an object back, or nil if there is none.
func (w *world) judge(ctx context.Context, o *Object, taken map[ServiceUse]string) (*Left, error) {
	if w.isPostponed(o) {
		return &Left{Reason: reason.Of(reason.Postponed)}, nil
	}
	if now := o.Lost.Now; now != nil {
		kv, exists := w.again[o.Lost.Key]
		switch {
		case o.Held != "":
			return nil, nil
		case !exists && now.CreateRevision == o.Lost.CreateRevision, exists && o.IsStoredAs(kv) && DeletedAt(&kv) != nil:
			return w.judgeGoing(ctx, o)
		case exists && kv.CreateRevision == o.Lost.CreateRevision: // it was never deleted
		case exists && !o.IsStoredAs(kv):
			return w.judgeReplaced(ctx, o, kv)
		case now.ModRevision == now.CreateRevision && !now.MayBeOlder && !marks.IsOutline(o.Lost.KeyValue): // an undelete was interrupted before it had finished
			return nil, nil
		}
		return &Left{}, nil // it is back
	}
	if o.Namespace != "" {
		if exists, err := w.hasNamespace(ctx, o.Namespace); err != nil || !exists {
			return &Left{Reason: reason.Of(reason.NoNamespace, o.Namespace)}, err
		}
	}
	if _, err := registry.Metadata(o.Lost.Value); err != nil && !errors.Is(err, registry.ErrEncrypted) {
		return &Left{Reason: reason.Of(reason.Undecodable, err.Error())}, nil
	}
	if o.Meta != nil && o.Meta.DeletionTimestamp != nil {
		return &Left{Reason: reason.Of(reason.AlreadyDeleting)}, nil
	}
	if o.Group != "" && o.Resource != DefinitionType && o.Resource != "apiservices" {
		if left, err := w.judgeCustom(ctx, o); left != nil || err != nil {
			return left, err
		}
	}
	if left, err := w.judgeEncrypted(ctx, o); left != nil || err != nil {
		return left, err
	}
	risky := []string{"pods", "services", "endpoints", "endpointslices", "persistentvolumeclaims", "persistentvolumes"}
	inside := o.Group == "" && slices.Contains(risky, o.Resource)
	judged := o.Group == "" && slices.Contains([]string{"secrets", "jobs", "nodes", "statefulsets"}, o.Resource)
	switch {
	case o.Meta == nil && inside:
		return &Left{Reason: reason.Of(reason.EncryptedRisky)}, nil
	case o.Meta == nil, !inside && !judged:
		return nil, nil
	}
	object, err := registry.Decode(o.Lost.Value)
	if err != nil {
		return nil, err
	}
	switch o.Resource {
	case "pods":
		return judgePod(object), nil
	case "services":
		return judgeService(object, taken), nil
	case "nodes":
		return w.judgeNode(ctx, object)
	case "jobs":
		return judgeJob(object, time.Now())
	case "statefulsets":
		if !w.target.Cancels && isHeldByPartition(object) {
			return &Left{Reason: reason.Of(reason.RolloutHeld)}, nil
		}
	case "endpoints":
		if made, err := w.hasSelector(ctx, o); err != nil || made {
			return &Left{Reason: reason.Of(reason.MadeByService)}, err
		}
	case "endpointslices":
		switch object.GetLabels()[discoveryv1.LabelManagedBy] { // users set other manager names on their own slices
		case "endpointslice-controller.k8s.io", "endpointslicemirroring-controller.k8s.io":
			return &Left{Reason: reason.Of(reason.MadeByService)}, nil
		}
	case "persistentvolumeclaims":
		return w.judgeClaim(ctx, o, object)
	case "persistentvolumes":
		if policy, _, _ := unstructured.NestedString(object.Object, "spec", "persistentVolumeReclaimPolicy"); policy == string(corev1.PersistentVolumeReclaimDelete) {
			o.Risk = "it had the reclaim policy Delete, so its data may be gone"
		}
		return w.judgeVolume(ctx, object)
	case "secrets":
		if account := object.GetAnnotations()[corev1.ServiceAccountUIDKey]; account != "" && !w.uids[types.UID(account)] {
			return w.judgeToken(ctx, o, object)
		}
	}
	return nil, nil
}

// isPostponed reports whether an object has to wait for the remaining deletions. A guard may need a Service among them, and a
// volume its claim.
func (w *world) isPostponed(o *Object) bool {
	needs := []registry.Object{o.Object, NamespaceOf(o.Object), DefinitionOf(o.Object)}
	mayNeed := o.IsGuard() || o.Group == "" && o.Resource == VolumeType
	return slices.ContainsFunc(w.remaining, func(going registry.Object) bool { return mayNeed || slices.Contains(needs, going) })
}

// hasNamespace reports whether a namespace comes back, or exists and stays.
func (w *world) hasNamespace(ctx context.Context, name string) (bool, error) {
	o := registry.Object{Resource: NamespaceType, Name: name}
	exists, known := w.namespaces[name]
	if known || w.back[o] != nil {
		return exists || w.back[o] != nil, nil
	}
	object, err := w.get(ctx, registry.Key(w.target.prefix, "", o))
	if past.IsUnread(err) { // the API server decides
		return true, nil
	}
	if err != nil {
		return false, err
	}
	if w.namespaces == nil {
		w.namespaces = map[string]bool{}
	}
	w.namespaces[name] = object != nil && object.GetDeletionTimestamp() == nil
	return w.namespaces[name], nil
}

// judgeCustom requires the definition of a custom resource, with the version in which the object is stored.
func (w *world) judgeCustom(ctx context.Context, o *Object) (*Left, error) {
	definition, err := w.definition(ctx, o.Object)
	if past.IsUnread(err) { // its type is served, or it would not have been read
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	name := DefinitionOf(o.Object).Name
	if definition == nil {
		return &Left{Reason: reason.Of(reason.NoDefinition, name)}, nil
	}
	if o.Meta == nil {
		return nil, nil // its version is not known; definitions keep their stored versions
	}
	versions, _, _ := unstructured.NestedStringSlice(definition.Object, "status", "storedVersions")
	if !w.target.Cancels { // a copy is sent to the API server, which converts it
		all, _, _ := unstructured.NestedSlice(definition.Object, "spec", "versions")
		for _, version := range all {
			if fields, _ := version.(map[string]any); fields["served"] == true {
				versions = append(versions, fmt.Sprint(fields["name"]))
			}
		}
	}
	if _, version, _ := strings.Cut(o.Meta.APIVersion, "/"); !slices.Contains(versions, version) {
		return &Left{Reason: reason.Of(reason.OldVersion, version, name)}, nil
	}
	return nil, nil
}

// definition returns an object's CustomResourceDefinition if the definition exists or is being restored, and nil
// otherwise.
func (w *world) definition(ctx context.Context, o registry.Object) (*unstructured.Unstructured, error) {
	of := DefinitionOf(o)
	definition, known := w.definitions[of.Name]
	if known || o.Group == "" {
		return definition, nil
	}
	definition, err := w.find(ctx, of.Group, of)
	if err == nil {
		w.definitions[of.Name] = definition
	}
	return definition, err
}

func judgePod(pod *unstructured.Unstructured) *Left {
	if owner := metav1.GetControllerOf(pod); owner != nil {
		return &Left{Reason: reason.Of(reason.MadeByOwner, owner.Kind)}
	}
	policy, _, _ := unstructured.NestedString(pod.Object, "spec", "restartPolicy")
	phase, _, _ := unstructured.NestedString(pod.Object, "status", "phase")
	switch {
	case policy == string(corev1.RestartPolicyAlways):
		return nil
	case phase == string(corev1.PodSucceeded), phase == string(corev1.PodFailed):
		return &Left{Reason: reason.Of(reason.PodEnded)}
	}
	return &Left{Reason: reason.Of(reason.PodRunsOnce, policy), NeedsNewUID: true}
}

// isHeldByPartition reports whether some of a StatefulSet's Pods have an older template. Only its status names that, and a copy has none.
func isHeldByPartition(set *unstructured.Unstructured) bool {
	partition, _, _ := unstructured.NestedInt64(set.Object, "spec", "updateStrategy", "rollingUpdate", "partition")
	current, _, _ := unstructured.NestedString(set.Object, "status", "currentRevision")
	update, _, _ := unstructured.NestedString(set.Object, "status", "updateRevision")
	return partition > 0 && current != update
}

// judgeJob leaves out a finished Job that Kubernetes deletes within a minute, because of its ttlSecondsAfterFinished.
func judgeJob(object *unstructured.Unstructured, now time.Time) (*Left, error) {
	var job batchv1.Job
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &job); err != nil {
		return nil, fmt.Errorf("read Job %s: %w", object.GetName(), err)
	}
	for _, condition := range job.Status.Conditions {
		ended := condition.Status == corev1.ConditionTrue && (condition.Type == batchv1.JobComplete || condition.Type == batchv1.JobFailed)
		ttl := job.Spec.TTLSecondsAfterFinished
		if ended && ttl != nil && condition.LastTransitionTime.Add(time.Duration(*ttl)*time.Second).Before(now.Add(time.Minute)) {
			return &Left{Reason: reason.Of(reason.JobExpired, etcd.Count(int(*ttl), "second"))}, nil
		}
	}
	return nil, nil
}

// judgeToken requires the token's ServiceAccount, with the same UID. Otherwise the token would be deleted.
func (w *world) judgeToken(ctx context.Context, o *Object, token *unstructured.Unstructured) (*Left, error) {
	name := token.GetAnnotations()[corev1.ServiceAccountNameKey]
	account, err := w.get(ctx, registry.Key(w.target.prefix, "", registry.Object{Resource: "serviceaccounts", Namespace: o.Namespace, Name: name}))
	if err != nil {
		return nil, unlessUnread(err)
	}
	if account == nil || string(account.GetUID()) != token.GetAnnotations()[corev1.ServiceAccountUIDKey] {
		return &Left{Reason: reason.Of(reason.AccountReplaced, name)}, nil
	}
	return nil, nil
}

// FindHarmful returns those of some objects that must not be written now, whatever an earlier plan has said: a Service whose IP or
// port was reassigned, and a volume whose claim was deleted.
func FindHarmful(ctx context.Context, live past.Source, target Target, objects []Object) (harmful []Left, err error) {
	w := &world{source: live, target: target, back: map[registry.Object]*Object{}}
	for i := range objects {
		w.back[objects[i].Object] = &objects[i]
	}
	var taken map[ServiceUse]string
	for _, o := range objects {
		mayHarm := o.Group == "" && (o.Resource == "services" || o.Resource == "persistentvolumes")
		if !mayHarm || o.Held != "" {
			continue
		}
		var left *Left
		object, err := registry.Decode(o.Lost.Value)
		switch {
		case err != nil:
		case o.Resource == "persistentvolumes":
			left, err = w.judgeVolume(ctx, object)
		default:
			if taken == nil {
				taken, err = w.servicesNow(ctx)
			}
			left = judgeService(object, taken)
		}
		if err != nil {
			return nil, err
		}
		if left != nil {
			harmful = append(harmful, Left{Object: o, Reason: left.Reason})
		}
	}
	return harmful, nil
}

// judgeGoing is judge for an object that was still being deleted when the plan began.
func (w *world) judgeGoing(ctx context.Context, o *Object) (*Left, error) {
	switch {
	case o.Resource == "pods" && o.Meta != nil && metav1.GetControllerOf(o.Meta) != nil:
		return &Left{Reason: reason.Of(reason.MadeByOwner, metav1.GetControllerOf(o.Meta).Kind)}, nil
	case o.Meta != nil && o.Meta.DeletionTimestamp != nil:
		return &Left{Reason: reason.Of(reason.BeganEarlier)}, nil
	}
	if o.Namespace != "" && !w.target.Is(NamespaceOf(o.Object)) {
		if stays, err := w.hasNamespace(ctx, o.Namespace); !stays {
			return &Left{Reason: reason.Of(reason.TerminatingNamespace, o.Namespace)}, err
		}
	}
	definition, err := w.definition(ctx, o.Object)
	if definition != nil && definition.GetDeletionTimestamp() != nil && !w.target.Is(DefinitionOf(o.Object)) {
		return &Left{Reason: reason.Of(reason.TerminatingDefinition, definition.GetName())}, nil
	}
	if unlessUnread(err) != nil {
		return nil, err
	}
	left := &Left{Reason: reason.Of(reason.Terminating)}
	holder, _, err := w.holder(ctx, o.Object, w.again[o.Lost.Key])
	switch {
	case holder != "" && o.Meta == nil:
		left.Reason = reason.Of(reason.TerminatingEncrypted)
	case holder != "":
		left.Reason = reason.Of(reason.TerminatingHeld, holder)
	}
	if err != nil || w.target.Cancels {
		return left, err
	}
	bound, err := w.keptByClaim(ctx, o)
	if bound {
		left.Reason = reason.Of(reason.BoundVolume)
	}
	return left, err
}
