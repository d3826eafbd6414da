package undo

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/pmezard/go-difflib/difflib"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/change"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/yamltext"
)

// Comparison is how one object differs from its earlier state.
type Comparison struct {
	Object   registry.Object `json:"object"`
	Revision int64           `json:"revision"`          // of the earlier state
	Diff     string          `json:"diff"`              // in the unified format; empty if nothing differs
	LeftOut  []string        `json:"leftOut,omitempty"` // the fields that revert can't change back
	Changed  bool            `json:"changed"`           // revert has written the object

	Time time.Time `json:"time,omitzero"` // of the earlier state; zero if the user has named a revision, or if it is unknown

	Sides [2]Side `json:"-"` // what Diff compares
	// Except ends a sentence which says that the object is as it was: it names what revert leaves alone. It may be empty.
	Except string `json:"-"`
}

// Side is an object as YAML, without the values of a Secret. Its name is "then" or "now".
type Side struct{ Name, Text string }

// Compare compares one object with its state at a moment.
func Compare(ctx context.Context, env Env, target planner.Target, at source.Moment) (*Comparison, error) {
	r := newReversion(RevertOptions{Env: env, Target: target, At: at})
	if err := r.read(ctx); err != nil {
		return nil, err
	}
	then := r.reverted(r.now) // only revert can't change these
	then.SetDeletionTimestamp(r.then.GetDeletionTimestamp())
	then.SetDeletionGracePeriodSeconds(r.then.GetDeletionGracePeriodSeconds())
	return r.compare(r.now, then)
}

// timeOfState returns the time of the state that was opened for a moment. It may be zero.
func timeOfState(ctx context.Context, state *source.State, at source.Moment) time.Time {
	if at == source.Latest() {
		return leaseTime(ctx, state, state.Prefix, state.Revision)
	}
	return state.Time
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
		A: slices.Collect(strings.Lines(sides[0].Text)), B: slices.Collect(strings.Lines(sides[1].Text)), // difflib.SplitLines adds a line
		FromFile: sides[0].Name, ToFile: sides[1].Name, Context: 3,
	})
	return &Comparison{Object: r.Target.Object, Revision: r.revision, Time: r.time, Diff: diff, LeftOut: r.leftOut, Sides: sides, Except: r.except(now)}, err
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
		change.DropNulls(shown.Object, scheme.Scheme.Recognizes(shown.GroupVersionKind()))
		encoded, err := yamltext.Marshal(shown.Object)
		if err != nil {
			return sides, fmt.Errorf("write YAML: %w", err)
		}
		sides[i].Text = string(encoded)
	}
	return sides, nil
}

// Differences are all objects that are not as they were.
type Differences struct {
	Revision    int64        `json:"revision"`      // of the earlier state
	Time        time.Time    `json:"time,omitzero"` // as in [Comparison]
	Differences []Difference `json:"differences"`
	StatusOnly  int          `json:"statusOnly"` // how many more objects differ only in their status
	// Unread are the types that could not be listed, and so were not compared.
	Unread []string `json:"unread,omitempty"`
}

// CompareAll compares the objects below a prefix with their state at a moment. If namespace is set, it compares only that
// namespace, and what is in it.
func CompareAll(ctx context.Context, env Env, prefix, namespace string, at source.Moment) (*Differences, error) {
	env.begin(prefix)
	list := &Differences{}
	state, err := source.Open(ctx, env.Spec, at, func(state *source.State) (err error) {
		list.Revision, list.Time = state.Revision, timeOfState(ctx, state, at)
		list.Differences, err = findDifferences(ctx, state, env.Etcd, namespace)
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
	list.Unread = env.unreadIn(namespace, state.Coverage)
	env.warnOfFailures()
	all := len(list.Differences)
	list.Differences = slices.DeleteFunc(list.Differences, func(d Difference) bool { return d.StatusOnly })
	list.StatusOnly = all - len(list.Differences)
	return list, state.Close()
}
