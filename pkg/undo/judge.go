package undo

import (
	"cmp"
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
	var taken map[string]string
	var err error
	if slices.ContainsFunc(objects, func(o *Object) bool { return o.Resource == "services" }) {
		taken, err = w.servicesNow(ctx)
		if err != nil {
			return err
		}
	}
	w.postponed = map[types.UID]bool{}
	returned := map[types.UID]bool{} // the encrypted objects among those that are back
	leave := func(o *Object, left *Left) bool {
		if left == nil {
			return false
		}
		w.leave(o)
		left.Object = *o
		w.postponed[o.UID] = left.Reason.Code == reason.Postponed
		switch {
		case left.Reason.Code == 0: // it is back
			if o.meta == nil {
				returned[o.UID] = true
			}
		case left.Reason.IsRebuilt():
			w.rebuilt[o.UID] = true
			plan.Rebuilt = append(plan.Rebuilt, *left)
		case left.newUID:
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
	if plan.Checked, err = w.checked(ctx, objects); err != nil {
		return err
	}
	objects = append(objects, w.addresses(time.Now())...)
	slices.SortFunc(objects, inOrder)
	for _, o := range objects {
		if o.Held != "" {
			if o.Risk, err = w.partnerGoing(ctx, o); err != nil {
				return err
			}
		}
		plan.Objects = append(plan.Objects, *o)
	}
	plan.Notes, err = w.notes(ctx, objects)
	return err
}

// inOrder compares objects by when they are written.
func inOrder(a, b *Object) int {
	return cmp.Or(cmp.Compare(a.depth, b.depth), cmp.Compare(rank(a.Object), rank(b.Object)),
		cmp.Compare(cmp.Or(a.service, a.stored.Key), cmp.Or(b.service, b.stored.Key)), cmp.Compare(a.stored.Key, b.stored.Key))
}

// readAgain reads those objects whose keys exist again.
func (w *world) readAgain(ctx context.Context, objects []*Object) (err error) {
	var keys []string
	for _, o := range objects {
		if o.stored.Now != nil {
			keys = append(keys, o.stored.Key)
		}
	}
	w.again, err = w.source.Newest(ctx, keys)
	return err
}

// judgeOwners leaves out what the garbage collector would delete at once.
func (w *world) judgeOwners(o *Object, alive map[types.UID]bool) *Left {
	owners := o.owners()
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
	return &Left{Reason: reason.Of(reason.OwnerGone, owners[0].Kind, owners[0].Name), newUID: true}
}

// first lists the resources that others need, in this order. A claim comes before its volume: a volume whose claim does
// not exist may be reclaimed, and its disk destroyed.
var first = []string{crds, namespaces, madeAtOnce, "serviceaccounts", "configmaps", "secrets", "persistentvolumeclaims", "persistentvolumes", "services"}

// madeAtOnce represents the objects that controllers create as soon as they see a namespace.
const madeAtOnce = "default serviceaccount, kube-root-ca.crt"

func rank(o registry.Object) int {
	if o.Resource == "configmaps" && o.Name == "kube-root-ca.crt" || o.Resource == "serviceaccounts" && o.Name == "default" {
		o.Resource = madeAtOnce
	}
	if o.Resource == "ipaddresses" {
		o.Resource = "services"
	}
	if i := slices.Index(first, o.Resource); i >= 0 && (o.Group == "" || o.Resource == crds) {
		return i
	}
	return len(first)
}

// judge returns the reason not to write an object back, or nil if there is none.
func (w *world) judge(ctx context.Context, o *Object, taken map[string]string) (*Left, error) {
	if w.isPostponed(o) {
		return &Left{Reason: reason.Of(reason.Postponed)}, nil
	}
	if now := o.stored.Now; now != nil {
		kv, exists := w.again[o.stored.Key]
		switch {
		case o.Held != "":
			return nil, nil
		case !exists && now.CreateRevision == o.stored.CreateRevision, exists && o.is(kv) && deletedAt(&kv) != nil:
			return w.judgeGoing(ctx, o)
		case exists && kv.CreateRevision == o.stored.CreateRevision: // it was never deleted
		case exists && !o.is(kv):
			return w.judgeReplaced(ctx, o, kv)
		case now.ModRevision == now.CreateRevision && !now.MayBeOlder && !isOutline(o.stored.KeyValue): // an undelete was interrupted before it had finished
			return nil, nil
		}
		return &Left{}, nil // it is back
	}
	if o.Namespace != "" {
		if exists, err := w.hasNamespace(ctx, o.Namespace); err != nil || !exists {
			return &Left{Reason: reason.Of(reason.NoNamespace, o.Namespace)}, err
		}
	}
	if _, err := registry.Metadata(o.stored.Value); err != nil && !errors.Is(err, registry.ErrEncrypted) {
		return &Left{Reason: reason.Of(reason.Undecodable, err.Error())}, nil
	}
	if o.meta != nil && o.meta.DeletionTimestamp != nil {
		return &Left{Reason: reason.Of(reason.AlreadyDeleting)}, nil
	}
	if o.Group != "" && o.Resource != crds && o.Resource != "apiservices" {
		if left, err := w.judgeCustom(ctx, o); left != nil || err != nil {
			return left, err
		}
	}
	if left, err := w.judgeEncrypted(ctx, o); left != nil || err != nil {
		return left, err
	}
	inside := o.Group == "" && slices.Contains([]string{"pods", "services", "endpoints", "endpointslices", "persistentvolumeclaims", "persistentvolumes"}, o.Resource)
	switch {
	case o.meta == nil && inside:
		return &Left{Reason: reason.Of(reason.EncryptedRisky)}, nil
	case o.meta == nil, !inside && (o.Group != "" || o.Resource != "secrets" && o.Resource != "jobs"):
		return nil, nil
	}
	object, err := registry.Decode(o.stored.Value)
	if err != nil {
		return nil, err
	}
	switch o.Resource {
	case "pods":
		return judgePod(object), nil
	case "services":
		return judgeService(object, taken), nil
	case "jobs":
		return judgeJob(object, time.Now())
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
	needs := []registry.Object{o.Object, namespaceOf(o.Object), definitionOf(o.Object)}
	mayNeed := o.guards() || o.Group == "" && o.Resource == volumeType
	return slices.ContainsFunc(w.remaining, func(going registry.Object) bool { return mayNeed || slices.Contains(needs, going) })
}

// hasNamespace reports whether a namespace comes back, or exists and stays.
func (w *world) hasNamespace(ctx context.Context, name string) (bool, error) {
	o := registry.Object{Resource: namespaces, Name: name}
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

// judgeEncrypted allows a value to be written back only if the API servers can still read it: a value that they can't
// decrypt blocks the listing of its whole resource, and so does a plain one if they accept only encrypted ones. If we
// can read it, it can still be recreated through the API server.
func (w *world) judgeEncrypted(ctx context.Context, o *Object) (*Left, error) {
	if w.unreadable[o.stored.Key] {
		return &Left{Reason: reason.Of(reason.Unreadable), newUID: o.stored.Encrypted != nil}, nil
	}
	key, directory := nameOfKey(o.stored.KeyValue), directoryOf(o.stored.Key, o.Object)
	alone, err := w.isAlone(ctx, directory, key, nameOfKey)
	if err == nil && alone && key == "" { // a cluster that encrypts anything encrypts Secrets
		alone, err = w.isAlone(ctx, w.target.prefix+"secrets/", key, nameOfKey)
	}
	switch {
	case err != nil || !alone && key == "":
		return nil, err
	case !alone:
		if alone, err := w.isAlone(ctx, directory, identityOfKey(o.stored.KeyValue), identityOfKey); err != nil || !alone {
			return nil, err
		}
		return &Left{Reason: reason.Of(reason.OtherKey), newUID: o.meta != nil}, nil
	case key == "":
		return &Left{Reason: reason.Of(reason.NotEncrypted, o.Resource), newUID: true}, nil
	}
	return &Left{Reason: reason.Of(reason.UnusedKey, key, o.Resource), newUID: o.meta != nil}, nil
}

// nameOfKey returns the name of the key with which a value is encrypted, or "".
func nameOfKey(kv past.KeyValue) string { return registry.EncryptionKey(kv.Stored().Value) }

// identityOfKey tells keys of one name apart, as far as that is possible: a key that we have is not one that we lack.
func identityOfKey(kv past.KeyValue) string {
	return fmt.Sprint(nameOfKey(kv), " ", kv.Encrypted != nil && !isOutline(kv))
}

// isAlone reports whether everything currently in a directory is encrypted with other keys, according to keyOf. An empty
// key stands for values that are not encrypted.
func (w *world) isAlone(ctx context.Context, directory, key string, keyOf func(past.KeyValue) string) (alone bool, err error) {
	alone, known := w.alone[directory+key]
	if known {
		return alone, nil
	}
	for kv, err := range w.source.Range(ctx, past.Span{From: directory, End: directory[:len(directory)-1] + "0"}, w.now) {
		if past.IsUnread(err) { // an API server shows no encrypted values
			break
		}
		if err != nil {
			return false, err
		}
		alone = keyOf(kv) != key
		if !alone {
			break
		}
	}
	w.alone[directory+key] = alone
	return alone, nil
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
	name := definitionOf(o.Object).Name
	if definition == nil {
		return &Left{Reason: reason.Of(reason.NoDefinition, name)}, nil
	}
	if o.meta == nil {
		return nil, nil // its version is not known; definitions keep their stored versions
	}
	versions, _, _ := unstructured.NestedStringSlice(definition.Object, "status", "storedVersions")
	if _, version, _ := strings.Cut(o.meta.APIVersion, "/"); !slices.Contains(versions, version) {
		return &Left{Reason: reason.Of(reason.OldVersion, version, name)}, nil
	}
	return nil, nil
}

// definition returns an object's CustomResourceDefinition if the definition exists or is being restored, and nil
// otherwise.
func (w *world) definition(ctx context.Context, o registry.Object) (*unstructured.Unstructured, error) {
	of := definitionOf(o)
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
	return &Left{Reason: reason.Of(reason.PodRunsOnce, policy), newUID: true}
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

// servicesNow returns the IPs and node ports of the existing Services, each with its Service's name.
func (w *world) servicesNow(ctx context.Context) (map[string]string, error) {
	taken := map[string]string{}
	directory := w.target.prefix + "services/specs/"
	for kv, err := range w.source.Range(ctx, past.Span{From: directory, End: directory[:len(directory)-1] + "0"}, w.now) {
		if past.IsUnread(err) { // the API server decides
			break
		}
		if err != nil {
			return nil, err
		}
		service, err := registry.Decode(kv.Value)
		if err != nil {
			continue // nothing is known about this Service, so the API server decides
		}
		for _, use := range uses(service) {
			taken[use] = service.GetNamespace() + "/" + service.GetName()
		}
	}
	return taken, nil
}

// uses returns the values that no two Services may share.
func uses(service *unstructured.Unstructured) (all []string) {
	ips, _, _ := unstructured.NestedStringSlice(service.Object, "spec", "clusterIPs")
	for _, ip := range ips {
		if ip != corev1.ClusterIPNone {
			all = append(all, "IP "+ip)
		}
	}
	ports, _, _ := unstructured.NestedSlice(service.Object, "spec", "ports")
	for _, port := range ports {
		if port, ok := port.(map[string]any); ok {
			if number, _, _ := unstructured.NestedInt64(port, "nodePort"); number != 0 {
				all = append(all, fmt.Sprintf("node port %d", number))
			}
		}
	}
	if number, _, _ := unstructured.NestedInt64(service.Object, "spec", "healthCheckNodePort"); number != 0 {
		all = append(all, fmt.Sprintf("node port %d", number))
	}
	return all
}

func judgeService(service *unstructured.Unstructured, taken map[string]string) *Left {
	for _, use := range uses(service) {
		if other := taken[use]; other != "" && other != service.GetNamespace()+"/"+service.GetName() {
			return &Left{Reason: reason.Of(reason.AddressTaken, use, "Service "+other), newUID: true}
		}
	}
	return nil
}

// hasSelector reports whether the Service of the same name chooses its endpoints itself.
func (w *world) hasSelector(ctx context.Context, endpoints *Object) (bool, error) {
	service, err := w.find(ctx, "", registry.Object{Resource: "services", Namespace: endpoints.Namespace, Name: endpoints.Name})
	if err != nil || service == nil {
		return false, unlessUnread(err)
	}
	selector, _, _ := unstructured.NestedStringMap(service.Object, "spec", "selector")
	return len(selector) > 0, nil
}

// judgeClaim requires the volume that the claim was bound to. If the volume was released, Kubernetes is deleting its
// disk: the claim comes back anyway, because a bound volume keeps its disk if it is not too late.
func (w *world) judgeClaim(ctx context.Context, o *Object, claim *unstructured.Unstructured) (*Left, error) {
	name, _, _ := unstructured.NestedString(claim.Object, "spec", "volumeName")
	if name == "" {
		return nil, nil
	}
	volume, err := w.find(ctx, "", registry.Object{Resource: "persistentvolumes", Name: name})
	if err != nil {
		return nil, unlessUnread(err)
	}
	if volume == nil {
		return &Left{Reason: reason.Of(reason.VolumeGone, name)}, nil
	}
	if volume.GetDeletionTimestamp() != nil {
		return &Left{Reason: reason.Of(reason.VolumeTerminating, name)}, nil
	}
	ref, _, _ := unstructured.NestedStringMap(volume.Object, "spec", "claimRef")
	switch {
	case ref == nil || ref["uid"] == string(claim.GetUID()):
		if loseDisk(volume) {
			o.Risk = "its volume " + name + " was already released with the reclaim policy Delete, so its data may be gone"
		}
		return nil, nil
	case ref["uid"] == "" && ref["namespace"] == claim.GetNamespace() && ref["name"] == claim.GetName():
		return &Left{Reason: reason.Of(reason.VolumeAwaitsClaim, name), newUID: true}, nil
	}
	return &Left{Reason: reason.Of(reason.VolumeTaken, name)}, nil
}

// loseDisk reports whether Kubernetes deletes the disk of a volume, or has done so.
func loseDisk(volume *unstructured.Unstructured) bool {
	policy, _, _ := unstructured.NestedString(volume.Object, "spec", "persistentVolumeReclaimPolicy")
	phase, _, _ := unstructured.NestedString(volume.Object, "status", "phase")
	return policy == string(corev1.PersistentVolumeReclaimDelete) &&
		(phase == string(corev1.VolumeReleased) || phase == string(corev1.VolumeFailed))
}

// judgeVolume requires the claim that the volume was bound to: without it the volume would be reclaimed, and its disk
// deleted. A recreated volume names its claim without a UID, and waits for it instead.
func (w *world) judgeVolume(ctx context.Context, volume *unstructured.Unstructured) (*Left, error) {
	if loseDisk(volume) {
		return &Left{Reason: reason.Of(reason.VolumeReclaimed)}, nil
	}
	policy, _, _ := unstructured.NestedString(volume.Object, "spec", "persistentVolumeReclaimPolicy")
	ref, _, _ := unstructured.NestedStringMap(volume.Object, "spec", "claimRef")
	if policy == string(corev1.PersistentVolumeReclaimRetain) || ref["uid"] == "" {
		return nil, nil
	}
	claim, err := w.find(ctx, "", registry.Object{Resource: "persistentvolumeclaims", Namespace: ref["namespace"], Name: ref["name"]})
	if err != nil {
		return nil, err
	}
	if claim == nil || string(claim.GetUID()) != ref["uid"] || claim.GetDeletionTimestamp() != nil {
		return &Left{Reason: reason.Of(reason.ClaimGone, ref["namespace"]+"/"+ref["name"]), newUID: true}, nil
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

// addresses returns the IPAddress objects of the Services that come back. They get a new creation time: an API server
// deletes one that is older than a minute if it sees it before its Service (Kubernetes'
// pkg/registry/core/service/ipallocator/controller/repairip.go).
func (w *world) addresses(now time.Time) (found []*Object) {
	for _, o := range w.lost {
		if o.Resource != "ipaddresses" || o.Group != "" || o.stored.Now != nil {
			continue
		}
		address, err := registry.Decode(o.stored.Value)
		if err != nil {
			continue
		}
		parent, _, _ := unstructured.NestedStringMap(address.Object, "spec", "parentRef")
		if service := w.back[registry.Object{Resource: parent["resource"], Namespace: parent["namespace"], Name: parent["name"]}]; service != nil {
			if value, err := registry.Recreate(o.stored.Value, now); err == nil {
				o.stored.Value, o.depth, o.service = value, service.depth, service.stored.Key
				found = append(found, o)
			}
		}
	}
	return found
}
