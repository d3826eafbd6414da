package past

import (
	"fmt"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/writer"
)

func beforeNoon(seconds int) time.Time {
	return clitest.Noon.Add(-time.Duration(seconds) * time.Second)
}

func inShop(resource, name string) registry.Object {
	return registry.Object{Resource: resource, Namespace: "shop", Name: name}
}

func TestHistoryScreens(t *testing.T) {
	target := planner.NewTarget("/registry", "", inShop("configmaps", "settings"))
	session, _, _ := clitest.NewSession(nil)
	o := &historyOptions{objectOptions: newObjectOptions(session)}
	history := func(edits ...past.Edit) objectHistory {
		var list source.Edits
		for _, edit := range edits {
			list.List = append(list.List, source.Edit{Edit: edit})
		}
		return objectHistory{Object: target.Describe(), Begin: beforeNoon(480), End: clitest.Noon, Changes: o.withUndo(target, list)}
	}
	created := past.Edit{Revision: 48100, At: beforeNoon(400), Action: "created", By: "helm"}
	colored := past.Edit{
		Revision: 48177, At: beforeNoon(310), Action: "changed", By: "kubectl-patch", Fields: []past.Field{{Path: ".data.color", Old: "green", New: "red"}},
	}
	overwritten := past.Edit{Revision: 48211, At: beforeNoon(95), Action: "changed", By: "kubectl-edit", Fields: []past.Field{
		{Path: ".data[app.conf]", Old: "port = 80\ndatabase = db.shop\nlevel = info\n", New: "port = 80\ndatabase = localhost\nlevel = info\n"},
	}}
	long := overwritten
	long.Fields = []past.Field{{Path: ".data", Old: map[string]any{"hosts": "a\nb\nc\nd\ne\nf\ng\nh\ni\nj\nk\nl\nm\n"}}}
	earlier := history()
	earlier.ChangedBefore, earlier.withArchive = 47000, "kubectl etcd history cm/settings -n shop --identity FILE"
	for name, found := range map[string]objectHistory{
		"history":         history(created, colored, overwritten),
		"history-long":    history(created, colored, long),
		"history-deleted": history(colored, past.Edit{Revision: 48300, After: beforeNoon(20), Action: "deleted"}),
		"history-earlier": earlier,
	} {
		clitest.Screen(t, name, func(s *render.Screen) { viewHistory(s, found) })
	}
}

func TestDiffAndRevertScreens(t *testing.T) {
	const diff = "--- %s\n+++ %s\n@@ -1,4 +1,4 @@\n apiVersion: v1\n data:\n-  color: %s\n+  color: %s\n kind: ConfigMap\n"
	same := undo.Comparison{Object: inShop("configmaps", "settings"), Revision: 48176, Time: beforeNoon(120)}
	forward, back := same, same
	forward.Diff, back.Diff = fmt.Sprintf(diff, "then", "now", "green", "red"), fmt.Sprintf(diff, "now", "then", "red", "green")
	around := func(c undo.Comparison, end func(*render.Screen)) func(*render.Screen) {
		return func(s *render.Screen) {
			viewDiffHeader(s, c)
			viewDifference(s, c.Diff)
			end(s)
		}
	}
	clitest.Screen(t, "diff", around(forward, func(s *render.Screen) { viewCompared(s, forward) }))
	clitest.Screen(t, "diff-same", around(same, func(s *render.Screen) { viewCompared(s, same) }))
	clitest.Screen(t, "revert-plan", around(back, func(s *render.Screen) { viewRevertPlan(s, &undo.RevertPlan{Comparison: back}, true) }))
	clitest.Screen(t, "revert", around(back, func(s *render.Screen) { viewReverted(s, undo.RevertResult{Comparison: back}) }))
	all := &undo.Differences{Revision: 48176, Time: beforeNoon(120), StatusOnly: 7, Differences: []undo.Difference{
		{Action: undo.ActionChanged, Object: inShop("configmaps", "settings"), Fields: []string{".data.color"}},
		{Action: undo.ActionDeleted, Object: inShop("secrets", "db")},
		{Action: undo.ActionCreated, Object: inShop("services", "cache")},
	}}
	clitest.Screen(t, "diff-all", func(s *render.Screen) { viewDifferences(s, all) })
}

