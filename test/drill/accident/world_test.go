//go:build linux && drills

package accident

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// kind is a type of object. In its fields, NAME stands for the object's name, and VALUE for its content.
type kind struct {
	name, apiVersion, resource string
	namespaced                 bool
	fields                     string
}

func (k kind) groupResource() schema.GroupVersionResource {
	return schema.FromAPIVersionAndKind(k.apiVersion, k.name).GroupVersion().WithResource(k.resource)
}

func (k kind) is(names ...string) bool { return slices.Contains(names, k.name) }

func kindNamed(name string) kind {
	all := kinds()
	return all[slices.IndexFunc(all, func(k kind) bool { return k.name == name })]
}

// kinds are those that the judge looks at.
func kinds() []kind {
	const rules, storage = `"rules": [{"verbs": ["get"], "apiGroups": [""], "resources": ["VALUE"]}]`, `"accessModes": ["ReadWriteOnce"], "storageClassName": ""`
	return []kind{
		{"CustomResourceDefinition", "apiextensions.k8s.io/v1", "customresourcedefinitions", false, ""},
		{"Namespace", "v1", "namespaces", false, `"spec": {}`},
		{"ConfigMap", "v1", "configmaps", true, `"data": {"a": "VALUE"}`},
		{"Secret", "v1", "secrets", true, `"stringData": {"a": "VALUE"}`},
		{"ServiceAccount", "v1", "serviceaccounts", true, `"imagePullSecrets": [{"name": "VALUE"}]`},
		{"Service", "v1", "services", true, `"spec": {"selector": {"app": "NAME"}, "ports": [{"port": 80}]}`},
		{"Role", "rbac.authorization.k8s.io/v1", "roles", true, rules},
		{"ClusterRole", "rbac.authorization.k8s.io/v1", "clusterroles", false, rules},
		{"Widget", "example.com/v1", "widgets", true, `"spec": {"a": "VALUE"}`},
		{"Gadget", "example.com/v1", "gadgets", false, `"spec": {"a": "VALUE"}`},
		{"Deployment", "apps/v1", "deployments", true, `"spec": {"selector": {"matchLabels": {"app": "NAME"}},
			"template": {"metadata": {"labels": {"app": "NAME", "drill": "yes"}}, "spec": {"containers": [{"name": "a", "image": "VALUE"}]}}}`},
		{"ReplicaSet", "apps/v1", "replicasets", true, ""},
		{"PersistentVolumeClaim", "v1", "persistentvolumeclaims", true, `"spec": {` + storage + `, "volumeName": "NAME-disk", "resources": {"requests": {"storage": "1Gi"}}}`},
		{"PersistentVolume", "v1", "persistentvolumes", false, `"spec": {` + storage + `, "capacity": {"storage": "1Gi"}, "csi": {"driver": "example.com", "volumeHandle": "NAME"}}`},
	}
}

// An operator removes the finalizer working within a second. Nothing removes stuck.
const (
	working = "example.com/works"
	stuck   = "example.com/stuck"
)

// thing is an object that a drill creates.
type thing struct {
	kind            kind
	namespace, name string
	finalizer       string
	owners          []*thing
	controlled      bool // the first owner is its controller
	blocks          bool // its owners' deletion in the foreground waits for it
}

func (t *thing) String() string {
	text := strings.TrimPrefix(t.namespace+"/"+t.name+" "+t.finalizer, "/")
	for _, owner := range t.owners {
		text += " <" + owner.name
	}
	return text + map[bool]string{true: " controlled"}[t.controlled] + map[bool]string{true: " blocks"}[t.blocks]
}

// way is how the operator tells the program what to bring back.
type way string

const (
	byList     way = "list"
	byPeriod   way = "period"
	byName     way = "name"
	byLabel    way = "label"
	byManifest way = "manifest"
	bySnapshot way = "snapshot" // by name, after etcd has forgotten the accident
)

// deletion is one mistake.
type deletion struct {
	*thing
	policy metav1.DeletionPropagation
	pause  time.Duration // before it
}

// twist is an accident of one object that is no plain deletion.
type twist string

