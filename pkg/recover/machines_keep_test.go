package recover

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

const (
	prefix  = "/own/"
	control = "node-role.kubernetes.io/control-plane"
)

// machinesWorld is a state of a cluster.
type machinesWorld struct {
	t        *testing.T
	revision int64
	data     map[string]past.KeyValue
	keys     registry.Keys
}

func newMachinesWorld(t *testing.T) *machinesWorld {
	return &machinesWorld{t: t, data: map[string]past.KeyValue{}}
}

func (w *machinesWorld) clone() *machinesWorld {
	return &machinesWorld{w.t, w.revision, maps.Clone(w.data), w.keys}
}

func (w *machinesWorld) store() machineStore {
	return machineStore{Data: w, Prefix: prefix, Keys: w.keys}
}

func (w *machinesWorld) Range(_ context.Context, span past.Span, _ int64) iter.Seq2[past.KeyValue, error] {
	return func(yield func(past.KeyValue, error) bool) {
		for _, key := range slices.Sorted(maps.Keys(w.data)) {
			if key >= span.From && key < span.End && !yield(w.data[key], nil) {
				return
			}
		}
	}
}

func (w *machinesWorld) write(key string, value []byte) {
	w.revision++
	w.data[key] = past.KeyValue{Key: key, Value: value, CreateRevision: w.revision, ModRevision: w.revision}
	if value == nil {
		delete(w.data, key)
	}
}

func (w *machinesWorld) put(key string, object runtime.Object) {
	w.write(prefix+key, registrytest.Stored(w.t, object))
}

func (w *machinesWorld) get(key string) []byte { return w.data[prefix+key].Value }

func (w *machinesWorld) node(name string) corev1.Node {
	return machinesDecode[corev1.Node](w.get(machinesNodeKeys + name))
}

func (w *machinesWorld) read() *machineState {
	s, err := readMachines(w.t.Context(), w.store())
	if err != nil {
		w.t.Fatal(err)
	}
	return s
}

func keysOf(name string) []string {
	return []string{machinesNodeKeys + name, driverKeys + name, secretKeys + name + ".node-password.k3s", machinesPodKeys + "etcd-" + name}
}

// join adds a new machine, whose pod range and address have these numbers.
func (w *machinesWorld) join(name string, member bool, pods, address int) {
	id := fmt.Sprint(w.revision)
	n := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, UID: types.UID(id), Labels: map[string]string{"own-" + id: ""}}}
	n.Spec.PodCIDRs, n.Status.NodeInfo.MachineID = []string{fmt.Sprintf("fd00:%d::/64", pods)}, id
	n.Status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: fmt.Sprint("10.0.0.", address)}}
	n.Spec.Taints = []corev1.Taint{{Key: "own-" + id}, {Key: corev1.TaintNodeNotReady}}
	if member {
		n.Labels[control], n.Spec.Taints = "", append(n.Spec.Taints, corev1.Taint{Key: control})
		w.put(machinesPodKeys+"etcd-"+name, &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{corev1.MirrorPodAnnotationKey: id}},
			Spec:       corev1.PodSpec{NodeName: name, Containers: []corev1.Container{{Name: "etcd", Command: []string{"etcd", "--name=of-" + name}}}},
		})
	}
	w.put(machinesNodeKeys+name, n)
	for _, key := range append(keysOf(name)[1:3], machinesLeaseKeys+name) {
		w.write(prefix+key, []byte(id))
	}
}

func (w *machinesWorld) leave(name string) {
	for _, key := range append(keysOf(name), machinesLeaseKeys+name) {
		w.write(prefix+key, nil)
	}
}

// backTo returns the state after a recovery.
func (w *machinesWorld) backTo(backup *machinesWorld, members ...string) (*machinesWorld, keptMachines) {
	result, writes, err := keepMachines(w.t.Context(), machineRecovery{Backup: backup.read(), Revision: backup.revision, Today: w.read(), Members: members})
	if err != nil {
		w.t.Fatal(err)
	}
	after := backup.clone()
	after.revision = w.revision + 1000
	for key, value := range writes {
		after.write(key, value)
	}
	return after, result
}

