package undo

import (
	"bytes"
	"context"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
)

// Action is what has happened to an object between two revisions.
type Action string

// The actions.
const (
	ActionCreated  Action = "created"
	ActionChanged  Action = "changed"
	ActionDeleting Action = "deleting"
	ActionDeleted  Action = "deleted"
	ActionReplaced Action = "replaced" // another object has its name
)

// Difference is an object that is not as it was.
type Difference struct {
	Action Action `json:"action"`
	registry.Object
	Key        string   `json:"-"`
	Fields     []string `json:"fields,omitempty"` // the paths of those that changed, without the status
	StatusOnly bool     `json:"-"`
	Encrypted  bool     `json:"encrypted,omitempty"` // so Fields is unknown
}

// findDifferences returns what differs between an earlier state and the running etcd, sorted by key, except for Events and
// Leases. If namespace is set, it is only that namespace, and what is in it.
func findDifferences(ctx context.Context, state *source.State, now past.Source, namespace string) ([]Difference, error) {
	if err := checkNamespace(state.Coverage, namespace); err != nil {
		return nil, err
	}
	then, revision, prefix := state.Source, state.Revision, state.Prefix
	_, head, err := now.Bounds(ctx)
	if err != nil {
		return nil, err
	}
	all, found := planner.Several(prefix, nil), []Difference{}
	written := map[string]int{} // the places in found of those whose values are compared
	choose := func(p past.Pair) past.Sides {
		o, ok := all.Parse(p.Key)
		allocator := o.Group == "" && o.Resource == "ranges" // the API server's own record of addresses and ports
		lasting := ok && all.Lasts(p.Key) && !allocator
		inside := namespace == "" || o.Namespace == namespace || o == registry.Object{Resource: planner.NamespaceType, Name: namespace}
		if !lasting || !inside || !state.Coverage.Has(p.Key) {
			return past.Sides{}
		}
		action := ActionChanged
		switch {
		case p.Was == nil:
			action = ActionCreated
		case p.Is == nil:
			action = ActionDeleted
		default:
			written[p.Key] = len(found)
		}
		found = append(found, Difference{Action: action, Object: o, Key: p.Key})
		return past.Sides{Was: action == ActionChanged, Is: action == ActionChanged}
	}
	for pair, err := range past.Differing(ctx, past.View{Source: then, Revision: revision}, past.View{Source: now, Revision: head}, all.All(), namespace, choose) {
		if err != nil {
			return nil, err
		}
		found[written[pair.Key]].describe(*pair.Was, *pair.Is)
	}
	return slices.DeleteFunc(found, func(d Difference) bool { return d.Action == "" }), nil
}

// wasOverwritten reports whether an object was never deleted since a revision of then, and has or may have other content now.
func wasOverwritten(ctx context.Context, then, now past.Source, revision int64, key string) (bool, error) {
	was, err := past.Get(ctx, then, key, revision)
	if err != nil || was == nil {
		return false, err
	}
	is, err := past.Get(ctx, now, key, 0)
	if err != nil || is == nil || !past.SameObject(*was, *is) {
		return false, err
	}
	d := Difference{Action: ActionChanged}
	d.describe(*was, *is)
	return d.Action == ActionChanged && !d.StatusOnly, nil
}

// describe leaves d without an action if nothing differs.
func (d *Difference) describe(was, is past.KeyValue) {
	before, beforeErr := registry.Decode(was.Value)
	after, afterErr := registry.Decode(is.Value)
	switch {
	case bytes.Equal(registry.Unpack(was.Value), registry.Unpack(is.Value)):
		d.Action = ""
	case beforeErr != nil || afterErr != nil:
		d.Encrypted = registry.EncryptionKey(was.Value)+registry.EncryptionKey(is.Value) != ""
	case before.GetUID() != after.GetUID():
		d.Action = ActionReplaced
	case before.GetDeletionTimestamp() == nil && after.GetDeletionTimestamp() != nil:
		d.Action = ActionDeleting
	default:
		for _, field := range past.Compare(before.Object, after.Object) {
			if field.Path != ".status" && !strings.HasPrefix(field.Path, ".status.") {
				d.Fields = append(d.Fields, field.Path)
			}
		}
		d.StatusOnly = len(d.Fields) == 0
	}
}
