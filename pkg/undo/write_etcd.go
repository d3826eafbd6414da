package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

// Limits of one transaction. etcd's defaults are 128 operations and 1.5 MiB.
const (
	maxKeys  = 128
	maxBytes = 1 << 20
)

// pause is the time between two transactions. The garbage collector has to see an owner before its dependents, or it
// deletes them.
const pause = 200 * time.Millisecond

// Etcd is a running etcd, for example [past.Live].
type Etcd interface {
	past.Source
	Writer
}

// Writer writes keys to etcd, as [past.Live] does.
type Writer interface {
	Create(ctx context.Context, kvs []etcd.KeyValue) (revision int64, err error)
	Rewrite(ctx context.Context, kv etcd.KeyValue, revision int64) error
	// Remove deletes a key unless it has changed.
	Remove(ctx context.Context, kv past.KeyValue) error
}

// Outcome is what was written.
type Outcome struct {
	Written  int           `json:"written"`
	Conflict []Left        `json:"conflicts,omitempty"` // someone else created these in the meantime
	Took     time.Duration `json:"-"`
}

func (d *Outcome) add(part Outcome) {
	d.Written, d.Conflict, d.Took = d.Written+part.Written, append(d.Conflict, part.Conflict...), d.Took+part.Took
}

// writeToEtcd writes the objects back. It never overwrites an existing object. If it is interrupted, run the same plan or a new
// one to write the rest. It writes custom resources only when all servers serve them.
func (p *Plan) writeToEtcd(ctx context.Context, client Etcd, servers Servers) (Outcome, error) {
	began := time.Now()
	var done Outcome
	if err := p.cancelDeletions(ctx, client); err != nil {
		return done, err
	}
	objects := withRecordsLast(besideOwners(p.Objects))
	for rest := objects; len(rest) > 0; {
		size := batch(rest)
		if done.Written > 0 {
			if err := deadline.Sleep(ctx, pause); err != nil {
				return done, err
			}
		}
		if servers != nil && rest[0].guards() { // without API servers, it is not known that anything starts Pods
			p.awaitServers(ctx, func(ctx context.Context, service registry.Object) bool { return p.isServed(ctx, client, service) }, rest[:size])
		}
		p.announce("writing " + etcd.Count(len(p.Objects), "object") + " to etcd")
		before := done
		err := retry(ctx, p.say, func() error {
			done = before
			if err := p.unwanted(ctx, client, objects, len(objects)-len(rest)); err != nil {
				return err
			}
			return done.write(ctx, client, p.Target, rest[:size])
		})
		if err != nil {
			return done, err
		}
		if rest[0].Resource == crds {
			if err := servers.awaitServing(ctx, rest[:size]); err != nil {
				return done, err
			}
		}
		rest = rest[size:]
	}
	if err := retry(ctx, p.say, func() error { return p.takePorts(ctx, client) }); err != nil {
		return done, err
	}
	done.Took = time.Since(began)
	return done, nil
}

