package archive

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/server/v3/embed"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/undotest"
)

const (
	clusterUID = "00000000-0000-0000-0000-000000000001"
	mapKeys    = "/registry/configmaps/default/"
	leaderKey  = "/registry/leases/kube-system/kube-scheduler"
)

// life is an etcd with Kubernetes' data, and its writer.
type life struct {
	*follower
	client *etcd.Client
}

func (a *archived) spec() source.Spec {
	a.t.Helper()
	key := filepath.Join(a.t.TempDir(), "key.txt")
	write(a.t, key, []byte(a.identity.String()))
	return source.Spec{Archive: source.Archive{Location: a.location, Identities: []string{key}}, Scratch: a.t.TempDir(), Prefix: "/registry/"}
}

func newKubernetes(t *testing.T, uid types.UID) *etcd.Client {
	client := etcdtest.Start(t, 1, etcdtest.Options{Plain: true}).Open(0)
	etcdtest.Put(t, client.Raw(), "/registry/namespaces/kube-system", string(registrytest.Stored(t, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "kube-system", UID: uid}})))
	etcdtest.Put(t, client.Raw(), leaderKey, "held")
	return client
}

func (a *archived) live(client *etcd.Client) life {
	a.t.Helper()
	f := a.follow([]*etcd.Client{client}, nil)
	f.base()
	return life{f, client}
}

// restored starts an etcd with a revision of the archive.
func (a *archived) restored(revision, bump int64) *etcd.Client {
	a.t.Helper()
	from, err := source.Snapshot(a.t.Context(), a.spec(), source.AtRevision(revision), a.t.TempDir())
	if err != nil {
		a.t.Fatal(err)
	}
	defer from.Close()
	dir := filepath.Join(a.t.TempDir(), "data")
	plan, err := restore.NewPlan(from.File, restore.Options{
		Members: []restore.Target{{Name: "a", PeerURLs: []string{"http://127.0.0.1:2380"}}}, Only: "a", DataDir: dir, Bump: bump, HighestKnown: from.Highest(),
	})
	if err == nil {
		_, err = restore.Run(a.t.Context(), plan, nil)
	}
	if err != nil {
		a.t.Fatal(err)
	}
	return etcdtest.Start(a.t, 1, etcdtest.Options{Plain: true, Configure: func(c *embed.Config) { c.Dir = dir }}).Open(0)
}

// set stores a ConfigMap, or deletes it if value is empty, and returns the revision once the archive has it.
func (l life) set(name, value string) int64 {
	l.t.Helper()
	if value != "" {
		object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: "default", UID: types.UID(name)}, Data: map[string]string{"v": value}}
		etcdtest.Put(l.t, l.client.Raw(), mapKeys+name, string(registrytest.Stored(l.t, object)))
	} else if _, err := l.client.Raw().Delete(l.t.Context(), mapKeys+name); err != nil {
		l.t.Fatal(err)
	}
	revision := truth{}.note(l.t, l.client)
	l.reached(revision)
	return revision
}

