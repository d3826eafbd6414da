package history

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

// Omission is a missing object that a choice lacks, although the user probably wants it.
type Omission struct {
	Object
	Reason reason.Reason
	// Revision is when its deletion began. If another deletion has caused it, it is when that deletion began.
	Revision int64
	// Values are its own, and those of all that followed from it. They are nil unless it was deleted just before a named object.
	Values []past.KeyValue
}

func (d *deletion) omission(why reason.Code) Omission {
	return Omission{Object: d.object(), Reason: reason.Of(why), Revision: d.root().began}
}

// omit names deletions that are not chosen. Those that began before the history get a reason of their own.
func (c *Choice) omit(why reason.Code, about []*deletion) {
	for _, d := range about {
		switch {
		case !d.beganEarlier():
			c.Omitted = append(c.Omitted, d.omission(why))
		case d.now == going:
			c.Left = append(c.Left, d.omission(reason.Stuck))
		default:
			c.Left = append(c.Left, d.omission(reason.BeganBeforeHistory))
		}
	}
}

// omitEarlier names the missing objects that belong to the roots, and were deleted just before them: those of "helm uninstall",
// if "kubectl delete namespace" follows.
func (c *Choice) omitEarlier(roots []*deletion) {
	l := c.log
	isRoot, names, owners := map[*deletion]bool{}, map[registry.Object]bool{}, map[types.UID]bool{}
	for _, d := range roots {
		isRoot[d], names[d.Object] = true, true
		if d.meta != nil && d.now != replaced {
			owners[d.meta.UID] = true
		}
	}
	values := map[*deletion][]past.KeyValue{}
	for _, d := range l.deletions {
		if d.value.Key != "" {
			values[d.root()] = append(values[d.root()], d.value)
		}
	}
	var found []Omission
	next := int64(0)
	for _, d := range slices.Backward(l.deletions) {
		if isRoot[d] {
			next = min(d.began, l.To) // an archive may be opened just before it
			continue
		}
		stands := d.parent == nil && d.value.Key != "" && !d.isRebuilt()
		near := next > 0 && d.began <= l.To && !l.apart(d.began, next)
		if why := d.belongsTo(names, owners); stands && near && why != 0 {
			next = d.began
			if d.isAbsent() {
				omission := d.omission(why)
				omission.Values = values[d]
				found = append(found, omission)
			}
		}
	}
	slices.Reverse(found)
	c.Omitted = append(c.Omitted, found...)
}

// belongsTo returns the reason to name an object that was deleted before the roots, or 0 if it has nothing to do with them.
func (d *deletion) belongsTo(roots map[registry.Object]bool, owners map[types.UID]bool) reason.Code {
	places := d.places()
	switch {
	case d.meta != nil && !d.isReplaceable() && slices.ContainsFunc(d.meta.OwnerReferences, func(o metav1.OwnerReference) bool { return owners[o.UID] }):
		return reason.BeforeOwner
	case d.routine:
		return 0
	case roots[places[0]]:
		return reason.BeforeNamespace
	case roots[places[1]]:
		return reason.BeforeDefinition
	case roots[registry.Object{Resource: namespaces, Name: d.release().namespace}]:
		return reason.BeforeReleaseNamespace
	}
	return 0
}
