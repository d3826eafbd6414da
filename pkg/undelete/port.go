package undelete

import (
	"context"
	"fmt"
	"math/big"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// takePorts marks the node ports of the Services as taken, where API servers look before they give one to
// another Service. By themselves they would do so only every three minutes (Kubernetes'
// pkg/registry/core/service/portallocator).
func (p *Plan) takePorts(ctx context.Context, client Etcd) error {
	var ports []int
	for _, o := range p.Objects {
		if o.Resource != "services" || o.Group != "" {
			continue
		}
		service, err := registry.Decode(o.stored.Value)
		if err != nil {
			return err
		}
		for _, use := range uses(service) {
			port := 0
			if _, err := fmt.Sscanf(use, "node port %d", &port); err == nil {
				ports = append(ports, port)
			}
		}
	}
	if len(ports) == 0 {
		return nil
	}
	key := p.Target.prefix + "ranges/servicenodeports"
	for range 10 { // API servers write it too
		kv, err := past.Get(ctx, client, key, 0)
		if err != nil || kv == nil || kv.Encrypted != nil {
			return err
		}
		changed := false
		value, err := registry.Edit(kv.Value, func(object runtime.Object) {
			if taken, ok := object.(*corev1.RangeAllocation); ok {
				changed = take(taken, ports)
			}
		})
		if err != nil || !changed {
			return nil //nolint:nilerr // it is encrypted, and API servers do it too, only later
		}
		if err := client.Rewrite(ctx, etcd.KeyValue{Key: key, Value: value}, kv.ModRevision); err != nil {
			return err
		}
	}
	return nil
}

// take sets a bit for each port, counted from the start of the range, and reports whether any bit was previously unset.
func take(taken *corev1.RangeAllocation, ports []int) (changed bool) {
	first, last := 0, 0
	if _, err := fmt.Sscanf(taken.Range, "%d-%d", &first, &last); err != nil {
		return false
	}
	bits := new(big.Int).SetBytes(taken.Data)
	for _, port := range ports {
		if port >= first && port <= last && bits.Bit(port-first) == 0 {
			bits.SetBit(bits, port-first, 1)
			changed = true
		}
	}
	taken.Data = bits.Bytes()
	return changed
}