// TestLives lets machines join and leave, with names, ranges and addresses that are used again, and goes back to any moment.
func TestLives(t *testing.T) {
	needs.Time(t, "it tries many random cases")
	seen := map[Fate]bool{}
	for seed := range uint64(40) {
		random, w := rand.New(rand.NewPCG(seed, 0)), newMachinesWorld(t)
		running, moments := map[string]bool{}, []*machinesWorld{w.clone()} // whether each has a member
		free := func(taken func(corev1.Node, int) bool) int {
			for {
				i := random.IntN(8)
				if !slices.ContainsFunc(slices.Collect(maps.Keys(w.read().machines)), func(name string) bool { return taken(w.node(name), i) }) {
					return i
				}
			}
		}
		for range 20 {
			name := fmt.Sprint("n", random.IntN(6))
			switch _, runs := running[name]; {
			case random.IntN(4) == 0:
				w = checkRecovery(t, seed, w, moments[random.IntN(len(moments))], running, seen)
			case runs:
				w.leave(name)
				delete(running, name)
			default:
				w.leave(name)
				running[name] = random.IntN(2) == 0
				w.join(name, running[name], free(func(n corev1.Node, i int) bool { return n.Spec.PodCIDRs[0] == fmt.Sprintf("fd00:%d::/64", i) }),
					free(func(n corev1.Node, i int) bool {
						return strings.HasSuffix(n.Status.Addresses[0].Address, fmt.Sprint(".", i))
					}))
			}
			moments = append(moments, w.clone())
			for name := range running {
				w.write(prefix+machinesLeaseKeys+name, []byte("renewed"))
			}
		}
	}
	if len(seen) != 5 {
		t.Errorf("only these fates were tried: %v", seen)
	}
}

func checkRecovery(t *testing.T, seed uint64, w, backup *machinesWorld, running map[string]bool, seen map[Fate]bool) *machinesWorld {
	t.Helper()
	var members []string
	for name, member := range running {
		if member {
			members = append(members, "of-"+name)
		}
	}
	after, result := w.backTo(backup, members...)
	for _, c := range result.Nodes {
		seen[c.Fate] = true
	}
	for name := range running {
		for _, key := range keysOf(name) {
			if !bytes.Equal(after.get(key), w.get(key)) {
				t.Errorf("seed %d: %s is not today's: %v", seed, key, result)
			}
		}
	}
	owners := map[string]string{}
	for name, m := range after.read().machines {
		if other := owners[m.ranges[0]]; other != "" {
			t.Errorf("seed %d: %s and %s have one range: %v", seed, name, other, result)
		}
		owners[m.ranges[0]] = name
		if m.member != "" && !running[name] {
			t.Errorf("seed %d: %s has an etcd pod, but no member", seed, name)
		}
		if w.get(machinesNodeKeys+name) == nil && !slices.Contains(result.With(MachineLeft), name) {
			t.Errorf("seed %d: %s is back, and not named: %v", seed, name, result)
		}
	}
	return after
}

func TestNodeThatWasDeletedByAccident(t *testing.T) {
	w := newMachinesWorld(t)
	w.join("again", true, 1, 1)
	w.join("waiting", false, 2, 2)
	backup, bare := w.clone(), w.node("again")
	w.leave("waiting")
	w.leave("again")
	bare.UID, bare.Labels, bare.Spec = "new", nil, corev1.NodeSpec{PodCIDRs: []string{"fd00:3::/64"}}
	w.put(machinesNodeKeys+"again", &bare)
	after, _ := w.backTo(backup)
	n := after.node("again")
	if got := fmt.Sprint(n.UID, n.Labels, n.Spec.PodCIDRs); got != "newmap[own-0:] [fd00:3::/64]" || len(n.Spec.Taints) != 1 || n.Spec.Taints[0].Key != "own-0" {
		t.Errorf("the Node has %s, and the taints %v", got, n.Spec.Taints)
	}
	if after.get(machinesNodeKeys+"waiting") == nil {
		t.Error("the other Node is not back")
	}
	after, _ = w.backTo(backup, "of-again")
	if n := after.node("again"); !hasRole(&n) || !hasTaint(&n, corev1.Taint{Key: control}) {
		t.Errorf("the only member's Node has the labels %v, and the taints %v", n.Labels, n.Spec.Taints)
	}
}

