package history_test

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/plantest"
)

// story writes objects as clients do, while a Lease shows the time.
type story struct {
	*plantest.Cluster
	now    time.Time
	writes int
}

func newStory(t *testing.T) *story {
	s := &story{Cluster: plantest.NewCluster(t), now: time.Now().Add(-time.Hour).Truncate(time.Second)}
	s.wait(2)
	return s
}

func (s *story) wait(seconds int) {
	for range seconds / 2 {
		s.now = s.now.Add(2 * time.Second)
		const lease = `{"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "spec": {"renewTime": %q}}`
		s.PutValue("leases/kube-system/kube-controller-manager", fmt.Sprintf(lease, s.now.Format(time.RFC3339)))
	}
}

// write gives objects of the namespace shop, such as "configmaps/a", new content. metadata has further fields, each with a comma.
func (s *story) write(client, metadata string, names ...string) {
	const object = `{"apiVersion": "v1", "kind": "Thing", "data": {"a": "%d"}, "metadata": {%s "uid": "%[1]d", "creationTimestamp": %[4]q,
		"managedFields": [{"manager": %[3]q, "operation": "Update", "time": %[4]q}]}}`
	for _, name := range names {
		s.writes++
		s.PutValue(pathOf(name), fmt.Sprintf(object, s.writes, metadata, client, s.now.Format(time.RFC3339)))
	}
}

func pathOf(name string) string { return path.Join(path.Dir(name), "shop", path.Base(name)) }

// markUndone gives an object the mark with which an undo announces its deletion.
func (s *story) markUndone(name string) {
	const mark = `"managedFields": [{"manager": "kubectl-etcd-undo", "fieldsV1": {"f:mark": {}}}, `
	s.PutValue(pathOf(name), strings.Replace(s.Stored[pathOf(name)], `"managedFields": [`, mark, 1))
}

func (s *story) undoCreation(name string) {
	s.markUndone(name)
	s.Delete(pathOf(name))
}

// readDeletions returns the log that undelete reads.
func (s *story) readDeletions() *history.Log {
	s.Helper()
	live := past.Live{Client: s.Client}
	l, err := history.Read(s.Context(), history.Input{Then: live, Now: live, Running: true, Prefix: "/registry/"}, 0)
	if err != nil {
		s.Fatal(err)
	}
	return l
}

func (s *story) read() *history.Log {
	s.Helper()
	live := past.Live{Client: s.Client}
	l, err := history.Read(s.Context(), history.Input{Then: live, Now: live, Running: true, Prefix: "/registry/", Writes: true}, 0)
	if err != nil {
		s.Fatal(err)
	}
	return l
}

// actions returns lines such as "helm +new ~changed -deleted", the oldest first.
func (s *story) actions() (lines []string) {
	for _, a := range slices.Backward(s.read().Actions(history.Filter{})) {
		line := a.Client
		for i, objects := range [][]history.Object{a.Created, a.Changed, a.Deleted} {
			for _, o := range objects {
				line += " " + "+~-"[i:i+1] + strings.TrimPrefix(o.Name, "sh.helm.release.v1.r.")
			}
		}
		lines = append(lines, line)
	}
	return lines
}

const (
	applied   = `"annotations": {"kubectl.kubernetes.io/last-applied-configuration": "{}"},`
	installed = `"annotations": {"meta.helm.sh/release-name": "r", "meta.helm.sh/release-namespace": "shop"},`
	owned     = `"ownerReferences": [{"kind": "Thing", "name": "a", "uid": "x", "controller": true}],`
	hook      = `"annotations": {"helm.sh/hook": "pre-upgrade"},`
	applier   = "kubectl-client-side-apply"
)

func (s *story) record(version int, status string) {
	s.write("Helm", fmt.Sprintf(`"labels": {"status": %q},`, status), fmt.Sprint("secrets/sh.helm.release.v1.r.v", version))
}

