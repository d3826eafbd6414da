package undelete

import (
	"reflect"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/internal/undelete/reason"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// lossIn returns why an object counts as missing although its key has another one now. It is empty if the new one says
// the same, or if Kubernetes has made it.
func (o *Object) lossIn(now past.KeyValue) string {
	made := o.meta != nil && metav1.GetControllerOf(o.meta) != nil && !o.holdsData()
	routes := o.Group == "" && (o.Resource == "endpoints" || o.Resource == "ipaddresses")
	if made || routes || rank(o.Object) == rank(registry.Object{Resource: madeAtOnce}) {
		return ""
	}
	before, beforeErr := registry.Decode(o.stored.Value)
	after, afterErr := registry.Decode(now.Value)
	if beforeErr != nil || afterErr != nil {
		return reason.ReplacedSealed
	}
	clean(before)
	clean(after)
	labels := after.GetLabels()
	for name := range before.GetLabels() {
		if _, kept := labels[name]; !kept {
			return reason.Replaced
		}
	}
	for _, field := range []string{"apiVersion", "metadata"} {
		delete(before.Object, field)
		delete(after.Object, field)
	}
	if !reflect.DeepEqual(before.Object, after.Object) {
		return reason.Replaced
	}
	return ""
}
