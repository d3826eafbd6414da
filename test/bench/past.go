//go:build unix

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/scheme"
)

// A day of archived changes: a segment every 10 seconds, each with as many
// changes as a cluster of 100 nodes makes in that time, most of them Leases.
const (
	daySegments    = 24 * 60 * 6
	segmentChanges = 200
)

// pastBench looks into the past of one etcd: it brings back namespaces of different sizes among other
// objects.
type pastBench struct {
	archiveBench
	objects int // objects that are not deleted
	rounds  int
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
	if err := errors.Join(b.fillNamespace(ctx, "kube-system", 1), b.fillNamespace(ctx, "other", b.objects)); err != nil {
		return err
	}
	for _, n := range []int{10, 1000, 10_000} {
		if err := b.undelete(ctx, n); err != nil {
			return fmt.Errorf("undelete %d objects: %w", n, err)
		}
	}
	if err := b.accident(ctx); err != nil {
		return fmt.Errorf("undo an accident: %w", err)
	}
	return nil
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
