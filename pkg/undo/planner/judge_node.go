package planner

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

// judgeNode requires that no other Node has got its range of Pod addresses. Kubernetes would accept both.
func (w *world) judgeNode(ctx context.Context, node *unstructured.Unstructured) (*Left, error) {
	ranges := podRanges(node)
	if len(ranges) > 0 && w.podRanges == nil {
		w.podRanges = map[string]string{}
		folder := w.target.prefix + "minions/"
		for kv, err := range w.source.Range(ctx, past.Span{From: folder, End: folder[:len(folder)-1] + "0"}, w.now) {
			if err != nil {
				return nil, unlessUnread(err)
			}
			if other, err := registry.Decode(kv.Value); err == nil {
				for _, taken := range podRanges(other) {
					w.podRanges[taken] = other.GetName()
				}
			}
		}
	}
	if i := slices.IndexFunc(ranges, func(r string) bool { return w.podRanges[r] != "" }); i >= 0 {
		return &Left{Reason: reason.Of(reason.PodRangeTaken, ranges[i], w.podRanges[ranges[i]])}, nil
	}
	return nil, nil
}

func podRanges(node *unstructured.Unstructured) []string {
	ranges, _, _ := unstructured.NestedStringSlice(node.Object, "spec", "podCIDRs")
	return ranges
}
