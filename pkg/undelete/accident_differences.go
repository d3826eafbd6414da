package undelete

import (
	"bytes"
	"context"
	"iter"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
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
	Fields     []string `json:"fields,omitempty"` // the paths of those that changed, without the status
	StatusOnly bool     `json:"-"`
	Encrypted  bool     `json:"encrypted,omitempty"` // so Fields is unknown

	key      string
	revision int64 // of its last write; 0 unless the values have to be compared
}

// findDifferences returns what differs between then at a revision and the running etcd, sorted by key, except for Events and
// Leases. If namespace is set, it is only that namespace, and what is in it.
func findDifferences(ctx context.Context, then, now past.Source, revision int64, prefix, namespace string) ([]Difference, error) {
	_, head, err := now.Bounds(ctx)
	if err != nil {
		return nil, err
	}
	l, found := &deletionLog{prefix: prefix}, []Difference{}
	add := func(action Action, kv past.KeyValue, written int64) {
		o, ok := l.parse(kv.Key)
		allocator := o.Group == "" && o.Resource == "ranges" // the API server's own record of addresses and ports
		lasting := ok && !transient(o) && !allocator
		if lasting && (logFilter{Namespace: namespace}).narrows(&deletion{Object: o}) {
			found = append(found, Difference{Action: action, Object: o, key: kv.Key, revision: written})
		}
	}
	keys := l.all()
	keys.KeysOnly = true
	next, stop := iter.Pull2(now.Range(ctx, keys, head))
	defer stop()
	is, isErr, more := next()
	for was, err := range then.Range(ctx, keys, revision) {
		if err != nil {
			return nil, err
		}
		for ; more && isErr == nil && is.Key < was.Key; is, isErr, more = next() {
			add(ActionCreated, is, 0)
		}
		switch {
		case isErr != nil:
			return nil, isErr
		case !more || is.Key != was.Key:
			add(ActionDeleted, was, 0)
			continue
		case is.ModRevision != was.ModRevision:
			add(ActionChanged, is, head)
		}
		is, isErr, more = next()
	}
	for ; more && isErr == nil; is, isErr, more = next() {
		add(ActionCreated, is, 0)
	}
	if isErr != nil {
		return nil, isErr
	}
	if err := describeAll(ctx, then, now, revision, found); err != nil {
		return nil, err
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
	if err != nil || is == nil || is.CreateRevision != was.CreateRevision {
		return false, err
	}
	d := Difference{Action: ActionChanged}
	d.describe(*was, *is)
	return d.Action == ActionChanged && !d.StatusOnly, nil
}

// describeAll compares the values of the objects that were written.
func describeAll(ctx context.Context, then, now past.Source, revision int64, all []Difference) error {
	var written []*Difference
	for i := range all {
		if all[i].revision > 0 {
			written = append(written, &all[i])
		}
	}
	for chunk := range slices.Chunk(written, 100) {
		var earlier, later []past.Version
		for _, d := range chunk {
			earlier, later = append(earlier, past.Version{Key: d.key, Revision: revision}), append(later, past.Version{Key: d.key, Revision: d.revision})
		}
		was, err := past.GetAll(ctx, then, earlier)
		if err != nil {
			return err
		}
		is, err := past.GetAll(ctx, now, later)
		if err != nil {
			return err
		}
		for i, d := range chunk {
			if was[i] != nil && is[i] != nil {
				d.describe(*was[i], *is[i])
			}
		}
	}
	return nil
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
