package recover

import (
	"context"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// machineRecovery is what decides about the machines.
type machineRecovery struct {
	Backup   *machineState
	Revision int64         // of the backup
	Today    *machineState // nil if there is no newer data
	// Members are the names of the new cluster's members, and Lost those of the machines that are switched off.
	Members, Lost []string
}

// keptMachines is what a recovery does to the machines.
type keptMachines struct {
	MachineChanges
	// Retired are the machines that are lost, or whose member is not in the new cluster.
	Retired []string `json:"retired,omitempty"`
}

// keepMachines returns the new values of keys in the restored state. A key without a value is deleted.
//
// The Lease of a kept Node is not among them: its kubelet writes that, which shows that it has reached the new cluster.
func keepMachines(ctx context.Context, r machineRecovery) (result keptMachines, writes map[string][]byte, err error) {
	result.MachineChanges, writes = compareMachines(r.Backup, r.Today, r.Revision).Among(r.Members), map[string][]byte{}
	prefix, fates, all := r.Backup.store.Prefix, map[string]Fate{}, maps.Clone(r.Backup.machines)
	for _, c := range result.Nodes {
		fates[c.Node] = c.Fate
		if c.Fate == MachineRejoined || c.Fate == MachineReplaced {
			for key := range all[c.Node].parts {
				writes[key] = nil
			}
		}
		switch c.Fate {
		case MachineJoined, MachineRejoined:
			all[c.Node] = r.Today.machines[c.Node]
		case MachineReplaced:
			writes[prefix+machinesNodeKeys+c.Node], writes[prefix+machinesLeaseKeys+c.Node] = nil, nil
			delete(all, c.Node)
		case MachineDisplaced:
			writes[prefix+machinesNodeKeys+c.Node], err = r.withoutRange(ctx, c.Node)
			if err != nil {
				return result, nil, err
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		m, keys := all[name], []string(nil)
		if result.Unknown == "" {
			keys = r.newerKeys(name, fates[name])
		}
		if err := r.carry(ctx, keys, writes); err != nil {
			return result, nil, err
		}
		if r.takesPart(name, m) || m.member == "" && !slices.Contains(r.Lost, name) {
			continue
		}
		// Its mirror pods would pass for a member and an API server. A kubelet that still runs them creates them again.
		result.Retired = append(result.Retired, name)
		for _, key := range slices.AppendSeq(keys, maps.Keys(m.parts)) {
			if strings.HasPrefix(key, prefix+machinesPodKeys) {
				writes[key] = nil
			}
		}
	}
	return result, writes, nil
}

// withoutRange returns a Node of the backup, to which Kubernetes gives a new pod range. It is nil if the Node is encrypted:
// [enrol] then says how to register it.
func (r machineRecovery) withoutRange(ctx context.Context, name string) ([]byte, error) {
	stored, err := r.Backup.store.get(ctx, r.Backup.store.Prefix+machinesNodeKeys+name)
	if err != nil || registry.EncryptionKey(stored.Value) != "" {
		return nil, err
	}
	n := machinesDecode[corev1.Node](stored.Value)
	n.Spec.PodCIDR, n.Spec.PodCIDRs = "", nil
	return encodeLike(stored.Value, n)
}

// takesPart reports whether a machine has a member in the new cluster. m may be nil.
func (r machineRecovery) takesPart(name string, m *machine) bool {
	return slices.Contains(r.Members, name) || m != nil && slices.Contains(r.Members, m.member)
}

// newerKeys returns the keys of a machine that are taken from today's state.
func (r machineRecovery) newerKeys(name string, fate Fate) (keys []string) {
	now, kept := r.Today.machines[name], fate == MachineJoined || fate == MachineRejoined
	if now == nil {
		return nil
	}
	if kept {
		keys = append(keys, r.Today.store.Prefix+machinesNodeKeys+name)
	}
	for key, created := range now.parts {
		if kept || created > r.Revision {
			keys = append(keys, key)
		}
	}
	return keys
}

// carry adds today's values of keys to writes.
func (r machineRecovery) carry(ctx context.Context, keys []string, writes map[string][]byte) error {
	today, backup := r.Today, r.Backup.store
	for _, key := range keys {
		now, err := today.store.get(ctx, key)
		if err != nil {
			return err
		}
		if !backup.Keys.Cover(key, now.Value) { // one such object would break every list of its type
			continue
		}
		writes[key] = now.Value
		if strings.HasPrefix(key, backup.Prefix+machinesNodeKeys) {
			then, err := backup.get(ctx, key)
			if err != nil {
				return err
			}
			former := machinesDecode[corev1.Node](backup.plain(then))
			writes[key] = withFormerMarks(now.Value, former, r.takesPart(former.Name, r.Backup.machines[former.Name]))
		}
	}
	return nil
}

// withFormerMarks gives a stored Node the labels and taints that the same machine had, and lost when it registered again.
// Its conditions are today's. So is its role, unless it has a member and has lost that too.
func withFormerMarks(stored []byte, then corev1.Node, hasMember bool) []byte {
	now, changed := machinesDecode[corev1.Node](stored), false
	was, is := then.Status.NodeInfo, now.Status.NodeInfo
	if was.MachineID == "" || was.MachineID != is.MachineID || was.SystemUUID != is.SystemUUID {
		return stored
	}
	lostRole := hasMember && !hasRole(&now)
	for key, value := range then.Labels {
		if !metav1.HasLabel(now.ObjectMeta, key) && (lostRole || !isRole(key)) {
			metav1.SetMetaDataLabel(&now.ObjectMeta, key, value)
			changed = true
		}
	}
	for _, taint := range then.Spec.Taints {
		condition := strings.HasPrefix(taint.Key, "node.kubernetes.io/") || strings.HasPrefix(taint.Key, "node.cloudprovider.kubernetes.io/")
		if !hasTaint(&now, taint) && (lostRole || !isRole(taint.Key)) && !condition && then.UID != now.UID {
			now.Spec.Taints, changed = append(now.Spec.Taints, taint), true
		}
	}
	if edited, err := encodeLike(stored, now); err == nil && changed {
		return edited
	}
	return stored
}

func hasTaint(n *corev1.Node, taint corev1.Taint) bool {
	return slices.ContainsFunc(n.Spec.Taints, func(has corev1.Taint) bool { return has.MatchTaint(&taint) })
}

// encodeLike stores a Node in the form of another. It fails if that is encrypted.
func encodeLike(stored []byte, n corev1.Node) ([]byte, error) {
	return registry.Edit(stored, func(object runtime.Object) {
		if into, ok := object.(*corev1.Node); ok {
			into.ObjectMeta, into.Spec, into.Status = n.ObjectMeta, n.Spec, n.Status
		}
	})
}
