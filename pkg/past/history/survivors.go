package history

import (
	"context"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

// findSurvivors looks up the objects that a filter names, and that the log has no deletion of. It returns those that a backup
// or an earlier state has, and that still exist. It also finds those that a label selects, and that have been in Terminating
// since before the log.
func (c *Choice) findSurvivors(ctx context.Context, f Filter) (map[registry.Object]bool, error) {
	l, survivors := c.log, map[registry.Object]bool{}
	found, err := l.readNamed(ctx, f)
	for _, kv := range found {
		d := &deletion{key: kv.Key, value: kv, now: going}
		d.Object, _ = l.parse(kv.Key)
		d.meta, _ = registry.Metadata(kv.Value) // nil if it is encrypted
		switch {
		case !f.narrows(d) || d.isRebuilt():
		case d.beganEarlier() && f.Labels != nil:
			c.stuck = append(c.stuck, d)
		case l.compared:
			c.survivors, c.Roots, survivors[d.Object] = append(c.survivors, d), append(c.Roots, d.Object), !d.beganEarlier()
			if d.beganEarlier() {
				c.Left = append(c.Left, d.omission(reason.BeganEarlier))
			}
		}
	}
	return survivors, err
}

// readNamed returns the values at the log's end that findSurvivors needs.
func (l *Log) readNamed(ctx context.Context, f Filter) (found []past.KeyValue, err error) {
	logged := map[string]bool{}
	for _, d := range l.deletions {
		logged[d.key] = d.gone == 0 || d.gone > l.To
	}
	want := func(kv past.KeyValue) bool {
		mayBeStuck := kv.CreateRevision < kv.ModRevision && kv.ModRevision <= l.From // no object is created with a mark
		return !logged[kv.Key] && (l.compared || mayBeStuck)
	}
	var keys []past.Version
	for _, n := range f.Names {
		searched := f.Labels != nil && (l.compared || f.Since == 0)
		switch {
		case n.Key == "":
		case n.Name != "" && l.compared && !logged[n.Key]:
			keys = append(keys, past.Version{Key: n.Key, Revision: l.To})
		case n.Name == "" && searched:
			for kv, err := range past.Select(ctx, l.in.Then, below(n.Key), l.To, want) {
				if err != nil {
					return nil, err
				}
				found = append(found, kv)
			}
		}
	}
	values, err := past.GetAll(ctx, l.in.Then, keys)
	for _, kv := range values {
		if kv != nil {
			found = append(found, *kv)
		}
	}
	return found, err
}

// readLastWrite gives an encrypted object that is named alone its last value, although that may have the mark of its deletion.
func (l *Log) readLastWrite(ctx context.Context, f Filter) error {
	if len(f.Names) != 1 || f.Names[0].Name == "" {
		return nil
	}
	skipped := slices.DeleteFunc(slices.Clone(l.deletions), func(d *deletion) bool { return !d.older || !d.has(f.Names[0]) })
	for _, d := range skipped {
		d.whole, d.older = 0, false
	}
	return l.readValues(ctx, skipped, (*deletion).revision)
}