func TestWritesAreGroupedIntoActions(t *testing.T) {
	for name, test := range map[string]struct {
		play func(*story)
		want []string
	}{
		"a pause, and another client": {func(s *story) {
			s.write("one", "", "configmaps/a")
			s.write("two", "", "configmaps/b")
			s.wait(2)
			s.write("one", "", "configmaps/c")
			s.wait(4)
			s.write("one", "", "configmaps/d")
		}, []string{"one +a +c", "two +b", "one +d"}},
		"the same object again": {func(s *story) {
			s.write("one", "", "configmaps/a", "configmaps/b")
			s.wait(2)
			s.write("one", "", "configmaps/c", "configmaps/a")
		}, []string{"one +a +b", "one +c ~a"}},
		"what controllers do": {func(s *story) {
			s.write("one", "", "deployments/a")
			s.write("operator", owned, "secrets/b", "pods/c")
			s.write("kube-controller-manager", "", "deployments/a", "configmaps/d")
			s.Delete(pathOf("pods/c"))
		}, []string{"one +a"}},
		"a prune, and a later deletion": {func(s *story) {
			s.write(applier, applied, "configmaps/a", "configmaps/b", "configmaps/c")
			s.write("two", "", "configmaps/d")
			s.wait(6)
			s.write(applier, applied, "configmaps/a")
			s.Delete(pathOf("configmaps/b"), pathOf("configmaps/d"))
			s.wait(6)
			s.Delete(pathOf("configmaps/c"))
		}, []string{applier + " +a +b +c", "two +d", applier + " ~a -b", " -d", " -c"}},
		"replace --force": {func(s *story) {
			s.write("one", "", "configmaps/a", "configmaps/b")
			s.wait(6)
			s.Delete(pathOf("configmaps/a"), pathOf("configmaps/b"))
			s.wait(10)
			s.write("kubectl-replace", "", "configmaps/a")
		}, []string{"one +a +b", "kubectl-replace ~a", " -b"}},
		"Helm's operations": {func(s *story) {
			s.record(1, "pending-install")
			s.write("helm", installed, "configmaps/a", "configmaps/b")
			s.record(1, "deployed")
			s.record(2, "pending-upgrade")
			s.wait(20)
			s.write("helm", installed, "configmaps/a", "configmaps/c")
			s.write("kubectl-edit", installed, "configmaps/c")
			s.wait(20)
			s.Delete(pathOf("configmaps/b"))
			s.record(1, "superseded")
			s.record(2, "deployed")
			s.Delete(pathOf("configmaps/a"))
		}, []string{"helm +v1 +a +b", "helm +v2 +c ~a ~v1 -b", "kubectl-edit ~c", " -a"}},
		"a hook that Helm replaces": {func(s *story) {
			s.write("helm", hook, "secrets/a")
			s.wait(20)
			s.record(2, "pending-upgrade")
			s.Delete(pathOf("secrets/a"))
			s.write("helm", hook, "secrets/a")
			s.record(2, "deployed")
		}, []string{"helm +a", "helm +v2 ~a"}},
		"apply --force": {func(s *story) {
			s.write("kubectl-create", "", "deployments/a")
			s.wait(6)
			s.Delete(pathOf("deployments/a"))
			s.write(applier, applied, "deployments/a")
		}, []string{"kubectl-create +a", applier + " ~a"}},
		"the first server-side apply": {func(s *story) {
			s.write(applier, applied, "configmaps/a")
			s.wait(6)
			s.write("kubectl", "", "configmaps/a", "configmaps/a")
			s.wait(2)
			s.write("kubectl", "", "configmaps/a")
		}, []string{applier + " +a", "kubectl ~a", "kubectl ~a"}},
		"a hook that has failed, and one that Helm has deleted": {func(s *story) {
			const brief = `"annotations": {"helm.sh/hook": "post-upgrade", "helm.sh/hook-delete-policy": "hook-succeeded"},`
			s.record(2, "pending-upgrade")
			s.write("helm", brief, "jobs/works", "jobs/fails")
			s.Delete(pathOf("jobs/works"))
			s.record(2, "failed")
		}, []string{"helm +v2 +fails"}},
		"a hook that either of two releases may have": {func(s *story) {
			s.record(1, "pending-install")
			s.write("Helm", `"labels": {"status": "pending-install"},`, "secrets/sh.helm.release.v1.other.v1")
			s.write("helm", hook, "secrets/a")
		}, []string{"helm +v1", "helm +sh.helm.release.v1.other.v1", "helm +a"}},
		"a deletion while Helm waits": {func(s *story) {
			s.write("one", installed, "configmaps/a")
			s.record(2, "pending-upgrade")
			s.write("helm", installed, "configmaps/a")
			s.wait(20)
			s.Delete(pathOf("configmaps/a"))
			s.record(2, "failed")
		}, []string{"one +a", "helm +v2 ~a", " -a"}},
		"a type whose generation stays": {func(s *story) {
			s.write("one", `"generation": 1,`, "configmaps/a")
			s.write("two", `"generation": 1,`, "configmaps/a")
		}, []string{"one +a", "two ~a"}},
		"a late change that leaves the managers as they are": {func(s *story) {
			s.write("one", "", "configmaps/a")
			s.wait(20)
			s.PutValue(pathOf("configmaps/a"), strings.Replace(s.Stored[pathOf("configmaps/a")], `"a": "1"`, "", 1))
		}, []string{"one +a", " ~a"}},
		"a prune of something cluster-wide": {func(s *story) {
			s.write(applier, applied, "configmaps/a")
			s.PutValue("namespaces/team", s.Stored[pathOf("configmaps/a")])
			s.wait(6)
			s.write(applier, applied, "configmaps/a")
			s.Delete("namespaces/team")
		}, []string{applier + " +a +team", applier + " ~a -team"}},
		"an autoscaler, and then a person": {func(s *story) {
			const workload = `{"apiVersion": "apps/v1", "kind": "Deployment", "spec": {"replicas": %d}}`
			s.PutValue(pathOf("deployments/a"), fmt.Sprintf(workload, 1))
			s.PutValue(pathOf("deployments/a"), fmt.Sprintf(workload, 3))
			s.PutValue(pathOf("horizontalpodautoscalers/a"), `{"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler", "metadata": {`+owned+
				`"uid": "h"}, "spec": {"scaleTargetRef": {"name": "a"}}, "status": {"currentReplicas": 1, "desiredReplicas": 3}}`)
			s.PutValue(pathOf("deployments/a"), fmt.Sprintf(workload, 0))
		}, []string{" +a", " ~a"}},
		"an undelete in etcd": {func(s *story) {
			s.write("one", "", "configmaps/a")
			s.wait(6)
			s.Delete(pathOf("configmaps/a"))
			s.wait(6)
			const controller = `"managedFields": [{"manager": "kube-controller-manager", "operation": "Update", "time": "2100-01-01T00:00:00Z"}, `
			s.PutValue(pathOf("configmaps/a"), strings.Replace(s.Stored[pathOf("configmaps/a")], `"managedFields": [`, controller, 1))
		}, []string{"one +a", " -a", "kubectl-etcd +a"}},
		"an uninstall after the undo of another": {func(s *story) {
			s.record(1, "pending-install")
			s.write("helm", installed, "configmaps/a")
			s.record(1, "deployed")
			for range 2 {
				s.wait(20)
				s.record(1, "uninstalling")
				s.Delete(pathOf("configmaps/a"), pathOf("secrets/sh.helm.release.v1.r.v1"))
				s.wait(20)
				s.write("kubectl-etcd", installed, "configmaps/a")
				s.write("kubectl-etcd", "", "secrets/sh.helm.release.v1.r.v1")
			}
		}, []string{"helm +v1 +a", "helm -v1 -a", "kubectl-etcd +a +v1", "helm -v1 -a", "kubectl-etcd +a +v1"}},
		"an installation that Helm takes back": {func(s *story) {
			s.write("one", installed, "configmaps/a")
			s.wait(6)
			s.record(1, "pending-install")
			s.write("helm", installed, "configmaps/a")
			s.wait(20)
			s.record(1, "uninstalling")
			s.Delete(pathOf("configmaps/a"), pathOf("secrets/sh.helm.release.v1.r.v1"))
		}, []string{"one +a", "helm -a"}},
		"a selector that overwrites somebody's Endpoints": {func(s *story) {
			s.write("one", "", "services/specs/db", "services/endpoints/db")
			s.wait(6)
			s.write("two", "", "services/specs/db")
			s.write("kube-controller-manager", "", "services/endpoints/db", "services/endpoints/db")
		}, []string{"one +db +db", "two ~db ~db"}},
		"an undo that only deletes": {func(s *story) {
			s.write("one", "", "configmaps/a", "configmaps/b")
			s.wait(6)
			s.undoCreation("configmaps/a")
			s.wait(6)
			s.Delete(pathOf("configmaps/b"))
		}, []string{"one +a +b", "kubectl-etcd -a", " -b"}},
		"an encrypted value": {func(s *story) {
			s.PutValue(pathOf("secrets/a"), "k8s:enc:aescbc:v1:key1:x")
			s.write("one", "", "configmaps/b")
		}, []string{"one +a +b"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStory(t)
			test.play(s)
			if got := s.actions(); !slices.Equal(got, test.want) {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}

func TestAnIDMeansOneAction(t *testing.T) {
	s := newStory(t)
	s.write("one", "", "configmaps/a", "configmaps/b")
	s.wait(6)
	id := s.read().Actions(history.Filter{})[0].ID
	s.write("two", "", "configmaps/a")
	typed, err := history.ParseActionID(strings.ToUpper(string(id)))
	if err != nil {
		t.Fatal(err)
	}
	selected, err := s.read().Select(typed, history.Filter{}, time.Time{})
	if err != nil || len(selected.Lives) != 2 || selected.Lives[0].Later[0].Client != "two" {
		t.Errorf("got %+v, %v", selected, err)
	}
	mistyped := id[:len(id)-1] + history.ActionID(map[bool]string{true: "1", false: "0"}[id[len(id)-1] == '0'])
	if _, err := s.read().Select(mistyped, history.Filter{}, time.Time{}); !errors.Is(err, history.ErrNoAction) {
		t.Errorf("%s in place of %s: %v", mistyped, id, err)
	}
	if _, err := s.Raw.Compact(s.Context(), id.Revision()+2); err != nil {
		t.Fatal(err)
	}
	if _, err := s.read().Select(id, history.Filter{}, time.Time{}); !errors.Is(err, past.ErrForgotten) {
		t.Errorf("after a compaction: %v", err)
	}
	for _, text := range []string{"", "ab", "deployment/web", "k3f9-", "zzzzzzzzzzzzzzzzzz"} {
		if id, err := history.ParseActionID(text); err == nil {
			t.Errorf("%q is taken for the ID %s", text, id)
		}
	}
}

// A revision is only within seconds of a time, and a write that is known to be earlier was not asked for.
func TestAPeriodLeavesOutWhatIsKnownToBeOlder(t *testing.T) {
	s := newStory(t)
	s.write("one", "", "configmaps/a")
	s.wait(2)
	s.write("two", "", "configmaps/b")
	selected, err := s.read().Select("", history.Filter{Since: 1}, s.now)
	if err != nil || len(selected.Lives) != 1 || selected.Lives[0].Name != "b" {
		t.Errorf("got %+v, %v", selected, err)
	}
}

// The same age means a later period when the command is repeated. That may have the undo, and not the accident.
func TestAPeriodLeavesTheUndoOfSomethingOlder(t *testing.T) {
	s := newStory(t)
	s.write("one", "", "configmaps/a")
	s.wait(6)
	accident := s.now
	s.write("two", "", "configmaps/a")
	s.wait(6)
	s.write("kubectl-etcd", "", "configmaps/a")
	for since, want := range map[time.Time][2]int{accident: {2, 0}, s.now: {0, 1}} {
		selected, err := s.read().Select("", history.Filter{Since: 1}, since)
		if err != nil || [2]int{len(selected.Actions), len(selected.Undos)} != want {
			t.Fatalf("since %s: got %+v, %v, want %d actions and skipped undos", since, selected, err, want)
		}
		if undo := slices.Concat(selected.Undos, selected.Actions)[0]; undo.Reverses != s.read().Actions(history.Filter{})[1].ID {
			t.Errorf("the undo doesn't name the accident: %+v", undo)
		}
	}
}

func TestAnOlderDependentIsNotTheActions(t *testing.T) {
	s := newStory(t)
	s.write("one", "", "secrets/old")
	s.wait(6)
	since := s.now
	s.write("two", "", "configmaps/adopts", "configmaps/makes")
	const owner = `"ownerReferences": [{"kind": "Thing", "name": "a", "uid": "%d", "controller": true}],`
	s.write("kube-controller-manager", fmt.Sprintf(owner, 2), "secrets/old")
	s.write("kube-controller-manager", fmt.Sprintf(owner, 3), "secrets/new")
	selected, err := s.read().Select("", history.Filter{Since: 1}, since)
	if err != nil {
		t.Fatal(err)
	}
	if len(selected.Lives) != 2 || selected.Lives[0].Adopted.Name != "old" || selected.Lives[1].Adopted.Name != "" {
		t.Errorf("got %+v, %v", selected, err)
	}
}

func TestTheRecordOfAnUndoneUpgradeIsNotMissing(t *testing.T) {
	s := newStory(t)
	accidents := func() []history.Accident { return s.readDeletions().Accidents(history.Filter{}).Accidents }
	s.record(1, "superseded")
	s.record(2, "deployed")
	s.Delete(pathOf("secrets/sh.helm.release.v1.r.v2"))
	if got := accidents(); len(got) != 1 {
		t.Errorf("after the deletion: %+v", got)
	}
	s.record(1, "deployed")
	if got := accidents(); len(got) != 0 {
		t.Errorf("after the undo: %+v", got)
	}
}

func TestAnUndoneReinstallLetsTheOldRecordsComeBack(t *testing.T) {
	s := newStory(t)
	s.record(1, "superseded")
	s.record(2, "deployed")
	s.wait(6)
	since := s.now
	s.Delete(pathOf("secrets/sh.helm.release.v1.r.v1"), pathOf("secrets/sh.helm.release.v1.r.v2"))
	s.wait(6)
	s.record(1, "pending-install")
	l := s.read()
	for id, left := range map[history.ActionID]int{"": 0, l.Actions(history.Filter{})[1].ID: 2} {
		selected, err := l.Select(id, history.Filter{Since: 1}, since)
		if err != nil {
			t.Fatal(err)
		}
		if choice, err := l.Choose(s.Context(), selected.Deletions); err != nil || len(choice.Left) != left {
			t.Errorf("ID %q: got %+v, %v, want %d records that stay deleted", id, choice, err, left)
		}
	}
}

func TestAnOldDeletionDoesNotReplaceALaterOne(t *testing.T) {
	s := newStory(t)
	s.write("one", "", "configmaps/a")
	s.wait(6)
	s.Delete(pathOf("configmaps/a"))
	s.wait(6)
	id := s.read().Actions(history.Filter{})[0].ID
	s.write("kubectl-etcd", "", "configmaps/a")
	s.write("two", "", "configmaps/a")
	s.Delete(pathOf("configmaps/a"))
	selected, err := s.read().Select(id, history.Filter{}, time.Time{})
	if err != nil || len(selected.Deletions.Only) > 0 || !selected.Lives[0].IsOutdated() {
		t.Errorf("got %+v, %v", selected, err)
	}
}

func TestAFinishedJobComesBackWithItsRelease(t *testing.T) {
	s := newStory(t)
	s.record(1, "deployed")
	const job = `{"apiVersion": "batch/v1", "kind": "Job", "metadata": {` + installed + `"uid": "j"},
		"status": {"conditions": [{"type": "Complete", "status": "True"}]}}`
	s.PutValue(pathOf("jobs/init"), job)
	s.wait(6)
	s.record(1, "uninstalling")
	s.Delete(pathOf("jobs/init"), pathOf("secrets/sh.helm.release.v1.r.v1"))
	if got := s.actions(); !strings.Contains(got[len(got)-1], "-init") {
		t.Errorf("got %q", got)
	}
}

func TestWhatAnUndoHasDeletedIsNoAccident(t *testing.T) {
	s := newStory(t)
	s.write("one", "", "configmaps/a")
	unmarked := s.Stored[pathOf("configmaps/a")]
	s.wait(6)
	since := s.now
	s.wait(2)
	s.undoCreation("configmaps/a")
	if got := s.readDeletions().Accidents(history.Filter{}).Accidents; len(got) > 0 {
		t.Errorf("the list has %+v", got)
	}
	l := s.read()
	if repeated, err := l.Select("", history.Filter{Since: 1}, since); err != nil || len(repeated.Lives) > 0 {
		t.Errorf("a later period takes the undo back: %+v, %v", repeated, err)
	}
	selected, err := l.Select(l.Actions(history.Filter{})[0].ID, history.Filter{}, time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	if choice, err := l.Choose(s.Context(), selected.Deletions); err != nil || len(choice.Values) != 1 || string(choice.Values[0].Value) != unmarked {
		t.Errorf("the undo of the undo brings back %+v, %v", choice, err)
	}
}

func TestSomebodyElsesDependentIsNotTheActions(t *testing.T) {
	s := newStory(t)
	s.write("one", "", "configmaps/parent")
	id := s.read().Actions(history.Filter{})[0].ID
	s.write("two", `"ownerReferences": [{"kind": "Thing", "name": "parent", "uid": "1"}],`, "secrets/bobs")
	if selected, err := s.read().Select(id, history.Filter{}, time.Time{}); err != nil || selected.Lives[0].Foreign == nil {
		t.Errorf("got %+v, %v", selected, err)
	}
}

func TestAPeriodNamesWhatAControllerHasNotCreatedAgain(t *testing.T) {
	s := newStory(t)
	s.write("operator", owned, "secrets/child", "pods/usual")
	s.Delete(pathOf("secrets/child"), pathOf("pods/usual"))
	selected, err := s.read().Select("", history.Filter{Since: 1}, time.Time{})
	if err != nil || len(selected.Unreturned) != 1 || selected.Unreturned[0].Name != "child" {
		t.Errorf("got %+v, %v", selected, err)
	}
}

func TestTheMarkOfAnUndoThatHasFailedHidesNoAccident(t *testing.T) {
	s := newStory(t)
	s.write("one", "", "configmaps/a")
	s.markUndone("configmaps/a")
	s.PutValue(pathOf("configmaps/a"), strings.Replace(s.Stored[pathOf("configmaps/a")], `"a": "1"`, `"a": "edited"`, 1))
	s.Delete(pathOf("configmaps/a"))
	choice, err := s.readDeletions().Choose(s.Context(), history.Filter{})
	if err != nil || len(choice.Values) != 1 || !strings.Contains(string(choice.Values[0].Value), "edited") {
		t.Errorf("got %+v, %v", choice, err)
	}
}

func TestOnlyTheNextActionOfAClientMayBeTheSameCommand(t *testing.T) {
	s := newStory(t)
	for _, name := range []string{"configmaps/a", "configmaps/b", "configmaps/c"} {
		s.write("one", "", name)
		s.wait(4)
	}
	l := s.read()
	selected, err := l.Select(l.Actions(history.Filter{})[0].ID, history.Filter{}, time.Time{})
	if err != nil || len(selected.Neighbors) != 1 || selected.Neighbors[0].Created[0].Name != "b" {
		t.Errorf("got %+v, %v", selected, err)
	}
}

// The Lease that shows the present belongs to a control plane node that has only just joined.
func TestAYoungLeaseDoesNotDateOlderWrites(t *testing.T) {
	s := newStory(t)
	s.write("one", "", "configmaps/a")
	s.wait(20)
	deleted := s.now
	s.Delete(pathOf("configmaps/a"))
	s.wait(20)
	s.PutValue("leases/kube-system/kube-scheduler",
		fmt.Sprintf(`{"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "spec": {"renewTime": %q}}`, time.Now().Format(time.RFC3339)))
	if got := s.read().Actions(history.Filter{})[0].At; !got.Equal(deleted) {
		t.Errorf("the deletion was at %s, and is dated %s", deleted, got)
	}
}

func TestALateCreationInARecordingIsNoUndo(t *testing.T) {
	s := newStory(t)
	created := s.now
	s.wait(120)
	s.now, created = created, s.now
	s.write("creator", "", "configmaps/late")
	s.now = created
	s.wait(2)
	live := past.Live{Client: s.Client}
	for recorded, client := range map[bool]string{true: "creator", false: "kubectl-etcd"} {
		l, err := history.Read(t.Context(), history.Input{Then: live, Now: live, Running: true, Prefix: "/registry/", Writes: true, Recorded: recorded}, 0)
		if err != nil {
			t.Fatal(err)
		}
		if actions := l.Actions(history.Filter{}); len(actions) != 1 || actions[0].Client != client {
			t.Errorf("recorded: %t: the actions are %+v, and should be one of %s", recorded, actions, client)
		}
	}
}