// All Nodes are deleted by accident. A worker registers again, and gets a pod range that was another machine's.
func TestAMemberKeepsItsNode(t *testing.T) {
	for count := 1; count <= 3; count++ {
		for taken := range count {
			w, name := newMachinesWorld(t), fmt.Sprint("cp", taken)
			var members []string
			for i := range count {
				w.join(fmt.Sprint("cp", i), true, i, i)
				members = append(members, fmt.Sprint("of-cp", i))
			}
			w.join("worker", false, 7, 7)
			backup := w.clone()
			for _, name := range slices.Sorted(maps.Keys(w.read().machines)) {
				w.leave(name)
			}
			w.join("worker", false, taken, 7)
			after, result := w.backTo(backup, members...)
			want := backup.node(name)
			want.Spec.PodCIDRs = nil
			if got := after.node(name); got.String() != want.String() || !slices.Equal(result.With(MachineDisplaced), []string{name}) || result.Retired != nil {
				t.Errorf("%d members: %s is %v; %+v", count, name, &got, result)
			}
			if after, _ := w.backTo(backup, slices.Delete(members, taken, taken+1)...); after.get(machinesNodeKeys+name) != nil {
				t.Errorf("%d members: %s is back without its member, beside a Node with its range", count, name)
			}
		}
	}
}

func TestClusterThatStartedEmptyShowsNoMachines(t *testing.T) {
	backup, w := newMachinesWorld(t), newMachinesWorld(t)
	w.revision = 100
	for name, state := range map[string]*machinesWorld{"old": backup, "new": w} {
		state.put(systemKey, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{UID: types.UID(name)}})
		state.join(name, false, 1, 1)
	}
	if after, result := w.backTo(backup); result.Unknown == "" || after.get(machinesNodeKeys+"old") == nil || after.get(machinesNodeKeys+"new") != nil {
		t.Errorf("%+v", result)
	}
}

func TestLostMachineKeepsOnlyItsNode(t *testing.T) {
	w := newMachinesWorld(t)
	w.join("a", true, 1, 1)
	w.join("b", true, 2, 2)
	w.join("podless", false, 3, 3)
	result, writes, err := keepMachines(t.Context(), machineRecovery{Backup: w.read(), Members: []string{"of-a"}, Lost: []string{"podless"}})
	if got := fmt.Sprint(result.Retired, writes); err != nil || got != "[b podless] map[/own/pods/kube-system/etcd-b:[]]" {
		t.Errorf("%s, %v", got, err)
	}
}

func TestEncryptedNodes(t *testing.T) {
	w := newMachinesWorld(t)
	backup, key := w.clone(), machinesNodeKeys+"a"
	w.join("a", true, 1, 1)
	w.write(prefix+key, registrytest.Encrypted(t, prefix+key, w.get(key)))
	if after, _ := w.backTo(backup); after.get(key) != nil {
		t.Error("a Node is kept that the API server can't read")
	}
	keys, err := registry.ParseProviders([]byte(registrytest.EncryptionConfig))
	w.keys, backup.keys = keys, keys
	if after, _ := w.backTo(backup); err != nil || !bytes.Equal(after.get(key), w.get(key)) {
		t.Errorf("the Node is not kept as it was stored: %v", err)
	}
	if _, err := enrol(t.Context(), w.store(), "b", time.Now()); !errors.Is(err, ErrEncryptedNodes) {
		t.Errorf("a new Node: %v", err)
	}
}

func TestEnrol(t *testing.T) {
	w := newMachinesWorld(t)
	w.join("model", true, 1, 1)
	w.join("unmarked", false, 2, 2)
	for name, ranges := range map[string]int{"unmarked": 1, "missing": 0} {
		kv, err := enrol(t.Context(), w.store(), name, time.Now())
		if err != nil || kv == nil {
			t.Fatalf("%s: %v", name, err)
		}
		w.write(kv.Key, kv.Value)
		n := w.node(name)
		marked := hasRole(&n) && hasTaint(&n, corev1.Taint{Key: control})
		if !marked || n.Name != name || n.UID == "" || len(n.Spec.PodCIDRs) != ranges || bytes.Contains(kv.Value, []byte("own-0")) {
			t.Errorf("%s is %v", name, &n)
		}
		if again, err := enrol(t.Context(), w.store(), name, time.Now()); again != nil || err != nil {
			t.Errorf("%s is written twice: %v", name, err)
		}
	}
}
