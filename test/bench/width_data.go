//go:build unix

package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

const (
	storyLength  = 40 * time.Hour // so that prune finds something that is older than a day
	storyPeriods = 4              // each begins with a base
	storyTenants = 30
	storyNodes   = 50

	lostNamespace    = "billing"  // is deleted in the second period
	watchedNamespace = "tenant-0" // the largest; its ConfigMap "routes" changes in each period
	lostLabel        = "job=import"

	widgetDefinition = `{"apiVersion":"apiextensions.k8s.io/v1","kind":"CustomResourceDefinition","metadata":{"name":"widgets.example.com","uid":"widgets"},` +
		`"spec":{"group":"example.com","scope":"Namespaced","names":{"kind":"Widget","plural":"widgets"},` +
		`"versions":[{"name":"v1","served":true,"storage":true,"schema":{"openAPIV3Schema":{"type":"object","x-kubernetes-preserve-unknown-fields":true}}}]},` +
		`"status":{"storedVersions":["v1"]}}`
)

// story is a cluster with so many objects, and as many changes up to now. Namespaces and objects differ much in size, a few
// objects get most changes, and Pods and Events come and go. The same size always gives the same keys and revisions.
type story struct {
	changes []segment.Change // from revision 2 on, with one event each
	// bounds are the revisions at which the periods begin, and the last one.
	bounds     []segment.Revision
	beforeLoss segment.Revision // the last one in which lostNamespace is whole

	now     time.Time
	random  *rand.Rand
	live    map[string]version
	objects []object // those that changes may choose
	named   int
}

type version struct{ created, number int64 }

type object struct{ resource, namespace, name string }

func (o object) key() string {
	if o.namespace == "" {
		return "/registry/" + o.resource + "/" + o.name
	}
	return "/registry/" + o.resource + "/" + o.namespace + "/" + o.name
}

func newStory(size int, kind shape) *story {
	start := time.Now().Add(-storyLength)
	s := &story{now: start.Add(-time.Hour), random: rand.New(rand.NewPCG(1, 2)), live: map[string]version{}}
	s.put(object{"apiextensions.k8s.io/customresourcedefinitions", "", "widgets.example.com"})
	s.put(object{"namespaces", "", "default"}, object{"namespaces", "", "kube-system"}, object{"namespaces", "", "kube-node-lease"})
	for i := range storyTenants {
		s.put(object{"namespaces", "", fmt.Sprint("tenant-", i)}, object{"replicasets", fmt.Sprint("tenant-", i), "web"})
	}
	routes, lost := object{"configmaps", watchedNamespace, "routes"}, []object{{"replicasets", lostNamespace, "web"}}
	for range kind.lostObjects(size) {
		lost = append(lost, s.newObject(lostNamespace))
	}
	for range size - len(lost) {
		s.objects = append(s.objects, s.newObject(fmt.Sprint("tenant-", s.skewed(storyTenants))))
	}
	kept, large := kind.large(size)
	lost = append(lost, large...)
	s.put(routes, object{"namespaces", "", lostNamespace})
	s.put(lost...)
	s.put(s.objects...)
	s.put(kept...)
	s.bounds = append(s.bounds, s.revision())

	steps := size / storyPeriods
	for period := range storyPeriods {
		for step := range steps {
			due := start.Add(storyLength / time.Duration(steps*storyPeriods) * time.Duration(period*steps+step))
			if due.After(s.now) { // the loss of a large namespace takes longer than a step
				s.now = due
			}
			s.work(step)
			s.put(kind.rewritten(step)...)
			if period == 1 && step == steps/2 {
				s.loseNamespace(lost)
			}
		}
		s.put(routes)
		s.bounds = append(s.bounds, s.revision())
	}
	return s
}

// skewed returns a number below n. Half of them are in the first eighth.
func (s *story) skewed(n int) int {
	x := s.random.Float64()
	return int(x * x * x * float64(n))
}

func (s *story) newObject(namespace string) object {
	resource := "secrets"
	switch share := s.random.IntN(100); {
	case share < 40:
		resource = "pods"
	case share < 70:
		resource = "events"
	case share < 90:
		resource = "example.com/widgets"
	case share < 99:
		resource = "configmaps"
	}
	return s.newName(object{resource: resource, namespace: namespace})
}

func (s *story) newName(o object) object {
	s.named++
	o.name = fmt.Sprintf("%05x-%d", s.random.IntN(1<<20), s.named)
	return o
}