// retry calls do until it succeeds, and reports each failure. A new plan may come too late: by now etcd may have
// compacted the data that this plan has in memory. It gives up if ctx ends, or if waiting can't help.
func retry(ctx context.Context, say func(string), do func() error) error {
	for said := ""; ; {
		err := do()
		hopeless := errors.Is(err, ErrTerminating) || errors.Is(err, ErrGone) || errors.Is(err, etcd.ErrTooLarge)
		if err == nil || ctx.Err() != nil || hopeless {
			return err
		}
		if text := err.Error(); text != said && say != nil {
			say(text + "\nTrying again every second. Don't stop this command: etcd may have forgotten the deleted objects by now")
			said = text
		}
		if err := deadline.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
}

// unwanted returns an error if the target, or a namespace being written to, has been deleted since the plan was made:
// objects written to a terminating namespace may outlive it. written is how many of the first objects
// have already been written.
func (p *Plan) unwanted(ctx context.Context, client Etcd, objects []Object, written int) error {
	keys := map[string]bool{} // true if the key must exist
	for _, o := range objects[written:] {
		if o.Namespace != "" {
			keys[registry.Key(p.Target.prefix, "", registry.Object{Resource: namespaces, Name: o.Namespace})] = true
		}
	}
	for i, o := range objects {
		if p.Target.Is(o.Object) || keys[o.stored.Key] {
			keys[o.stored.Key] = keys[o.stored.Key] && i < written // otherwise the key has yet to be restored itself
		}
	}
	now, err := client.Newest(ctx, slices.Sorted(maps.Keys(keys)))
	if err != nil {
		return err
	}
	for key, needed := range keys {
		kv, exists := now[key]
		if !exists && needed {
			return fmt.Errorf("namespace %s: %w", path.Base(key), ErrGone)
		}
		if object, err := registry.Metadata(kv.Value); exists && err == nil && object.DeletionTimestamp != nil {
			return fmt.Errorf("%w: %s", ErrTerminating, object.Name)
		}
	}
	return nil
}

// batch returns how many of the first objects to write in one transaction. Definitions and guards are written
// separately.
func batch(objects []Object) int {
	size := 0
	for i, o := range objects {
		if (o.Resource == crds) != (objects[0].Resource == crds) || o.guards() != objects[0].guards() {
			return i
		}
		size += len(o.stored.Key) + len(o.stored.Value)
		if i == maxKeys || i > 0 && size > maxBytes {
			return bestCut(objects, i)
		}
	}
	return len(objects)
}

// bestCut returns how many of the first objects to write together, if limit of them fit. It keeps the families of [besideOwners] whole,
// and splits one that is too large as near to its root as possible. A Service stays with its IP addresses, which come before it,
// so that no other Service can get them.
func bestCut(objects []Object, limit int) int {
	best := 0
	for cut := limit; cut > 0; cut-- {
		if objects[cut-1].service == "" && (best == 0 || objects[cut].depth < objects[best].depth) {
			best = cut
		}
	}
	return cmp.Or(best, limit)
}

// write writes objects in one transaction, skipping those that someone else has since created or that would do harm
// now.
func (d *Outcome) write(ctx context.Context, client Etcd, target Target, objects []Object) error {
	objects, err := d.harmless(ctx, client, target, objects)
	count := len(objects)
	objects = slices.DeleteFunc(objects, func(o Object) bool { return o.Held != "" }) // cancelDeletions has brought these back
	d.Written += count - len(objects)
	if err != nil || len(objects) == 0 {
		return err
	}
	kvs := make([]etcd.KeyValue, 0, len(objects))
	for _, o := range objects {
		kvs = append(kvs, o.stored.Stored())
	}
	revision, err := client.Create(ctx, kvs)
	switch {
	case errors.Is(err, etcd.ErrTooLarge) && len(objects) > 1:
		half := len(objects) / 2
		if err := d.write(ctx, client, target, objects[:half]); err != nil {
			return err
		}
		return d.write(ctx, client, target, objects[half:])
	case err != nil:
		return err
	case revision != 0:
		d.Written += len(objects)
		written := make([]past.KeyValue, len(kvs))
		for i, kv := range kvs {
			written[i] = past.KeyValue{Key: kv.Key, Value: kv.Value, CreateRevision: revision}
		}
		return touch(ctx, client, written)
	}
	keys := make([]string, len(kvs))
	for i, kv := range kvs {
		keys[i] = kv.Key
	}
	now, err := client.Newest(ctx, keys)
	if err != nil {
		return err
	}
	var missing []Object
	var written []past.KeyValue // they exist, because an undelete was interrupted or an answer was lost
	for _, o := range objects {
		kv, exists := now[o.stored.Key]
		switch {
		case !exists:
			missing = append(missing, o)
		case !o.is(kv):
			d.Conflict = append(d.Conflict, o.replaced(kv, false))
		default:
			d.Written++
			written = append(written, kv)
		}
	}
	if err := touch(ctx, client, written); err != nil {
		return err
	}
	missing = slices.DeleteFunc(missing, func(o Object) bool {
		address := d.takenFrom(o)
		if address != "" {
			d.Conflict = append(d.Conflict, Left{Object: o, Reason: reason.Of(reason.AddressTaken, "IP "+address, "another Service")})
		}
		return address != ""
	})
	return d.write(ctx, client, target, missing)
}

// harmless leaves out objects that were safe to write when the plan was made, but no longer are: a Service whose IP or
// port was reassigned, and a volume whose claim was deleted.
func (d *Outcome) harmless(ctx context.Context, client Etcd, target Target, objects []Object) ([]Object, error) {
	w := &world{source: client, target: target, back: map[registry.Object]*Object{}}
	for i := range objects {
		w.back[objects[i].Object] = &objects[i]
	}
	var taken map[string]string
	harmful := map[string]bool{}
	for _, o := range objects {
		mayHarm := o.Group == "" && (o.Resource == "services" || o.Resource == "persistentvolumes")
		if !mayHarm || o.Held != "" {
			continue
		}
		var left *Left
		object, err := registry.Decode(o.stored.Value)
		switch {
		case err != nil:
		case o.Resource == "persistentvolumes":
			left, err = w.judgeVolume(ctx, object)
		default:
			if taken == nil {
				taken, err = w.servicesNow(ctx)
			}
			left = judgeService(object, taken)
		}
		if err != nil {
			return nil, err
		}
		if left != nil {
			harmful[o.stored.Key] = true
			d.Conflict = append(d.Conflict, Left{Object: o, Reason: left.Reason})
		}
	}
	return slices.DeleteFunc(slices.Clone(objects), func(o Object) bool { return harmful[o.stored.Key] || harmful[o.service] }), nil
}

// takenFrom returns a Service's IP if it has since been assigned to another Service, and "" otherwise.
func (d *Outcome) takenFrom(o Object) string {
	if o.Resource != "services" || o.Group != "" {
		return ""
	}
	service, err := registry.Decode(o.stored.Value)
	if err != nil {
		return ""
	}
	for _, conflict := range d.Conflict {
		if conflict.Resource == "ipaddresses" && slices.Contains(uses(service), "IP "+conflict.Name) {
			return conflict.Name
		}
	}
	return ""
}

// touch rewrites each key individually, unless it has been modified since it was created. Objects of one resource that
// share a revision get lost in watch caches: a cache announces the revision after the first of them, and a client that
// lists at that moment never sees the rest (k8s.io/apiserver pkg/storage/cacher/watch_cache.go).
func touch(ctx context.Context, client Etcd, kvs []past.KeyValue) error {
	var group errgroup.Group
	group.SetLimit(16)
	for _, kv := range kvs {
		group.Go(func() error {
			return client.Rewrite(ctx, kv.Stored(), kv.CreateRevision)
		})
	}
	if err := group.Wait(); err != nil {
		return fmt.Errorf("the objects are back, but clients may not see all of them yet: %w", err)
	}
	return nil
}
