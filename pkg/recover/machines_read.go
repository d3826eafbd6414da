package recover

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// This part of the package keeps today's machines in a cluster that goes back in time. A kubelet registers its Node only when it
// starts, and then without its role, its labels and its pod range. So a machine that has joined since the backup would
// drop out, and its addresses would go to the next one.
//
// [readMachines] finds the machines in a state. [compareMachines] says what has changed between two states, and [keepMachines] returns the writes
// that carry this over. [enrol] is for a control plane node that neither state knows.

// The keys, below the API server's prefix.
const (
	machinesNodeKeys  = "minions/"
	machinesLeaseKeys = "leases/kube-node-lease/"
	driverKeys        = "csinodes/"
	machinesPodKeys   = "pods/kube-system/"
	secretKeys        = "secrets/kube-system/" //nolint:gosec // only where they are
	systemKey         = "namespaces/kube-system"
)

// ranger is the part of [past.Source] that is used here.
type ranger interface {
	Range(ctx context.Context, span past.Span, revision int64) iter.Seq2[past.KeyValue, error]
}

// machineStore is a state of a cluster, as a node's API server would read it.
type machineStore struct {
	Data     ranger
	Revision int64  // at which it is read; 0 is the newest
	Prefix   string // of all keys, with the last slash
	Keys     registry.Keys
}

// each visits the keys in a folder, with their names.
func (s machineStore) each(ctx context.Context, folder string, keysOnly bool, visit func(name string, kv past.KeyValue)) error {
	from := s.Prefix + folder
	for kv, err := range s.Data.Range(ctx, past.Span{From: from, End: clientv3.GetPrefixRangeEnd(from), KeysOnly: keysOnly}, s.Revision) {
		if err != nil {
			return err
		}
		visit(strings.TrimPrefix(kv.Key, from), kv)
	}
	return nil
}

// get returns a key, which has no value and no revisions if it doesn't exist.
func (s machineStore) get(ctx context.Context, key string) (past.KeyValue, error) {
	for kv, err := range s.Data.Range(ctx, past.Span{From: key, End: key + "\x00"}, s.Revision) {
		return kv, err
	}
	return past.KeyValue{Key: key}, nil
}

func (s machineStore) plain(kv past.KeyValue) []byte {
	if plain, ok := s.Keys.Decrypt(kv.Key, kv.Value); ok {
		return plain
	}
	return kv.Value
}

// machinesDecode returns a stored object, or an empty one if it can't be read, as with a KMS plugin.
func machinesDecode[T corev1.Node | corev1.Pod | corev1.Namespace](value []byte) (typed T) {
	if object, err := registry.Decode(value); err == nil {
		_ = runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &typed) // the other fields still count
	}
	return typed
}

// machineState has the machines of a [machineStore], but not their objects, which are large.
type machineState struct {
	store    machineStore
	cluster  types.UID // of the namespace kube-system; empty if that can't be read
	machines map[string]*machine
}

type machine struct {
	uid          types.UID // empty if its Node can't be read
	created      int64     // the revision that created its Node
	reported     int64     // the revision at which its kubelet last renewed its Lease
	controlPlane bool
	ranges       []string // of its pods
	address      string
	member       string // the name in the mirror pod of its etcd, if that is known
	// parts has the other objects that describe the machine, by key, with the revisions that created them.
	parts map[string]int64
}

// readMachines returns the machines in a state.
func readMachines(ctx context.Context, store machineStore) (*machineState, error) {
	system, err := store.get(ctx, store.Prefix+systemKey)
	if err != nil {
		return nil, err
	}
	s := &machineState{store: store, cluster: machinesDecode[corev1.Namespace](store.plain(system)).UID, machines: map[string]*machine{}}
	err = errors.Join(
		store.each(ctx, machinesNodeKeys, false, s.addNode),
		store.each(ctx, machinesPodKeys, false, s.addMirrorPod),
		store.each(ctx, driverKeys, true, s.addPart),
		store.each(ctx, secretKeys, true, func(name string, kv past.KeyValue) {
			if node, ok := strings.CutSuffix(name, ".node-password.k3s"); ok { // k3s rejects a node with another (pkg/nodepassword)
				s.addPart(node, kv)
			}
		}),
		store.each(ctx, machinesLeaseKeys, true, func(node string, kv past.KeyValue) {
			if m := s.machines[node]; m != nil {
				m.reported = kv.ModRevision
			}
		}))
	if err != nil {
		return nil, err
	}
	return s, nil
}

func (s *machineState) addNode(name string, kv past.KeyValue) {
	n := machinesDecode[corev1.Node](s.store.plain(kv))
	m := &machine{uid: n.UID, created: kv.CreateRevision, controlPlane: hasRole(&n), ranges: n.Spec.PodCIDRs, parts: map[string]int64{}}
	if len(m.ranges) == 0 && n.Spec.PodCIDR != "" {
		m.ranges = []string{n.Spec.PodCIDR}
	}
	for _, a := range n.Status.Addresses {
		if a.Type == corev1.NodeInternalIP && m.address == "" {
			m.address = a.Address
		}
	}
	s.machines[name] = m
}

func (s *machineState) addPart(node string, kv past.KeyValue) {
	if m := s.machines[node]; m != nil {
		m.parts[kv.Key] = kv.CreateRevision
	}
}

func (s *machineState) addMirrorPod(name string, kv past.KeyValue) {
	value := s.store.plain(kv)
	if !bytes.Contains(registry.Unpack(value), []byte(corev1.MirrorPodAnnotationKey)) { // decoding all would be slow
		return
	}
	pod := machinesDecode[corev1.Pod](value)
	m := s.machines[pod.Spec.NodeName]
	if m == nil || pod.Annotations[corev1.MirrorPodAnnotationKey] == "" || pod.DeletionTimestamp != nil {
		return
	}
	m.parts[kv.Key] = kv.CreateRevision
	if name != "etcd-"+pod.Spec.NodeName || discover.StaticContainer(&pod) == nil {
		return
	}
	if member := discover.StaticSetting(&pod, "name").Value; !strings.Contains(member, "$") {
		m.member = member
	}
}