// work does one step of the usual work: half of it renews Leases. Now and then, somebody deletes a ConfigMap with lostLabel.
func (s *story) work(step int) {
	chosen := &s.objects[s.skewed(len(s.objects))]
	switch shortLived := chosen.resource == "pods" || chosen.resource == "events"; {
	case step%10 == 0:
		s.put(object{"leases", "kube-system", "kube-controller-manager"})
	case step%2 == 0:
		s.put(object{"leases", "kube-node-lease", fmt.Sprint("node-", step/2%storyNodes)})
	case step%200 == 101:
		imported := object{"configmaps", chosen.namespace, fmt.Sprint("import-", len(s.changes))}
		s.put(imported)
		s.remove(imported)
	case step%10 == 3 && shortLived:
		s.remove(*chosen)
		*chosen = s.newName(*chosen)
		s.put(*chosen)
	default:
		s.put(*chosen)
	}
}

// loseNamespace deletes lostNamespace as Kubernetes does: it is marked, emptied and removed.
func (s *story) loseNamespace(contents []object) {
	s.beforeLoss = s.revision()
	lost, marked := object{"namespaces", "", lostNamespace}, namespace(lostNamespace)
	marked.DeletionTimestamp = &metav1.Time{Time: s.now}
	s.putValue(lost, stored(marked))
	s.remove(contents...)
	s.remove(lost)
}

func (s *story) revision() segment.Revision { return segment.Revision(len(s.changes) + 1) }

func (s *story) add(event segment.Event) {
	s.now = s.now.Add(time.Millisecond)
	s.changes = append(s.changes, segment.Change{Revision: s.revision() + 1, Lower: s.now, Upper: s.now, Events: []segment.Event{event}})
}

func (s *story) put(objects ...object) {
	for _, o := range objects {
		s.putValue(o, s.valueOf(o))
	}
}

func (s *story) putValue(o object, value string) {
	next := int64(s.revision() + 1)
	v, exists := s.live[o.key()]
	v.number++
	if !exists {
		v.created = next
	}
	s.live[o.key()] = v
	kv := &mvccpb.KeyValue{Key: []byte(o.key()), Value: []byte(value), CreateRevision: v.created, ModRevision: next, Version: v.number}
	s.add(segment.Event{Record: marshal(kv)})
}

func (s *story) remove(objects ...object) {
	for _, o := range objects {
		delete(s.live, o.key())
		s.add(segment.Event{Tombstone: true, Record: marshal(&mvccpb.KeyValue{Key: []byte(o.key())})})
	}
}

// valueOf returns a new version of an object.
func (s *story) valueOf(o object) string {
	uid := func(o object) types.UID { return types.UID(o.namespace + "-" + o.name) }
	meta := metav1.ObjectMeta{Namespace: o.namespace, Name: o.name, UID: uid(o)}
	switch o.resource {
	case "namespaces":
		return stored(namespace(o.name))
	case "leases":
		return stored(&coordinationv1.Lease{ObjectMeta: meta, Spec: coordinationv1.LeaseSpec{HolderIdentity: &o.name, RenewTime: &metav1.MicroTime{Time: s.now}}})
	case "replicasets":
		return stored(&appsv1.ReplicaSet{ObjectMeta: meta})
	case "pods":
		owner := uid(object{namespace: o.namespace, name: "web"})
		meta.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: "web", UID: owner, Controller: new(true)}}
		web := corev1.Container{Name: "web", Image: "web", Args: []string{value(2500)}}
		return stored(&corev1.Pod{ObjectMeta: meta, Spec: corev1.PodSpec{Containers: []corev1.Container{web}}})
	case "events":
		return stored(&corev1.Event{ObjectMeta: meta, Message: value(300), LastTimestamp: metav1.Time{Time: s.now}})
	case "configmaps":
		if strings.HasPrefix(o.name, "import-") {
			name, text, _ := strings.Cut(lostLabel, "=")
			meta.Labels = map[string]string{name: text}
		}
		return stored(&corev1.ConfigMap{ObjectMeta: meta, Data: map[string]string{"settings": value(o.payload(200))}})
	case "secrets":
		return stored(&corev1.Secret{ObjectMeta: meta, Data: map[string][]byte{"release": []byte(value(o.payload(40_000)))}})
	case "example.com/widgets":
		return fmt.Sprintf(`{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":%q,"namespace":%q,"uid":%q},"spec":{"text":%q}}`,
			o.name, o.namespace, meta.UID, value(1200))
	}
	return widgetDefinition
}

// between returns the changes after one revision, up to another.
func (s *story) between(after, last segment.Revision) []segment.Change {
	return s.changes[after-1 : last-1]
}

// compacted returns the changes that a compaction at a revision leaves.
func (s *story) compacted(revision segment.Revision) (kept []segment.Change) {
	seen := map[string]bool{}
	for _, change := range slices.Backward(s.between(1, revision)) {
		event := change.Events[0]
		if !seen[string(event.Key())] && !event.Tombstone {
			kept = append(kept, change)
		}
		seen[string(event.Key())] = true
	}
	slices.Reverse(kept)
	return kept
}