const (
	overwritten  twist = "overwritten"
	abandoned    twist = "abandoned"     // it is deleted, and its controller exists, but doesn't create it again
	staleOwner   twist = "stale owner"   // its owner has another UID, so the garbage collector deletes it
	foreignOwner twist = "foreign owner" // the same for an owner in another namespace
	// innerOwner means that it has no namespace and its owner has one. The garbage collector leaves it alone, and a user deletes it.
	innerOwner twist = "inner owner"
)

// keyChange is what happens to the key for Secrets after the accident.
type keyChange string

const (
	rotated  keyChange = "rotated" // the API server still has the old key
	dropped  keyChange = "dropped"
	sameName keyChange = "replaced under its name"
)

// story is all that a seed chooses.
type story struct {
	things    []*thing // owners first
	deletions []deletion
	way       way
	hurries   bool   // the operator doesn't wait until Kubernetes has done its part
	recreates bool   // a tool creates the one deleted object again, with other content
	decoy     *thing // it was deleted on purpose, just before
	twist     twist  // may be empty

	encrypted  bool      // Secrets are
	keyChange  keyChange // may be empty
	passesKeys bool      // the operator passes the old keys without being asked

	role  role // empty if the operator can reach etcd
	route route
	fault fault // may be empty
}

type dice struct{ *rand.Rand }

func (d dice) chance(percent int) bool { return d.IntN(100) < percent }

func pick[T any](d dice, from ...T) T { return from[d.IntN(len(from))] }

func newStory(seed uint64) story {
	d := dice{rand.New(rand.NewPCG(seed, 0))}
	s := story{way: pick(d, byList, byPeriod, byName, byName, byLabel, byManifest, bySnapshot), things: newThings(d, seed)}
	s.hurries = s.way != bySnapshot && d.chance(35)
	candidates := slices.DeleteFunc(slices.Clone(s.things), func(t *thing) bool { // without its name, a controller's object is housekeeping
		return t.controlled && (s.way == byList || s.way == byPeriod)
	})
	for _, t := range s.things { // accidents hit owners and namespaces more often
		candidates = append(candidates, slices.DeleteFunc(slices.Clone(t.owners), func(o *thing) bool { return !slices.Contains(candidates, o) })...)
	}
	if d.chance(25) {
		candidates = append(candidates, slices.Repeat(s.things[:1], len(candidates))...) // a namespace, or its tenant
	} else if s.way != byLabel && d.chance(10) {
		definition := &thing{kind: kindNamed("CustomResourceDefinition"), name: pick(d, "widgets.example.com", "gadgets.example.com")}
		candidates = append(candidates, slices.Repeat([]*thing{definition}, len(candidates))...)
	}
	for range pick(d, 1, 1, 2, 3) {
		if len(candidates) == 0 {
			break
		}
		victim := pick(d, candidates...)
		policy := pick(d, metav1.DeletePropagationBackground, metav1.DeletePropagationBackground, metav1.DeletePropagationBackground,
			metav1.DeletePropagationForeground, metav1.DeletePropagationOrphan)
		s.deletions = append(s.deletions, deletion{victim, policy, pick(d, 0, 0, time.Second)})
		candidates = slices.DeleteFunc(candidates, func(t *thing) bool { // one command has to name them all
			return t == victim || s.way == byLabel && t.kind != victim.kind || t.namespace != "" && victim.namespace != "" && t.namespace != victim.namespace
		})
	}
	only := s.deletions[0]
	s.recreates = len(s.deletions) == 1 && s.way != byList && only.kind.is("ConfigMap", "Secret", "Widget", "Role") && only.finalizer == "" &&
		only.policy == metav1.DeletePropagationBackground && d.chance(50)
	if s.way != byList && s.way != byPeriod {
		s.decoy = &thing{kind: kindNamed("ClusterRole"), name: fmt.Sprint("decoy-", seed)}
	}
	if d.chance(35) {
		s.addTwist(d)
	}
	if d.chance(40) {
		s.addEncryption(d)
	}
	return s
}

// strike makes one of the fitting objects the only victim, and reports whether there is any.
func (s *story) strike(d dice, fits func(*thing) bool) bool {
	candidates := slices.DeleteFunc(slices.Clone(s.things), func(t *thing) bool { return !fits(t) })
	if len(candidates) > 0 {
		s.deletions, s.recreates = []deletion{{thing: pick(d, candidates...), policy: metav1.DeletePropagationBackground}}, false
	}
	return len(candidates) > 0
}

