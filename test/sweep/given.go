package sweep

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/lock"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
)

// Accident changes ConfigMap settings from green to red, and deletes ConfigMap lost. That was between 2 and 3 minutes ago.
func Accident(w *World) {
	tick := func(ago time.Duration) {
		w.Put(&coordinationv1.Lease{
			ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: "kube-scheduler"},
			Spec:       coordinationv1.LeaseSpec{RenewTime: &metav1.MicroTime{Time: time.Now().Add(-ago)}},
		})
	}
	paint := func(name, color string) {
		meta := metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: name, UID: types.UID(name)}
		w.Put(&corev1.ConfigMap{ObjectMeta: meta, Data: map[string]string{"color": color}})
	}
	tick(time.Hour)
	paint("settings", "green")
	paint("lost", "blue")
	tick(30 * time.Minute)
	tick(3 * time.Minute)
	paint("settings", "red")
	w.Delete("configmaps/default/lost")
	tick(2 * time.Minute)
	tick(0)
}

// Compacted makes etcd forget its history.
func Compacted(w *World) {
	_, err := w.server().Compact(w.T.Context(), &pb.CompactionRequest{Revision: w.server().KV().Rev(), Physical: true})
	must(w.T, err)
}

// Snapshot saves etcd as {dir}/old.db.
func Snapshot(w *World) { w.Run(w.T.Context(), "backup {direct} -f {dir}/old.db") }

// Uploaded copies the [Snapshot] into the bucket, where its address is {snapshot}.
func Uploaded(w *World) {
	content, err := os.ReadFile(filepath.Join(w.Dir, "old.db"))
	must(w.T, err)
	must(w.T, os.WriteFile(filepath.Join(w.Bucket, "old.db"), content, 0o600))
}

const backUp = "backup {direct} --archive {store} --archive-name prod --no-encryption"

// FullBackup adds a full backup to the archive prod in {store}.
func FullBackup(w *World) { w.Run(w.T.Context(), backUp) }

// OldBackups adds a [FullBackup] for every second day of the last week.
func OldBackups(w *World) {
	for days := 6; days > 0; days -= 2 {
		oldBackup(w, days)
	}
}

func oldBackup(w *World, days int) {
	earlier := filesIn(w.Bucket)
	bucket, err := store.OpenBucketWith(w.T.Context(), filepath.Join(w.Bucket, "etcd"), true, store.Access{})
	must(w.T, err)
	archive, err := store.NewArchive(bucket, store.ArchiveID{Name: "prod", Etcd: "main"}, store.Keys{})
	must(w.T, err)
	then := func() time.Time { return time.Now().AddDate(0, 0, -days) }
	_, err = backup.TakeBase(deadline.With(w.T.Context(), time.Minute), backup.ArchiveOptions{
		Archive: archive, Sources: w.Etcd.Sources(), Every: time.Hour, Flush: time.Second, ScratchDir: w.T.TempDir(),
		Snapshot: backup.Options{Timeout: time.Minute}, Now: then, Random: rand.Uint32, OnNotice: func(backup.Notice) {},
	})
	must(w.T, errors.Join(err, bucket.Close()))
	for _, name := range filesIn(w.Bucket) {
		if !slices.Contains(earlier, name) {
			must(w.T, os.Chtimes(filepath.Join(w.Bucket, name), then(), then()))
		}
	}
	w.Put(Node("a")) // the next backup has another revision
}

// ArchivedAccident is a [FullBackup], and then an [Accident] whose changes are archived.
func ArchivedAccident(w *World) {
	ctx, stop := context.WithTimeout(w.T.Context(), runLimit)
	var following sync.WaitGroup
	defer following.Wait()
	defer stop()
	following.Go(func() { w.Run(ctx, backUp+" --follow --keep-all --flush 1s") })
	await := func(done func() bool) {
		for !done() {
			must(w.T, deadline.Sleep(ctx, 200*time.Millisecond))
		}
	}
	stored := func(part string) bool { return strings.Contains(strings.Join(filesIn(w.Bucket), " "), part) }
	await(func() bool { return stored(".info") })
	Accident(w)
	w.Put(Node("last"))
	w.Delete("minions/last")
	await(func() bool {
		return stored("/seg") && strings.Contains(w.Run(ctx, "tail --deletes --archive {store}"), "last")
	})
}

// Damaged changes a byte in each full backup.
func Damaged(w *World) {
	for _, name := range filesIn(w.Bucket) {
		if strings.Contains(name, "/base") && path.Ext(name) != ".info" {
			file := filepath.Join(w.Bucket, name)
			content, err := os.ReadFile(file)
			must(w.T, err)
			info, err := os.Stat(file)
			must(w.T, err)
			content[len(content)/2]++
			must(w.T, errors.Join(os.WriteFile(file, content, 0o600), os.Chtimes(file, info.ModTime(), info.ModTime())))
		}
	}
}

