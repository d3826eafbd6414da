package undelete

import (
	"cmp"
	"context"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

// omission is a missing object that a plan lacks, although the user probably wants it. It comes back if it is named.
type omission struct {
	Left
	// Revision is the one at which its deletion began, or that of the object which it followed.
	Revision int64

	values []past.KeyValue // its own, and those of all that followed from it; nil unless it was deleted just before the target
}

func (d *deletion) omit(why reason.Reason) omission {
	return omission{Left{Object: Object{Object: d.Object, Kind: d.object().Kind}, Reason: why}, d.root().began, nil}
}

// addOmissions adds omissions to what stays deleted, and returns those that the plan did not deal with already.
func addOmissions(plan *Plan, omissions []omission) (added []omission) {
	known := map[registry.Object]bool{}
	for _, o := range plan.Objects {
		known[o.Object] = true
	}
	for _, left := range slices.Concat(plan.NewUID, plan.Rebuilt, plan.StillDeleted(Outcome{})) {
		known[left.Object.Object] = true
	}
	isAdded := map[registry.Object]bool{}
	for _, o := range omissions {
		if name := o.Object.Object; !known[name] {
			known[name], isAdded[name], added = true, true, append(added, o)
		}
	}
	plan.Left = slices.DeleteFunc(plan.Left, func(left Left) bool { return isAdded[left.Object.Object] }) // its deletion had begun
	for _, o := range added {
		plan.Left = append(plan.Left, o.Left)
	}
	return added
}

// earlierDeletions returns those of the omissions that were deleted just before the target, for [Plan.replanWith].
func earlierDeletions(prefix string, omissions []omission) (objects []Object, kept keptObjects) {
	var chosen []registry.Object
	for _, o := range omissions {
		if o.values != nil {
			objects, chosen, kept.Values = append(objects, o.Object), append(chosen, o.Object.Object), append(kept.Values, o.values...)
		}
	}
	kept.Target = Several(prefix, chosen)
	return objects, kept
}

// farthest is how many revisions before a deletion are searched for the start of its accident.
const farthest = 16 * partRevisions

// lookBack is the log of the last revisions before a deletion. The log is nil if the source has none.
type lookBack struct {
	log  *deletionLog
	last bool // no earlier revisions are searched
}

// deletedBefore returns the missing objects that belong to a plan's target, and were deleted just before it: those of "helm
// uninstall", if "kubectl delete namespace" follows. then is the plan's source, and now the running etcd. first is the
// result of [readBefore] for the plan's revision, and may be nil.
func deletedBefore(ctx context.Context, then, now past.Source, plan *Plan, first *lookBack) ([]omission, error) {
	read := func(reach int64) (lookBack, error) {
		if first != nil && reach == partRevisions {
			return *first, nil
		}
		return readBefore(ctx, then, now, plan.Target.Prefix(), plan.Revision, reach)
	}
	for reach := int64(partRevisions); ; {
		look, err := read(reach)
		l := look.log
		if l == nil || err != nil {
			return nil, err
		}
		found, began := l.before(plan, plan.Revision), l.To
		if len(found) > 0 {
			began = found[0].Revision
		}
		if look.last || l.apart(l.From, began) {
			return found, nil
		}
		reach = 4 * (l.To - l.From)
	}
}

// readBefore reads at least reach revisions up to one, and more if those can't have the pause before an accident. For
// revision 0 it reads all: each object has its own deletion then.
func readBefore(ctx context.Context, then, now past.Source, prefix string, revision, reach int64) (lookBack, error) {
	floor, head, err := then.Bounds(ctx)
	seen := head
	if _, running := then.(Etcd); err == nil && !running {
		_, seen, err = now.Bounds(ctx)
	}
	to := min(cmp.Or(revision, head), head)
	if err != nil || to <= floor {
		return lookBack{}, err
	}
	l := &deletionLog{source: then, prefix: prefix, From: floor, To: to, seen: seen}
	if revision != 0 {
		l.From, err = startBefore(ctx, then, prefix, floor, to, reach)
		if err != nil {
			return lookBack{}, err
		}
	}
	if err := l.readHistory(ctx); err != nil {
		return lookBack{}, err
	}
	return lookBack{l, l.From == floor || to-l.From >= farthest}, l.understand(ctx, now, true)
}

// startBefore returns the revision that is reach before another, or a multiple of that, which is more than a gap earlier.
func startBefore(ctx context.Context, s past.Source, prefix string, floor, to, reach int64) (int64, error) {
	revisions := []int64{to}
	for ; reach < farthest && to-reach > floor; reach *= 4 {
		revisions = append(revisions, to-reach)
	}
	if len(revisions) > 1 {
		times, err := past.TimesOf(ctx, s, prefix, revisions...)
		if err != nil {
			return 0, err
		}
		for i := 1; i < len(times); i++ {
			if times[i].IsZero() || times[0].Sub(times[i]).Abs() > gap {
				return revisions[i], nil
			}
		}
	}
	return max(floor, to-reach), nil
}

// before is [deletedBefore] for a log. If that ends before the target's deletion, next is its last revision, and otherwise 0.
func (l *deletionLog) before(plan *Plan, next int64) (found []omission) {
	owners := map[types.UID]bool{}
	for _, o := range plan.Objects {
		owners[o.UID] = plan.Target.Is(o.Object)
	}
	values := map[*deletion][]past.KeyValue{}
	for _, d := range l.deletions {
		values[d.root()] = append(values[d.root()], d.value)
	}
	for _, d := range slices.Backward(l.deletions) {
		if plan.Target.Is(d.Object) {
			next = d.began
			continue
		}
		if next == 0 || d.parent != nil || d.value.Key == "" || d.isRebuilt() || l.apart(d.began, next) {
			continue
		}
		if why := d.belongsTo(plan.Target, owners); why != 0 {
			if next = d.began; d.now == missing || d.now == going {
				omission := d.omit(reason.Of(why))
				omission.values = values[d]
				found = append(found, omission)
			}
		}
	}
	slices.Reverse(found)
	return found
}

// belongsTo returns the reason to name an object that was deleted before a target, or 0 if it has nothing to do with that.
func (d *deletion) belongsTo(target Target, owners map[types.UID]bool) reason.Code {
	places := d.places()
	switch {
	case d.meta != nil && !d.isReplaceable() && slices.ContainsFunc(d.meta.OwnerReferences, func(o metav1.OwnerReference) bool { return owners[o.UID] }):
		return reason.BeforeOwner
	case d.routine:
		return 0
	case target.Is(places[0]):
		return reason.BeforeNamespace
	case target.Is(places[1]):
		return reason.BeforeDefinition
	case target.Is(registry.Object{Resource: accidentNamespaces, Name: d.release().namespace}):
		return reason.BeforeReleaseNamespace
	}
	return 0
}

// Omissions returns the missing objects that belong to the choice, and that a plan for it may lack.
func (c *logChoice) Omissions(plan *Plan) []omission {
	if !c.named {
		return c.omitted
	}
	return slices.Concat(c.omitted, c.log.before(plan, 0))
}

func (c *logChoice) omit(why reason.Reason, about []*deletion) {
	for _, d := range about {
		switch {
		case !d.beganEarlier():
			c.omitted = append(c.omitted, d.omit(why))
		case d.now == going: // a period doesn't bring these back
			c.Leave(d.Object, reason.Of(reason.Stuck))
		default:
			c.Leave(d.Object, reason.Of(reason.BeganBeforeHistory))
		}
	}
}

// RevisionOf returns the revision to which a chosen object would go back, or 0.
func (c *logChoice) RevisionOf(o registry.Object) int64 { return c.revisions[o] }