func now(t *testing.T) source.Moment {
	m, err := source.ParseMoment(time.Now().Format(time.RFC3339Nano), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// value returns a ConfigMap's value at a moment of the archive.
func (a *archived) value(name string, m source.Moment) (value string, err error) {
	state, err := source.Open(a.t.Context(), a.spec(), m, func(s *source.State) error {
		kv, err := past.Get(a.t.Context(), s, mapKeys+name, s.Revision)
		if err != nil || kv == nil {
			return err
		}
		object, err := registry.Decode(kv.Value)
		if err == nil {
			value = fmt.Sprint(object.Object["data"].(map[string]any)["v"])
		}
		return err
	})
	if err != nil {
		return "", err
	}
	return value, state.Close()
}

func (a *archived) wantValue(what, name string, m source.Moment, want string) {
	a.t.Helper()
	if got, err := a.value(name, m); got != want || err != nil {
		a.t.Errorf("%s: %s is %q, %v; want %q", what, name, got, err, want)
	}
}

func (a *archived) wantChoice(what string, m source.Moment, part string) {
	a.t.Helper()
	if got, err := a.value("web", m); !errors.As(err, new(*source.SeveralTimelinesError)) || !strings.Contains(err.Error(), part) {
		a.t.Errorf("%s: got %q, %v; want a choice with %q", what, got, err, part)
	}
}

func (a *archived) wantHistory(name string, from, to source.Moment, want string) {
	a.t.Helper()
	found, err := source.History(a.t.Context(), a.spec(), mapKeys+name, from, to, func(past.Edit) bool { return true })
	var got []string
	for i := range len(found.List) + 1 {
		for _, b := range found.Breaks {
			if b.Next == i {
				got = append(got, fmt.Sprintf("restored=%t:%s", b.Restored, b.Effect))
			}
		}
		if i < len(found.List) {
			got = append(got, found.List[i].Action)
		}
	}
	if err != nil || strings.Join(got, " ") != want {
		a.t.Errorf("the history of %s is %q, %v; want %q", name, got, err, want)
	}
}

// No question needs a timeline's name after a recovery, and after a second one from the same state.
func TestAcrossRecoveries(t *testing.T) {
	t.Parallel()
	a := newArchived(t, t.TempDir())
	first := a.live(newKubernetes(t, clusterUID))
	first.set("early", "1")
	first.set("twice", "1")
	deleted := first.set("early", "")
	good := first.set("web", "good")
	wasGood := now(t)
	bad := first.set("web", "bad")
	first.set("twice", "")
	first.set("late", "1")
	first.stop()
	var hole source.Moment
	var client *etcd.Client
	for i, value := range []string{"second", "third"} {
		client = a.restored(good, restore.DefaultBump)
		if i == 0 {
			hole = now(t)
		}
		next := a.live(client)
		if next.set("web", value); i == 1 {
			next.set("twice", "2")
			next.set("twice", "")
		}
		next.stop()
		a.wantValue("the newest state", "web", source.Latest(), value)
	}
	a.wantValue("a time", "web", wasGood, "good")
	a.wantValue("an undone revision", "web", source.AtRevision(bad), "bad")
	a.wantValue("deleted before the restored state", "early", source.BeforeDeletion(mapKeys+"early"), "1")
	a.wantValue("lost in the recovery", "late", source.BeforeDeletion(mapKeys+"late"), "1")
	a.wantValue("deleted in two timelines", "twice", source.BeforeDeletion(mapKeys+"twice"), "2")
	if _, err := a.value("web", hole); !errors.As(err, new(*source.BetweenTimelinesError)) {
		t.Errorf("a time between two timelines: %v", err)
	}
	a.wantHistory("web", source.Moment{}, source.Moment{}, "created changed restored=true:changed changed restored=true:changed changed")
	a.wantHistory("web", source.Moment{}, source.AtRevision(bad), "created changed")
	a.wantHistory("late", wasGood, source.Moment{}, "created restored=true:removed restored=true:none")

	etcdtest.Put(t, client.Raw(), "/registry/namespaces/default", string(registrytest.Stored(t, &corev1.Namespace{})))
	options := undotest.Options(past.Live{Client: client}, undotest.All())
	options.Spec, options.Since.Moment = a.spec(), source.AtRevision(deleted)
	plan, err := undo.Prepare(t.Context(), options)
	if err != nil {
		t.Fatal(err)
	}
	for name, inFirst := range map[string]bool{"early": true, "twice": false} {
		i := slices.IndexFunc(plan.Objects, func(o planner.Object) bool { return o.Name == name })
		if i < 0 || plan.Objects[i].Stored().ModRevision < restore.DefaultBump != inFirst {
			t.Errorf("%s doesn't come back from its last timeline: %+v", name, plan.Objects)
		}
	}
	if err := plan.Close(); err != nil {
		t.Error(err)
	}

	_, list := a.timelines()
	if err := os.RemoveAll(filepath.Join(a.location, "test/main", string(list[1].Timeline.ID))); err != nil {
		t.Fatal(err)
	}
	a.wantHistory("web", source.Moment{}, source.Moment{}, "created changed restored=true:changed changed") // without the parent
}

// A restore by hand doesn't raise the revisions. Only those that differ need a choice.
func TestRevisionsRepeat(t *testing.T) {
	t.Parallel()
	a := newArchived(t, t.TempDir())
	first := a.live(newKubernetes(t, clusterUID))
	shared := first.set("web", "shared")
	first.set("web", "first")
	only := first.set("web", "only")
	first.stop()
	second := a.live(a.restored(shared, 0))
	repeated := second.set("web", "second")
	second.stop()
	a.wantValue("the newest state", "web", source.Latest(), "second")
	a.wantValue("a revision of both", "web", source.AtRevision(shared), "shared")
	a.wantValue("a revision of one", "web", source.AtRevision(only), "only")
	a.wantChoice("a repeated revision", source.AtRevision(repeated), "after the restore at")
	a.wantHistory("web", source.AtRevision(only), source.Moment{}, "changed restored=true:changed changed")
	var revisions []int64
	err := source.Changes(t.Context(), a.spec(), source.AtRevision(only), source.Moment{}, func(c segment.Change) error {
		revisions = append(revisions, int64(c.Revision))
		return nil
	})
	if got, want := fmt.Sprint(revisions), fmt.Sprint([]int64{only, repeated}); err != nil || got != want {
		t.Errorf("the changes are %s, %v; want %s", got, err, want)
	}
}

// A recovery counts once Kubernetes has used its data.
func TestRecoveryThatGaveUp(t *testing.T) {
	t.Parallel()
	a := newArchived(t, t.TempDir())
	first := a.live(newKubernetes(t, clusterUID))
	old := first.set("web", "old")
	first.set("web", "newest")
	first.stop()
	second := a.live(a.restored(old, restore.DefaultBump))
	if _, err := second.client.Raw().Delete(t.Context(), leaderKey); err != nil {
		t.Fatal(err)
	}
	second.reached(truth{}.note(t, second.client))
	a.wantValue("only the recovery has written", "web", source.Latest(), "newest")
	a.wantHistory("web", source.Moment{}, source.Moment{}, "created changed")
	second.set("other", "1")
	second.stop()
	a.wantValue("it was used", "web", source.Latest(), "old")
}

func TestReadingBesideACopy(t *testing.T) {
	t.Parallel()
	a := newArchived(t, t.TempDir())
	original := a.live(newKubernetes(t, clusterUID))
	drill := a.live(a.restored(original.set("web", "old"), restore.DefaultBump))
	original.set("web", "original")
	own := drill.set("web", "copy")
	both := now(t)
	original.set("other", "1")
	drill.set("other", "1")
	original.stop()
	drill.stop()
	a.wantValue("the newest state", "web", source.Latest(), "original")
	a.wantValue("a time", "web", both, "original")
	a.wantChoice("a revision of the copy", source.AtRevision(own), "a restored etcd that ran beside its original")
	a.wantHistory("web", source.Moment{}, source.Moment{}, "created changed")
}

// Both timelines claim a time if the second one's clock was behind.
func TestTimelinesByAWrongClock(t *testing.T) {
	t.Parallel()
	a := newArchived(t, t.TempDir())
	first := a.live(newKubernetes(t, clusterUID))
	old := first.set("web", "old")
	claimed := now(t)
	first.set("web", "first")
	first.stop()
	client := a.restored(old, restore.DefaultBump)
	behind := a.follow([]*etcd.Client{client}, func(o *backup.ArchiveOptions) { o.Now = func() time.Time { return time.Now().Add(-time.Hour) } })
	behind.base()
	life{behind, client}.set("web", "behind")
	behind.stop()
	a.wantValue("the newest state", "web", source.Latest(), "behind")
	corrected := a.follow([]*etcd.Client{client}, nil)
	life{corrected, client}.set("web", "corrected")
	corrected.stop()
	a.wantChoice("a time of both", claimed, "2 timelines")
}

// An agent of an older release stored an empty cluster under the UID of the lost one.
func TestAnotherClusterAsAFork(t *testing.T) {
	t.Parallel()
	a := newArchived(t, t.TempDir())
	lost := a.live(newKubernetes(t, clusterUID))
	revision := lost.set("web", "lost")
	lost.stop()
	_, list := a.timelines()
	parent, rebuilt := list[0].Timeline, newKubernetes(t, "00000000-0000-0000-0000-000000000002")
	for _, reason := range []store.Reason{store.Fork, store.Gap} {
		other := newArchived(t, t.TempDir())
		other.identity = a.identity
		other.live(rebuilt).stop()
		_, empty := other.timelines()
		next := empty[0].Timeline
		next.Reason, next.Parent, next.Identity.KubeSystemUID, next.Identity.Cluster = reason, parent.ID, clusterUID, parent.Identity.Cluster
		dir := filepath.Join("test/main", string(next.ID))
		if err := errors.Join(os.Remove(filepath.Join(other.location, dir, "timeline.json")),
			os.CopyFS(filepath.Join(a.location, dir), os.DirFS(filepath.Join(other.location, dir))), a.writer().OpenTimeline(t.Context(), next)); err != nil {
			t.Fatal(err)
		}
		a.wantChoice("the newest state after a "+string(reason), source.Latest(), "    another cluster")
		if reason == store.Fork {
			a.wantValue("a revision of the lost one", "web", source.AtRevision(revision), "lost")
			truth{}.puts(t, rebuilt, 10) // beyond that revision
		}
		parent = next
	}
}
