package archive

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

const (
	systemKey = "/registry/namespaces/kube-system"
	ownUID    = "0b5a7c1e-93d2-4f6a-8c11-5e2d7f90ab34"
	secondUID = "11111111-93d2-4f6a-8c11-5e2d7f90ab34"
)

func system(uid string) string { return `{"metadata":{"uid":"` + uid + `"}}` }

// startKubernetes returns an etcd that has the namespace kube-system. Each has another cluster ID.
func startKubernetes(t *testing.T) *etcdtest.Cluster {
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	etcdtest.Put(t, cluster.Clients()[0].Raw(), systemKey, system(ownUID))
	return cluster
}

// A restored copy and its original each stay in their own timeline, and the copy neither prunes nor changes the record.
func TestCopyBesideItsOriginal(t *testing.T) {
	t.Parallel()
	a, original, restored := newArchived(t, t.TempDir()), startKubernetes(t), startKubernetes(t)
	// follow returns a writer after it has stored changes, and the notice of a base that it has taken after that.
	follow := func(cluster *etcdtest.Cluster, meanwhile func()) (*follower, backup.Notice) {
		now, bases := make(chan struct{}), make(chan backup.Notice, 2)
		f := a.follow(cluster.Clients(), func(o *backup.ArchiveOptions) {
			see := o.OnNotice
			o.Settings = store.Settings{Rules: store.RulesOf(store.Keep{Monthly: 12}, false)}
			if cluster == restored {
				o.Settings = store.Settings{Rules: store.RulesOf(store.Keep{Last: 1}, false), DropRules: []store.RuleName{store.KeepMonthly}}
			}
			o.BaseNow, o.OnNotice = now, func(n backup.Notice) {
				if see(n); n.Base != nil {
					bases <- n
				}
			}
		})
		if meanwhile == nil {
			f.base()
			return f, <-bases
		}
		f.until("its start", func() bool { return f.started })
		meanwhile()
		f.reached(truth{}.puts(t, cluster.Clients()[0], 2))
		now <- struct{}{}
		f.base()
		return f, <-bases
	}
	first, _ := follow(original, nil)
	first.reached(truth{}.puts(t, original.Clients()[0], 5))
	first.stop()
	second, base := follow(restored, nil)
	if !base.KeepAll {
		t.Error("the copy may prune, while its original has only paused")
	}
	first, base = follow(original, func() { second.reached(truth{}.puts(t, restored.Clients()[0], 2)) })
	if base.KeepAll || !strings.Contains(base.OtherWriter, "a restored copy of this cluster") {
		t.Errorf("the original: %+v", base)
	}
	second.stop()
	second, base = follow(restored, func() {})
	if !base.KeepAll || !strings.Contains(base.OtherWriter, "this cluster is a restored copy") {
		t.Errorf("the copy: %+v", base)
	}
	first.reached(truth{}.puts(t, original.Clients()[0], 1))
	first.stop()
	second.stop()
	archive, list := a.timelines()
	if len(list) != 2 || store.Current(list) != list[0] {
		t.Errorf("%d timelines, and %s is the newest", len(list), store.Current(list).Timeline.ID)
	}
	if p, err := archive.Policy(t.Context()); err != nil || p.Rules.Keep != (store.Keep{Monthly: 12}) {
		t.Errorf("the copy has changed the record: %+v, %v", p, err)
	}
}

// All keys are deleted, and a new cluster is installed on the same etcd.
func TestNewClusterUnderAWriter(t *testing.T) {
	t.Parallel()
	a, cluster := newArchived(t, t.TempDir()), startKubernetes(t)
	client := cluster.Clients()[0].Raw()
	f := a.follow(cluster.Clients(), nil)
	f.base()
	deleted, err := client.Delete(t.Context(), "/", clientv3.WithPrefix())
	if err != nil {
		t.Fatal(err)
	}
	etcdtest.Put(t, client, systemKey, system(secondUID))
	f.until("its end", func() bool { return f.over })
	_, list := a.timelines()
	if last, _ := list[0].Latest(); !errors.Is(<-f.ended, store.ErrOtherCluster) || len(list) != 1 || int64(last) != deleted.Header.Revision {
		t.Errorf("%d timelines up to revision %d, and the cluster ended at %d", len(list), last, deleted.Header.Revision)
	}
}

// A backup that began before Kubernetes was installed still knows its cluster. An etcd without it gets no timeline.
func TestEmptyEtcd(t *testing.T) {
	t.Parallel()
	a := newArchived(t, t.TempDir())
	take := func(cluster *etcdtest.Cluster, uid string) error {
		_, err := backup.TakeBase(t.Context(), backup.ArchiveOptions{
			Archive: a.writer(), Sources: cluster.Sources(), KubeSystemUID: uid, Every: 1, ScratchDir: t.TempDir(), Random: rand.Uint32,
		})
		return err
	}
	first, next := etcdtest.Start(t, 1, etcdtest.Options{Plain: true}), etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	etcdtest.Put(t, first.Clients()[0].Raw(), "health", "ok")
	before := take(first, "")
	etcdtest.Put(t, first.Clients()[0].Raw(), systemKey, system(ownUID))
	if err := errors.Join(before, take(first, "")); err != nil {
		t.Fatal(err)
	}
	if err := take(next, ownUID); err == nil || !strings.Contains(err.Error(), "has lost its data") {
		t.Errorf("an empty etcd: %v", err)
	}
	etcdtest.Put(t, next.Clients()[0].Raw(), systemKey, system(ownUID))
	if err := take(next, ""); err != nil {
		t.Errorf("the restored etcd: %v", err)
	}
}

// The changes wait while an empty folder is in the place of the share.
func TestShareIsUnmounted(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	mount, share := filepath.Join(dir, "mount"), filepath.Join(dir, "share")
	a, cluster, w := newArchived(t, mount), startKubernetes(t), truth{}
	f := a.follow(cluster.Clients(), nil)
	f.base()
	f.until("it is idle", func() bool { return f.idle })
	if err := errors.Join(os.Rename(mount, share), os.Mkdir(mount, 0o700)); err != nil {
		t.Fatal(err)
	}
	last := w.puts(t, cluster.Clients()[0], 2)
	f.until("an error", func() bool { return errors.Is(errors.Join(f.errs...), store.ErrNoBucket) })
	if err := errors.Join(os.Remove(mount), os.Rename(share, mount)); err != nil {
		t.Fatalf("the folder is not empty: %v", err)
	}
	f.reached(last)
	f.stop()
	a.want(w)
}