func TestAtScreens(t *testing.T) {
	clitest.Screen(t, "at", func(s *render.Screen) { viewShell(s, "", "11:58:00") })
	clitest.Screen(t, "at-serve", func(s *render.Screen) { viewServed(s, "snapshot.db", "11:58:00", "/tmp/kubectl-etcd-at-1/kubeconfig") })
}

func TestUndeleteScreens(t *testing.T) {
	shop := planner.NewTarget("/registry", "", registry.Object{Resource: "namespaces", Name: "shop"})
	none := undo.Deletions{Begin: beforeNoon(480), End: clitest.Noon, Now: clitest.Noon}
	list := none
	list.Forgetting, list.Housekeeping = "etcd forgets the oldest of these in about 6 minutes", 12
	list.Accidents = []history.Accident{
		{At: beforeNoon(40), Objects: 9, Roots: []history.Object{{Object: shop.Object}}},
		{At: beforeNoon(200), Objects: 1, Roots: []history.Object{{Object: registry.Object{Resource: "clusterroles", Name: "reader"}}}},
	}
	list.NextSteps = []command.Text{command.Textf("bring back the newest: %s", "kubectl etcd undelete --since 48211 --until 48240")}
	clitest.Screen(t, "undelete-list", func(s *render.Screen) { viewDeletions(s, &list, command.Flags{}) })
	clitest.Screen(t, "undelete-none", func(s *render.Screen) { viewDeletions(s, &none, command.Flags{}) })

	web := planner.Object{Object: inShop("services", "web")}
	plan := &planner.Plan{
		Target: shop, Revision: 48210, DeletedAt: new(beforeNoon(40)),
		Objects: []planner.Object{
			{Object: shop.Object}, web, {Object: inShop("deployments", "web")}, {Object: inShop("secrets", "db")}, {Object: inShop("secrets", "tls")},
		},
		Rebuilt:  []planner.Left{{Object: planner.Object{Object: inShop("pods", "web-1")}}},
		Notes:    []planner.Note{{Text: "gets a new load balancer, perhaps with another address", Objects: []planner.Object{web}}},
		Cautions: planner.Cautions{PastAdmission: true, ForgottenFrom: beforeNoon(40).Add(past.CompactionInterval)},
	}
	clitest.Screen(t, "undelete-plan", func(s *render.Screen) { viewQuestion(s, plan) })
	done := undo.Result{Plan: plan, Verdict: undo.OK, Outcome: &writer.Outcome{Written: 5, Took: 1200 * time.Millisecond}}
	clitest.Screen(t, "undelete", func(s *render.Screen) { viewUndeletion(s, done) })
	done.Verdict = undo.Incomplete
	done.Missing = []planner.Left{{Object: planner.Object{Object: inShop("persistentvolumeclaims", "data")}, Reason: reason.Of(reason.VolumeGone, "pv-1")}}
	clitest.Screen(t, "undelete-incomplete", func(s *render.Screen) { viewUndeletion(s, done) })
}

func TestWhatAControllerMadeBeforeItsCopyIsNoWarning(t *testing.T) {
	web := planner.NewTarget("/registry", "apps", inShop("deployments", "web"))
	left := func(resource, name string, why reason.Code) planner.Left {
		return planner.Left{Object: planner.Object{Object: inShop(resource, name)}, Reason: reason.Of(why)}
	}
	done := undo.Result{
		Plan: &planner.Plan{Target: web, ByAPIServer: true}, Verdict: undo.OK,
		Outcome: &writer.Outcome{Written: 3, Took: time.Second, Conflict: []planner.Left{
			left("replicasets", "web-3", reason.ExistsAgain), left("jobs", "migrate", reason.JobFinished),
			left("serviceaccounts", "default", reason.ExistsAgain),
		}},
	}
	clitest.Screen(t, "undelete-copies", func(s *render.Screen) { viewUndeletion(s, done) })
}
