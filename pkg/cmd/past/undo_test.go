package past

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/change"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

// paint gives some ConfigMaps a color, after a pause.
func (s *stage) paint(color string, names ...string) {
	s.pass(10 * time.Second)
	s.pass(10 * time.Second)
	for _, name := range names {
		s.put("configmaps/default/"+name, `/"data": {"color": "`+color+`"}`)
	}
}

func (s *stage) wantColor(color string, names ...string) {
	s.t.Helper()
	for _, name := range names {
		if kv, err := past.Get(s.t.Context(), s.live, "/registry/configmaps/default/"+name, 0); err != nil || !strings.Contains(string(kv.Value), color) {
			s.t.Errorf("%s is not %s: %v", name, color, err)
		}
	}
}

func TestUndoTakesBackWhatHistoryLists(t *testing.T) {
	s := newStage(t)
	s.paint("green", "a", "b", "c")
	s.paint("red", "a", "b", "c")
	s.serve(server{uid: ownUID})
	id := regexp.MustCompile(`undo (\w+) --dry-run`).FindStringSubmatch(s.says(0, "history -n default", "changed 3 configmaps"))[1]
	s.paint("blue", "c")

	s.says(2, "undo", "may be somebody else's")
	s.says(2, "undo configmaps --yes", "is not the ID of an action")
	s.says(2, "undo "+id, "this needs confirmation")
	s.says(1, "undo zz"+id+" --yes", "no such action", "nothing was changed")
	s.says(1, "undo "+id+" secrets --yes", "nothing was changed")
	s.says(0, "undo "+id+" --dry-run", "color red → green", "has changed .data.color again")
	s.wantColor("red", "a", "b")

	s.says(0, "undo "+id+" cm/a --yes", "ok", "leave out 2 more objects")
	s.wantColor("red", "b")
	s.says(1, "undo "+id+" --yes", "incomplete", "revert configmaps/c -n default --at")
	s.wantColor("green", "a", "b")
	s.wantColor("blue", "c")

	s.compact()
	s.says(1, "undo "+id+" --yes", "is older than the history")
}

func TestUndoOfAPeriodRefusesANameInSeveralNamespaces(t *testing.T) {
	s := newStage(t)
	s.paint("green", "a")
	s.put("configmaps/other/a")
	s.serve(server{uid: ownUID})
	s.says(1, "undo --since rev:2 cm/a --yes", "several namespaces", "nothing was changed")
	s.wantColor("green", "a")
}

func TestUndoOfANamespaceNamesWhatWentWithADefinition(t *testing.T) {
	s := newStage(t)
	const definition, widget = "apiextensions.k8s.io/customresourcedefinitions/widgets.example.com", "example.com/widgets/default/a"
	s.put(definition)
	s.put(widget)
	s.paint("green", "a", "b")
	since := s.remove("configmaps/default/b")
	s.paint("red", "a")
	s.pass(time.Minute)
	s.mark(definition)
	s.remove(widget, definition)
	s.serve(server{uid: ownUID})
	out := s.says(1, fmt.Sprintf("undo --since rev:%d -n default --yes", since+1), "some objects stay deleted")
	s.wantColor("green", "a")
	s.says(0, "undo "+regexp.MustCompile(`too:\s+kubectl etcd undo (\w+)`).FindStringSubmatch(out)[1]+" --dry-run", "widgets")
}

func TestRevertTakesSeveralObjects(t *testing.T) {
	s := newStage(t)
	s.paint("green", "a", "b", "c", "gone", "untouched")
	_, head, err := s.live.Bounds(s.t.Context())
	if err != nil {
		t.Fatal(err)
	}
	at := fmt.Sprint(" -n default --yes --at rev:", head)
	s.paint("red", "a", "b", "c", "newer")
	s.serve(server{uid: ownUID})

	s.says(1, "revert cm/a cm/typo"+at, "did not exist")
	s.says(1, "revert -l app=typo"+at, "had the labels app=typo")
	s.says(1, "revert cm"+strings.Replace(at, "default", "typo", 1), "namespace typo had no object")
	manifest := filepath.Join(t.TempDir(), "app.yaml")
	if err := os.WriteFile(manifest, []byte("{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}"), 0o600); err != nil {
		t.Fatal(err)
	}
	s.says(1, "revert --manifest "+manifest+strings.Replace(at, "default", "typo", 1), "no object of the manifest")
	s.says(0, "revert cm/untouched -l !app"+at, "nothing to do", "namespace default")
	s.wantColor("red", "a")
	s.says(0, "revert cm a b"+at, "2 changed back")
	s.wantColor("green", "a", "b")
	s.wantColor("red", "c")
	s.remove("configmaps/default/gone")
	s.serve(server{uid: ownUID, faults: map[string]int{"/api/v1/namespaces/default/configmaps/gone": http.StatusNotFound}})
	s.says(1, "revert namespace/default"+at, "1 changed back", "newer: created since then", "undelete configmaps/gone")
	s.wantColor("green", "c")
	s.wantColor("red", "newer")
}

func someObjects(kind string, names ...string) (objects []history.Object) {
	for _, name := range names {
		objects = append(objects, history.Object{Kind: kind, Object: registry.Object{Resource: strings.ToLower(kind) + "s", Namespace: "shop", Name: name}})
	}
	return objects
}

func TestScreensOfUndo(t *testing.T) {
	deployments := someObjects("Deployment", "api", "cart", "mail", "search", "web")
	upgrade := func(s *render.Screen) history.Action {
		return history.Action{
			ID: "1f1gk3", At: s.Now.Add(-time.Minute), Client: "helm",
			Changed: deployments, Created: someObjects("Role", "reader"), Deleted: someObjects("Service", "api", "web"),
		}
	}
	clitest.Screen(t, "history-actions", func(s *render.Screen) {
		list := &undo.Actions{Namespace: "shop", Begin: s.Now.Add(-8 * time.Minute), End: s.Now, Actions: []history.Action{
			upgrade(s),
			{ID: "1exap7", At: s.Now.Add(-4 * time.Minute), Client: "kubectl-edit", Changed: someObjects("ConfigMap", "settings")},
			{ID: "1etmx8", At: s.Now.Add(-7 * time.Minute), Deleted: someObjects("Secret", "db")},
		}}
		list.Undo = func(id history.ActionID, flags ...string) command.Command {
			return command.New(command.Cluster, append([]string{"undo", string(id)}, flags...)...)
		}
		viewActions(s, list, command.Flags{})
	})
	clitest.Screen(t, "undo", func(s *render.Screen) {
		plan := &planner.Plan{Actions: []history.Action{upgrade(s)}, Steps: []change.Step{{Object: upgrade(s).Created[0], Verb: change.Delete}}}
		for _, o := range deployments {
			image := past.Field{Path: ".spec.template.spec.containers[app].image", Old: o.Name + ":2.0", New: o.Name + ":1.9"}
			plan.Steps = append(plan.Steps, change.Step{Object: o, Verb: change.Update, Fields: []past.Field{image}})
		}
		plan.Steps[2].Reason = reason.Of(reason.ChangedLater, "kubectl-edit", ".spec.template.spec.containers[app].image")
		for _, o := range upgrade(s).Deleted {
			plan.Objects = append(plan.Objects, planner.Object{Object: o.Object, Kind: o.Kind})
		}
		viewUnwritten(s, undo.Result{Plan: plan}, aboutUndo(s, plan))
	})
}
