//go:build unix

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
)

const (
	labSegment  = 25 // changes in a segment
	labContexts = 10
)

// lab has one story in every source. Its etcd and its snapshots have all changes as their history.
type lab struct {
	archiveBench
	meter
	shape shape
	story *story

	api         http.Handler // leads to the real API server; nil without one
	apiProcess  serverProcess
	etcdProcess serverProcess

	// The addresses behind the meter.
	farEtcd, bucket string
	stops           []func()
}

func (l *lab) file(name string) string { return filepath.Join(l.dir, name) }

// open makes the sources that the rows need. Call close even after an error.
func (l *lab) open(ctx context.Context, size int, rows []row) error {
	if err := l.writeStory(ctx, size); err != nil {
		return err
	}
	defer func() { l.story.changes = nil }() // they are large
	if err := l.startServers(ctx); err != nil {
		return err
	}
	for _, step := range []struct {
		sources []source
		make    func(context.Context) error
	}{{[]source{gzipFile}, l.pack}, {[]source{ageFile}, l.encrypt}, {archives, l.writeArchive}} {
		if !slices.ContainsFunc(rows, func(r row) bool { return slices.Contains(step.sources, r.source) }) {
			continue
		}
		if err := step.make(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (l *lab) close() error {
	for _, stop := range slices.Backward(l.stops) {
		stop()
	}
	return os.RemoveAll(l.dir)
}

func (l *lab) serveUntilClosed(handler http.Handler) string {
	address, stop := l.serve(handler)
	l.stops = append(l.stops, stop)
	return address
}

// writeStory makes the lab's folder, a story, and its snapshot.
func (l *lab) writeStory(ctx context.Context, size int) error {
	if err := l.makeDir(); err != nil {
		return err
	}
	l.story = newStory(size, l.shape)
	path := l.file("snapshot.db")
	if err := writeChanges(path, l.story.changes); err != nil {
		return err
	}
	return errors.Join(markCompacted(path, l.story.bounds[0]), seal(ctx, path))
}

func writeChanges(path string, changes []segment.Change) error {
	return writeEvents(path, func(yield func(segment.Revision, segment.Event) bool) {
		for _, change := range changes {
			if !yield(change.Revision, change.Events[0]) {
				return
			}
		}
	})
}

func (l *lab) pack(ctx context.Context) error {
	_, err := one("", "gzip", "-1", "-k", l.file("snapshot.db")).time(ctx, l.dir)
	return err
}

func (l *lab) encrypt(ctx context.Context) error {
	_, err := one("", l.plugin, "export", l.file("snapshot.db"), "-f", l.file("snapshot.db.age"), "--recipient", l.recipient()).time(ctx, l.dir)
	return err
}

func (l *lab) recipient() string { return l.identity.Recipient().String() }

// writeArchive writes an encrypted archive with its index, and serves it as a bucket too.
func (l *lab) writeArchive(ctx context.Context) error {
	w, err := newArchiveWriter(ctx, l.archive, l.identity.Recipient(), l.story.changes[0].Lower)
	if err != nil {
		return err
	}
	defer w.bucket.Close() //nolint:errcheck // every object is on the disk
	for period := range storyPeriods {
		if err := l.writePeriod(ctx, w, l.story.bounds[period], l.story.bounds[period+1]); err != nil {
			return err
		}
	}
	if _, err := one("", l.plugin, "index", l.archive, "--identity", l.keyFile()).time(ctx, l.dir); err != nil {
		return err
	}
	bucket, err := newFarStore(l.archive, 0)
	if err != nil {
		return err
	}
	l.bucket = bucketAt(l.serveUntilClosed(bucket))
	return nil
}

// writePeriod writes a compacted base, the changes after it, and a member's hash of both.
func (l *lab) writePeriod(ctx context.Context, w *archiveWriter, base, last segment.Revision) error {
	path, kept, changes := l.file("base.db"), l.story.compacted(base), l.story.between(base, last)
	if err := errors.Join(writeChanges(path, kept), markCompacted(path, base)); err != nil {
		return err
	}
	if err := w.putBase(ctx, path, store.Mark{Revision: base, Time: kept[len(kept)-1].Upper, Writer: 1}); err != nil {
		return err
	}
	if err := writeChanges(path, changes); err != nil {
		return err
	}
	hash, err := hashOf(ctx, path)
	if err != nil {
		return err
	}
	for part := range slices.Chunk(changes, labSegment) {
		var records []segment.Record
		for _, change := range part {
			records = append(records, change)
		}
		if part[len(part)-1].Revision == last {
			records = append(records, segment.Compact{Revision: last}, hash)
		}
		if err := w.putRecords(ctx, records); err != nil {
			return err
		}
	}
	return errors.Join(os.Remove(path), backdate(l.archive, changes[len(changes)-1].Upper))
}

// backdate gives a time to the files that are newer, because prune spares what was stored today.
func backdate(dir string, to time.Time) error {
	return filepath.Walk(dir, func(path string, info os.FileInfo, err error) error {
		if err != nil || !info.ModTime().After(to) {
			return err
		}
		return os.Chtimes(path, to, to)
	})
}

// hashOf returns the hash of a member that has the database at path.
func hashOf(ctx context.Context, path string) (segment.Hash, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return segment.Hash{}, err
	}
	d, err := snapshot.OpenDatabase(ctx, bytes.NewReader(data), int64(len(data)))
	if err != nil {
		return segment.Hash{}, err
	}
	sum, err := d.HashKVWith(ctx, nil, d.Revision, d.CompactRevision)
	return segment.Hash{Member: 1, Revision: segment.Revision(d.Revision), CompactRevision: segment.Revision(d.CompactRevision), Hash: sum}, err
}

// startServers starts etcd with the snapshot, and the API servers.
func (l *lab) startServers(ctx context.Context) error {
	if err := l.restoreEtcd(ctx, l.file("snapshot.db")); err != nil {
		return err
	}
	stop, err := l.startEtcd(ctx)
	if stop != nil {
		l.stops = append(l.stops, stop)
	}
	if err != nil {
		return err
	}
	l.etcdProcess = serverProcess{pid: l.etcdPID, url: l.endpoint}
	if err := l.startRealAPIServer(ctx); err != nil {
		return err
	}
	if err := writeKubeconfig(l.file("kubeconfig-api"), l.serveUntilClosed(l.api)); err != nil {
		return err
	}
	l.farEtcd = l.serveUntilClosed(etcdProxy(l.endpoint))
	return l.startAPIServers(l.farEtcd)
}

// startAPIServers starts stand-ins that have the objects of etcd, and a pod that leads to a member.
func (l *lab) startAPIServers(member string) error {
	api := apiserver.New(fmt.Sprintf(controlPlaneNode, 0), fmt.Sprintf(etcdPod, 0))
	added := api.Read
	api.Types, api.Read = labTypes, func(ctx context.Context, q apiserver.Query) ([]string, int64, error) {
		system := q.Namespace == "" || q.Namespace == "kube-system"
		if q.Resource == "nodes" || q.Resource == "pods" && system {
			return added(ctx, q)
		}
		return l.readObjects(ctx, q)
	}
	api.Page("/version", `{"major": "1", "minor": "37", "gitVersion": "v1.37.0"}`)
	api.Page("/readyz", "ok")
	api.Page("/readyz/", "ok")
	api.ReviewAccess(func(*authorizationv1.ResourceAttributes) bool { return true })
	api.ForwardPorts(func(string) string { return strings.TrimPrefix(member, "http://") })
	servers := make([]string, labContexts)
	for i := range servers {
		servers[i] = l.serveUntilClosed(l.withMachines(api))
	}
	return writeKubeconfig(l.file("kubeconfig"), servers...)
}

var labTypes = []apiserver.Type{
	apiserver.Namespaces, apiserver.Nodes, apiserver.Pods, apiserver.ConfigMaps,
	{APIVersion: "v1", Kind: "Event", Namespaced: true},
	{APIVersion: "v1", Kind: "Secret", Namespaced: true},
	{APIVersion: "apps/v1", Kind: "ReplicaSet", Namespaced: true},
	{APIVersion: "coordination.k8s.io/v1", Kind: "Lease", Namespaced: true},
	{APIVersion: "example.com/v1", Kind: "Widget", Namespaced: true},
	{APIVersion: "apiextensions.k8s.io/v1", Kind: "CustomResourceDefinition"},
}

func (l *lab) readObjects(ctx context.Context, q apiserver.Query) (objects []string, revision int64, err error) {
	var group string
	for _, t := range labTypes {
		if resource, _ := meta.UnsafeGuessKindToResource(schema.FromAPIVersionAndKind(t.APIVersion, t.Kind)); resource.Resource == q.Resource {
			group = resource.Group
		}
	}
	var options []clientv3.OpOption
	if q.Name == "" {
		options = append(options, clientv3.WithPrefix())
	}
	found, err := l.client.Get(ctx, registry.Key("/registry", group, registry.Object{Resource: q.Resource, Namespace: q.Namespace, Name: q.Name}), options...)
	if err != nil {
		return nil, 0, err
	}
	for _, kv := range found.Kvs {
		o, err := registry.Decode(kv.Value)
		if err != nil {
			return nil, 0, err
		}
		o.SetResourceVersion(fmt.Sprint(kv.ModRevision))
		text, err := o.MarshalJSON()
		if err != nil {
			return nil, 0, err
		}
		objects = append(objects, string(text))
	}
	return objects, found.Header.Revision, nil
}

// restingCPU returns etcd's processor time once it has ended its work, which may outlast the client that asked for it.
func (l *lab) restingCPU(ctx context.Context) (used time.Duration, err error) {
	for until := time.Now().Add(cellLimit); time.Now().Before(until); time.Sleep(50 * time.Millisecond) {
		before := used
		used, err = etcdCPU(ctx, l.endpoint)
		if err != nil || used-before < 15*time.Millisecond {
			return used, err
		}
	}
	return 0, fmt.Errorf("etcd is still busy %s after the command", cellLimit)
}
