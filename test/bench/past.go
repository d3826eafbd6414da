//go:build unix

package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"filippo.io/age"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/proto"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
	"github.com/kubectl-etcd/kubectl-etcd/test/process"
)

// The day of archived changes that history reads: a segment every 10 seconds, each with as many
// changes as a cluster of 100 nodes makes in that time, most of them Leases.
const (
	daySegments    = 24 * 60 * 6
	segmentChanges = 200
)

// pastBench looks into the past of one etcd: it brings back namespaces of different sizes among other
// objects, and reads the history of one object out of a day of changes.
type pastBench struct {
	archiveBench
	objects  int // objects that are not deleted
	segments int // segments that history reads
	rounds   int
}

func benchPast(ctx context.Context, b *pastBench) (err error) {
	if b.dir, err = os.MkdirTemp("", "kubectl-etcd-bench-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(b.dir)) }()
	stop, err := b.startEtcd(ctx)
	if err != nil {
		return err
	}
	defer stop()
	if err := b.fillNamespace(ctx, "other", b.objects); err != nil {
		return err
	}
	for _, n := range []int{10, 1000, 10_000} {
		if err := b.undelete(ctx, n); err != nil {
			return fmt.Errorf("undelete %d objects: %w", n, err)
		}
	}
	return b.history(ctx)
}

// stored is an object as the API server stores it.
func stored(object runtime.Object) string {
	kinds, _, err := scheme.Scheme.ObjectKinds(object)
	if err != nil {
		panic(err)
	}
	object.GetObjectKind().SetGroupVersionKind(kinds[0])
	var value bytes.Buffer
	if err := protobuf.NewSerializer(scheme.Scheme, scheme.Scheme).Encode(object, &value); err != nil {
		panic(err)
	}
	return value.String()
}

func namespace(name string) *corev1.Namespace {
	return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, UID: types.UID(name)}}
}

// fillNamespace makes a namespace with ConfigMaps of about 1 KiB.
func (b *pastBench) fillNamespace(ctx context.Context, name string, objects int) error {
	ops := []clientv3.Op{clientv3.OpPut("/registry/namespaces/"+name, stored(namespace(name)))}
	for i := range objects {
		settings := &corev1.ConfigMap{
			ObjectMeta: metav1.ObjectMeta{Namespace: name, Name: fmt.Sprintf("settings-%06d", i), UID: types.UID(fmt.Sprint(name, i))},
			Data:       map[string]string{"settings": value(900)},
		}
		ops = append(ops, clientv3.OpPut("/registry/configmaps/"+name+"/"+settings.Name, stored(settings)))
		if len(ops) == 500 || i == objects-1 {
			if _, err := b.client.Txn(ctx).Then(ops...).Commit(); err != nil {
				return err
			}
			ops = nil
		}
	}
	return nil
}

