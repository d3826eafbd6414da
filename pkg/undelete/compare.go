package undelete

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/pmezard/go-difflib/difflib"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/yaml"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// Comparison is how one object differs from its earlier state.
type Comparison struct {
	Object   registry.Object `json:"object"`
	Revision int64           `json:"revision"`          // of the earlier state
	Diff     string          `json:"diff"`              // in the unified format; empty if nothing differs
	LeftOut  []string        `json:"leftOut,omitempty"` // the fields that revert can't change back
	Changed  bool            `json:"changed"`           // revert has written the object

	Sides [2]Side `json:"-"` // what Diff compares
}

// Side is an object as YAML, without the values of a Secret. Its name is "then" or "now".
type Side struct{ Name, Text string }

// Compare compares one object with its state at a moment. If nothing differs, it tells the [User].
func Compare(ctx context.Context, env Env, target Target, at source.Moment) (*Comparison, error) {
	r := newReversion(RevertOptions{Env: env, Target: target, At: at})
	if err := r.read(ctx); err != nil {
		return nil, err
	}
	then := r.reverted(r.now) // only revert can't change these
	then.SetDeletionTimestamp(r.then.GetDeletionTimestamp())
	then.SetDeletionGracePeriodSeconds(r.then.GetDeletionGracePeriodSeconds())
	c, err := r.compare(r.now, then)
	if err == nil && c.Diff == "" {
		r.nameUnchanged()
	}
	return c, err
}

// compare compares two states of the object: for a revert from now to then, and otherwise from then to now.
func (r *reversion) compare(now, then *unstructured.Unstructured) (*Comparison, error) {
	sides, err := diffSides(now, then)
	if err != nil {
		return nil, err
	}
	if r.changes {
		slices.Reverse(sides[:])
	}
	diff, err := difflib.GetUnifiedDiffString(difflib.UnifiedDiff{
		A: difflib.SplitLines(sides[0].Text), B: difflib.SplitLines(sides[1].Text), FromFile: sides[0].Name, ToFile: sides[1].Name, Context: 3,
	})
	return &Comparison{Object: r.Target.Object, Revision: r.revision, Diff: diff, LeftOut: r.leftOut, Sides: sides}, err
}

// diffSides returns two objects as YAML, the earlier one first. Of a Secret they show only which keys differ.
func diffSides(now, then *unstructured.Unstructured) ([2]Side, error) {
	sides := [2]Side{{Name: "then"}, {Name: "now"}}
	earlier, later := past.ConcealPair(then.DeepCopy().Object, now.DeepCopy().Object)
	for i, shown := range []*unstructured.Unstructured{{Object: earlier}, {Object: later}} {
		for _, field := range []string{"managedFields", "resourceVersion", "generation"} {
			unstructured.RemoveNestedField(shown.Object, "metadata", field)
		}
		unstructured.RemoveNestedField(shown.Object, "status")
		dropNulls(shown.Object, scheme.Scheme.Recognizes(shown.GroupVersionKind()))
		encoded, err := yaml.Marshal(shown.Object)
		if err != nil {
			return sides, fmt.Errorf("write YAML: %w", err)
		}
		sides[i].Text = string(encoded)
	}
	return sides, nil
}

// dropNulls removes null fields that mean the same as no field: each version of Kubernetes prints other ones. In a
// built-in type these are all. A custom resource can give null a meaning, except in the metadata of a template.
func dropNulls(value any, builtIn bool) {
	switch value := value.(type) {
	case map[string]any:
		for name, field := range value {
			if field == nil && (builtIn || name == "creationTimestamp") {
				delete(value, name)
			}
			dropNulls(field, builtIn)
		}
	case []any:
		for _, element := range value {
			dropNulls(element, builtIn)
		}
	}
}

// Differences are all objects that are not as they were.
type Differences struct {
	Revision    int64        `json:"revision"` // of the earlier state
	Differences []Difference `json:"differences"`
	StatusOnly  int          `json:"statusOnly"` // how many more objects differ only in their status
}

// CompareAll compares the objects below a prefix with their state at a moment. If namespace is set, it compares only that
// namespace, and what is in it.
func CompareAll(ctx context.Context, env Env, prefix, namespace string, at source.Moment) (*Differences, error) {
	env.begin(prefix)
	list := &Differences{}
	state, err := source.Open(ctx, env.Spec, at, func(state *source.State) (err error) {
		list.Revision = state.Revision
		list.Differences, err = findDifferences(ctx, state.Source, env.Etcd, state.Revision, state.Prefix, namespace)
		return err
	})
	if errors.Is(err, past.ErrForgotten) && !env.Spec.NamesBackup() {
		if floor, _, failed := env.Etcd.Bounds(ctx); failed == nil {
			return nil, command.WithHints(err, command.Textf("compare with the oldest state that etcd has: %s", rerun.Set("--at", rerun.From(&floor))), olderState)
		}
	}
	if err != nil {
		return nil, err
	}
	all := len(list.Differences)
	list.Differences = slices.DeleteFunc(list.Differences, func(d Difference) bool { return d.StatusOnly })
	list.StatusOnly = all - len(list.Differences)
	return list, state.Close()
}