// Linked moves each full backup out of the archive's folder, and leaves a link to it.
func Linked(w *World) {
	for _, name := range filesIn(w.Bucket) {
		if strings.Contains(name, "/base") {
			file, moved := filepath.Join(w.Bucket, name), filepath.Join(w.T.TempDir(), "moved")
			must(w.T, errors.Join(os.Rename(file, moved), os.Symlink(moved, file)))
		}
	}
}

// Unindexed deletes the archive's index.
func Unindexed(w *World) {
	for _, name := range filesIn(w.Bucket) {
		if strings.Contains(name, "/index") {
			must(w.T, os.Remove(filepath.Join(w.Bucket, name)))
		}
	}
}

// Wiped replaces etcd with an empty one.
func Wiped(w *World) { w.Etcd = etcdtest.Start(w.T, 1, etcdtest.Options{Plain: true}) }

// Replaced turns the cluster into another one.
func Replaced(w *World) {
	w.Delete("namespaces/kube-system")
	w.Put(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: metav1.NamespaceSystem, UID: types.UID(strings.ReplaceAll(UID, "1", "2"))}})
}

// Copy turns etcd into a restored copy: the API server has another one, with the same UIDs.
func Copy(w *World) {
	w.Served = w.Other()
	Accident(w.Served)
	w.Served.Put(Node("a"))
}

// Agent installs an agent that writes to the archive prod in {store}, and keeps up.
func Agent(w *World) {
	set := agent.DaemonSet(agent.Options{
		Namespace: metav1.NamespaceSystem, Name: "kubectl-etcd-agent", Image: "image", Port: agent.DefaultPort,
		Args: []string{"--archive", "{store}", "--archive-name", "prod", "--archive-etcd", "main", "--no-encryption", "--store-node-files=false"},
	})
	w.Put(set)
	w.Report = agent.Report{
		Archive: "/archive", Name: "prod/main", Writes: true, Ready: true, Stored: &agent.Stored{Revision: 1}, Base: &agent.Base{Writer: 1},
	}
}

// LateAgent is an [Agent] whose changes wait for the store.
func LateAgent(w *World) {
	Agent(w)
	w.Report.Stored.Age, w.Report.Waiting, w.Report.Problem = 3*time.Hour, 7, "the bucket is full"
}

// StoppedAgent is an [Agent] without a pod.
func StoppedAgent(w *World) {
	Agent(w)
	w.Delete("pods/kube-system/" + agentPod)
}

// StoreInCluster adds the Service minio, and the Secret keys that leads to it.
func StoreInCluster(w *World) {
	w.Put(&corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: "minio"}})
	w.Put(&corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: "keys"}, Data: map[string][]byte{"AWS_ENDPOINT_URL": []byte("http://minio")},
	})
}

// SpareNode adds the control plane node spare, which has no member.
func SpareNode(w *World) { w.Put(Node("spare")) }

// Managed gives the nodes to Cluster API.
func Managed(w *World) {
	for _, m := range w.Etcd.Members {
		node := Node(m.Name)
		node.Annotations = map[string]string{"cluster.x-k8s.io/cluster-name": "prod"}
		w.Put(node)
	}
}

// Alarm returns what raises an alarm on member a.
func Alarm(kind pb.AlarmType) func(*World) {
	return func(w *World) { w.Etcd.RaiseAlarm(w.Etcd.Members[0].ID(), kind) }
}

// Locked takes the members' lock, as tune --apply does with a certificate.
func Locked(w *World) {
	_, err := w.server().LeaseGrant(w.T.Context(), &pb.LeaseGrantRequest{ID: lock.ID, TTL: 3600})
	must(w.T, err)
}

// LockedByKey takes the members' lock, as a command does through a pod's etcdctl.
func LockedByKey(w *World) {
	client := w.Etcd.Open(0).Raw()
	lease, err := client.Grant(w.T.Context(), 3600)
	must(w.T, err)
	_, err = client.Put(w.T.Context(), "kubectl-etcd-lock/1", "", clientv3.WithLease(lease.ID))
	must(w.T, err)
}

// Busy lets the members report a defragmentation.
func Busy(w *World) { w.Metrics += "etcd_disk_defrag_inflight 1\n" }

// MemberDown stops member c.
func MemberDown(w *World) {
	w.Etcd.Members[2].Stop()
	w.Etcd.Leader()
}

// Learner adds a learner, which has caught up.
func Learner(w *World) { w.AddMember(w.Etcd.AddLearner()) }

// ExpiredCertificate gives node a certificates, of which etcd's own has expired.
func ExpiredCertificate(w *World) {
	const pki = "node/etc/kubernetes/pki/etcd/"
	authority := certs.NewAuthority("etcd")
	pair := authority.Issue(certs.Expired("a"))
	w.Write(pki+"ca.crt", authority.CertPEM)
	w.Write(pki+"server.crt", pair.CertPEM)
	w.Write(pki+"server.key", pair.KeyPEM)
}