// deleteNamespace deletes a namespace as Kubernetes does: it is marked, emptied and removed.
func (b *pastBench) deleteNamespace(ctx context.Context, name string, objects int) error {
	deleted := namespace(name)
	deleted.DeletionTimestamp = &metav1.Time{Time: time.Now()}
	if _, err := b.client.Put(ctx, "/registry/namespaces/"+name, stored(deleted)); err != nil {
		return err
	}
	group, all := errgroup.WithContext(ctx)
	group.SetLimit(32)
	for i := range objects {
		group.Go(func() error {
			_, err := b.client.Delete(all, fmt.Sprintf("/registry/configmaps/%s/settings-%06d", name, i))
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	_, err := b.client.Delete(ctx, "/registry/namespaces/"+name)
	return err
}

// undelete times how long it takes from the command to its plan, and from the command to its end.
func (b *pastBench) undelete(ctx context.Context, objects int) error {
	name := fmt.Sprint("shop-", objects)
	if err := b.fillNamespace(ctx, name, objects); err != nil {
		return err
	}
	var plans, ends []time.Duration
	for range b.rounds {
		if err := b.deleteNamespace(ctx, name, objects); err != nil {
			return err
		}
		for _, one := range []struct {
			took *[]time.Duration
			flag string
		}{{&plans, "--dry-run"}, {&ends, "--yes"}} {
			took, _, err := b.run(ctx, nil, "undelete", "namespace/"+name, "--endpoints", b.endpoint, one.flag)
			if err != nil {
				return err
			}
			*one.took = append(*one.took, took)
		}
		back, err := b.client.Get(ctx, "/registry/configmaps/"+name+"/", clientv3.WithPrefix(), clientv3.WithCountOnly())
		if err != nil {
			return err
		}
		if back.Count != int64(objects) {
			return fmt.Errorf("%d of %d are back", back.Count, objects)
		}
	}
	_, err := fmt.Fprintf(os.Stdout, "undelete of %d objects among %d: plan after %s, done after %s (medians of %d)\n", objects, b.objects, p(plans, 50), p(ends, 50), b.rounds)
	return err
}

// run runs the plugin, and returns how long it took and its peak memory use, in MB.
func (b *pastBench) run(ctx context.Context, environment []string, args ...string) (time.Duration, float64, error) {
	var output bytes.Buffer
	c := exec.CommandContext(ctx, b.plugin, args...)
	c.Env = append(append(os.Environ(), "KUBECONFIG="+os.DevNull, "XDG_CACHE_HOME="+b.dir), environment...)
	c.Stdout, c.Stderr = &output, &output
	began := time.Now()
	if err := c.Start(); err != nil {
		return 0, 0, err
	}
	peak := watchMemory(c.Process.Pid)
	err := c.Wait()
	took, memory := time.Since(began), peak()
	if err != nil {
		err = fmt.Errorf("%s: %w: %.2000s", strings.Join(args, " "), err, output.String())
	}
	return took, memory, err
}

// history reads what happened to one object in a day, from a folder and from an S3 server on this machine.
func (b *pastBench) history(ctx context.Context) (err error) {
	if b.identity, err = age.GenerateX25519Identity(); err != nil {
		return err
	}
	key, root := filepath.Join(b.dir, "key.txt"), filepath.Join(b.dir, "s3")
	b.archive = filepath.Join(root, "bucket")
	if err := errors.Join(os.WriteFile(key, []byte(b.identity.String()+"\n"), 0o600), os.MkdirAll(b.archive, 0o700)); err != nil {
		return err
	}
	if _, _, err := b.run(ctx, nil, "backup", "--endpoints", b.endpoint, "--archive", b.archive, "--archive-name", "bench", "--recipient", b.identity.Recipient().String()); err != nil {
		return err
	}
	size, err := b.makeDay(ctx)
	if err != nil {
		return err
	}
	look := func(name, location string, login []string) error {
		took, memory, err := b.run(ctx, login, "history", "namespace/shop-10", "--endpoints", b.endpoint, "--archive", location, "--identity", key)
		if err != nil {
			return err
		}
		_, err = fmt.Fprintf(os.Stdout, "history of one object (%d segments, %d changes, %.0f MB) from %s: %s, %.0f MB of anonymous memory\n",
			b.segments, b.segments*segmentChanges, float64(size)/1e6, name, took.Round(10*time.Millisecond), memory)
		return err
	}
	if err := look("a folder", b.archive, nil); err != nil {
		return err
	}
	location, login, stop, err := serveS3(ctx, root)
	if err != nil {
		return err
	}
	defer stop()
	return look("an S3 server on loopback", location, login)
}

// makeDay continues the archive's base with a day of changes, and returns their size in the archive.
func (b *pastBench) makeDay(ctx context.Context) (int64, error) {
	bucket, err := store.OpenBucket(ctx, b.archive, false)
	if err != nil {
		return 0, err
	}
	defer bucket.Close() //nolint:errcheck // every object is on the disk
	a, err := store.NewArchive(bucket, store.ArchiveID{Name: "bench", Etcd: "main"}, store.Keys{Recipients: []age.Recipient{b.identity.Recipient()}})
	if err != nil {
		return 0, err
	}
	timelines, err := a.Timelines(ctx)
	if err != nil {
		return 0, err
	}
	contents, err := a.Contents(ctx, timelines[0])
	if err != nil {
		return 0, err
	}
	first, begin := contents.Bases[0].Info.Last+1, time.Now().Add(-24*time.Hour)
	group, all := errgroup.WithContext(ctx)
	group.SetLimit(8)
	for i := range b.segments {
		group.Go(func() error {
			return putChanges(all, a, timelines[0], first+segment.Revision(i*segmentChanges), begin.Add(time.Duration(i)*10*time.Second))
		})
	}
	if err := group.Wait(); err != nil {
		return 0, err
	}
	after, err := a.Contents(ctx, timelines[0])
	if err != nil {
		return 0, err
	}
	return after.Bytes - contents.Bytes, nil
}

// putChanges puts a segment of 10 seconds into the archive.
func putChanges(ctx context.Context, a *store.Archive, timeline store.Timeline, first segment.Revision, at time.Time) error {
	var body bytes.Buffer
	sealed, err := a.SealBody(&body)
	if err != nil {
		return err
	}
	encoder := segment.NewEncoder(sealed)
	for i := range segmentChanges {
		key, text := fmt.Sprintf("/registry/leases/kube-node-lease/node-%03d", i%100), value(400)
		switch {
		case i%5 == 0:
			key, text = fmt.Sprintf("/registry/pods/other/web-%04d", i), value(4000)
		case i == 1 && int64(first)%(1000*segmentChanges) < segmentChanges: // the object being looked up, which changes 8 or 9 times
			changed := namespace("shop-10")
			changed.Labels = map[string]string{"revision": first.String()}
			key, text = "/registry/namespaces/shop-10", stored(changed)
		}
		revision := first + segment.Revision(i)
		record, err := proto.Marshal(&mvccpb.KeyValue{Key: []byte(key), Value: []byte(text), CreateRevision: 1, ModRevision: int64(revision), Version: 2})
		if err != nil {
			return err
		}
		seen := at.Add(time.Duration(i) * 10 * time.Second / segmentChanges)
		if err := encoder.Encode(segment.Change{Revision: revision, Lower: seen, Upper: seen, Events: []segment.Event{{Record: record}}}); err != nil {
			return err
		}
	}
	summary, err := encoder.Close()
	if err := errors.Join(err, sealed.Close()); err != nil {
		return err
	}
	return a.PutSegment(ctx, timeline.ID, &segment.Envelope{
		Identity: timeline.Identity.Segment(), Timeline: string(timeline.ID), Writer: 1, Summary: summary,
		Body: segment.Body{Size: int64(body.Len()), SHA256: sha256.Sum256(body.Bytes())},
	}, &body)
}

// serveS3 serves the folders in root as buckets, and returns the location of the one that is called bucket.
func serveS3(ctx context.Context, root string) (location string, login []string, stop func(), err error) {
	bin, err := binaries.Ensure(ctx, os.Stderr, binaries.VersityGW)
	if err != nil {
		return "", nil, nil, err
	}
	address := strings.TrimPrefix(freeURL(), "http://")
	c := exec.CommandContext(ctx, filepath.Join(bin, "versitygw"), "--port", address, "--health", "/health", "--quiet", "posix", root)
	c.Env = append(os.Environ(), "ROOT_ACCESS_KEY=test", "ROOT_SECRET_KEY=test")
	c.Stderr = os.Stderr
	if err := c.Start(); err != nil {
		return "", nil, nil, err
	}
	stop = func() { _ = c.Process.Kill(); _ = c.Wait() }
	for range 100 {
		if err = process.Answers(ctx, "http://"+address+"/health"); err == nil {
			location = "s3://bucket?region=us-east-1&use_path_style=true&endpoint=http://" + address
			return location, []string{"AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=test"}, stop, nil
		}
		time.Sleep(100 * time.Millisecond)
	}
	stop()
	return "", nil, nil, err
}