func (s *story) addTwist(d dice) {
	how := pick(d, overwritten, overwritten, abandoned, staleOwner, foreignOwner, innerOwner)
	if !s.strike(d, func(t *thing) bool {
		plain := t.kind.is("ConfigMap", "Secret", "Widget", "Role") && t.finalizer != stuck
		return map[twist]bool{
			overwritten: plain, abandoned: plain && t.controlled, staleOwner: plain, foreignOwner: plain, innerOwner: t.kind.is("ClusterRole"),
		}[how]
	}) {
		return
	}
	s.twist, s.hurries = how, false
	if how == overwritten {
		s.way = pick(d, byName, bySnapshot)
	}
	if how == abandoned {
		s.way, s.decoy = byList, nil
	}
}

func (s *story) addEncryption(d dice) {
	s.encrypted, s.passesKeys, s.keyChange = true, d.chance(30), pick(d, "", "", rotated, dropped, sameName)
	s.hurries = s.hurries && s.keyChange == ""
	secrets := slices.DeleteFunc(slices.Clone(s.things), func(t *thing) bool { return !t.kind.is("Secret") })
	takesSecret := func(t *thing) bool {
		return slices.ContainsFunc(secrets, func(o *thing) bool { return o == t || o.namespace == t.name || slices.Contains(o.owners, t) })
	}
	if s.twist == "" && (d.chance(60) || s.keyChange != "") {
		s.strike(d, func(t *thing) bool { return !t.controlled && takesSecret(t) })
	}
	if !takesSecret(s.deletions[0].thing) { // it would only cost a minute
		s.keyChange = ""
	}
}

func newThings(d dice, seed uint64) (things []*thing) {
	add := func(k kind, namespace string) *thing {
		t := &thing{kind: k, name: fmt.Sprintf("%s-%d-%d", strings.ToLower(k.name), seed, len(things)), blocks: d.chance(50)}
		if k.namespaced {
			t.namespace = namespace
		}
		if d.chance(20) {
			t.finalizer = pick(d, working, stuck)
		}
		possible := slices.DeleteFunc(slices.Clone(things), func(o *thing) bool { return o.namespace != "" && o.namespace != t.namespace })
		for range pick(d, 0, 0, 1, 1, 2) {
			if len(possible) > 0 && !k.is("Namespace") {
				owner := pick(d, possible...)
				t.owners, possible = append(t.owners, owner), slices.DeleteFunc(possible, func(o *thing) bool { return o == owner })
			}
		}
		t.controlled = len(t.owners) > 0 && d.chance(50)
		things = append(things, t)
		return t
	}
	var namespaces []string
	var tenants []*thing
	if d.chance(30) {
		tenants = append(tenants, add(kindNamed("Gadget"), ""))
		tenants[0].finalizer = pick(d, "", working) // if it is stuck, a person has to decide about its namespaces
	}
	for range pick(d, 1, 2) {
		namespace := add(kindNamed("Namespace"), "")
		namespace.owners, namespaces = tenants, append(namespaces, namespace.name)
	}
	for range 6 + d.IntN(12) {
		name := pick(d, "ConfigMap", "Secret", "ServiceAccount", "Service", "Role", "ClusterRole", "Widget", "Widget", "Gadget", "Deployment", "PersistentVolumeClaim")
		if t := add(kindNamed(name), pick(d, namespaces...)); name == "PersistentVolumeClaim" {
			things = append(things, &thing{kind: kindNamed("PersistentVolume"), name: t.name + "-disk"})
		}
	}
	return things
}

func (s story) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "by %s, in a hurry: %t, created again: %t\n", s.way, s.hurries, s.recreates)
	fmt.Fprintf(&text, "twist: %q, encrypted: %t, key: %q, passed: %t\n", s.twist, s.encrypted, s.keyChange, s.passesKeys)
	if s.role != "" {
		fmt.Fprintf(&text, "as %s, through %s, with the fault %q\n", s.role, s.route, s.fault)
	}
	for _, t := range s.things {
		fmt.Fprintln(&text, " ", t)
	}
	for _, d := range s.deletions {
		fmt.Fprintf(&text, "after %s, delete %s: %s\n", d.pause, d.name, d.policy)
	}
	return text.String()
}
