package past

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
)

// planOf returns what a dry run would do with each object.
func (s *stage) planOf(args string) (lines []string) {
	s.t.Helper()
	out, _ := s.run(0, strings.Fields("undelete --dry-run -o json "+args)...)
	type entry struct{ Name, UID, Reason string }
	var result struct {
		Plan struct{ Objects, NewUID, Left []entry }
	}
	if err := json.Unmarshal([]byte(out), &result); err != nil {
		s.t.Fatal(err)
	}
	for _, o := range slices.Concat(result.Plan.Objects, result.Plan.NewUID, result.Plan.Left) {
		lines = append(lines, strings.TrimSuffix(o.Name+": "+o.Reason, ": "))
	}
	return lines
}

func TestOneAccidentHasOnePlan(t *testing.T) {
	t.Parallel()
	const web, set, owned, label = "deployments/default/web", "replicasets/default/web-1", "configmaps/default/owned", `"labels": {"app": "web"}`
	for name, test := range map[string]struct {
		happen func(s *stage)
		want   []string
	}{
		"in the background": {func(s *stage) { s.remove(web, set, owned) }, []string{"web", "owned", "web-1"}},
		"in the foreground": {func(s *stage) {
			s.mark(web, label)
			s.remove(set, owned, web)
		}, []string{"web", "owned", "web-1"}},
		"a dependent first": {func(s *stage) { s.remove(owned, web, set) }, []string{"web", "web-1", "owned: it was deleted just before its owner"}},
		"created again": {func(s *stage) {
			s.remove(web, set, owned)
			s.put(web, `"uid": "other"`, `/"spec": {"replicas": 2}`)
		}, []string{"web: it exists again, with other content", "owned: its owner does not come back"}},
		"with orphans that go later": {func(s *stage) {
			s.mark(web, label)
			s.put(set)
			s.put(owned)
			s.remove(web, set)
		}, []string{"web"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStage(t)
			s.put("clusterroles/earlier")
			since := s.remove("clusterroles/earlier")
			s.put(web, label)
			s.put(set, ownedBy(web))
			s.put(owned, ownedBy(web))
			s.pass(time.Minute)
			test.happen(s)
			s.pass(time.Second)
			file := filepath.Join(s.home, "snapshot.db")
			s.run(0, "backup", "-f", file)
			for _, source := range []string{"", " --from-file " + file} {
				for _, period := range []string{"", fmt.Sprint(" --since ", since)} {
					for _, choice := range []string{"deployment/web", "deployments -l app=web"} {
						args := choice + " -n default" + period + source
						if diff := cmp.Diff(test.want, s.planOf(args)); diff != "" {
							t.Errorf("%s (-want +got):\n%s", args, diff)
						}
					}
				}
			}
		})
	}
}

func TestListNamesOtherContent(t *testing.T) {
	s := newStage(t)
	const changed, same, child = "secrets/default/db", "configmaps/default/same", "configmaps/default/child"
	s.put("deployments/default/operator")
	s.put(changed, `/"data": {"password": "b2xk"}`)
	s.put(same, `/"data": {"a": "1"}`)
	s.put(child, ownedBy("deployments/default/operator"), `/"data": {"keepDays": "365"}`)
	before := s.remove(same, child, changed) + 1
	s.put(same, `"uid": "other"`, `/"data": {"a": "1"}`)
	s.put(child, `"uid": "other"`, ownedBy("deployments/default/operator"), `/"data": {"keepDays": "7"}`)
	s.put(changed, `"uid": "other"`, `/"data": {"password": "bmV3"}`)
	all := s.says(0, "undelete", "secrets default/db was deleted; it exists again, with other content: .data.password", ".data.keepDays",
		"the old content of 2 objects is missing", fmt.Sprint("revert secrets/db -n default --at ", before), "is left alone: configmap default/same")
	if strings.Contains(all, "nothing is missing") || strings.Contains(all, "b2xk") {
		t.Error(all)
	}
}

func TestNoRecordOfAReleaseThatWasInstalledAgain(t *testing.T) {
	s := newStage(t)
	const first, second, extra = "secrets/default/sh.helm.release.v1.app.v1", "secrets/default/sh.helm.release.v1.app.v2", "configmaps/default/extra"
	s.put(first, `/"data": {"release": "MQ=="}`)
	s.put(second, `/"data": {"release": "Mg=="}`)
	s.put(extra)
	since := s.remove(extra, first, second)
	s.put(first, `"uid": "other"`, `/"data": {"release": "MQ=="}`) // the copy of an undelete that was interrupted
	s.wantAccidents("", "[extra sh.helm.release.v1.app.v2] 2")

	s.put(first, `"uid": "other"`, `/"data": {"release": "bmV3"}`)
	s.wantAccidents("", "[extra] 1")
	s.says(0, fmt.Sprint("undelete --since ", since, atOnce), "its Helm release was installed again")
	s.want(true, extra)
	s.want(false, second)
}

func TestAStuckNamespaceHoldsUpOnlyWhatNeedsIt(t *testing.T) {
	s := newStage(t)
	s.limits.Grace = time.Millisecond
	free := []string{"namespaces/shop", "secrets/shop/db", "clusterroles/reader"}
	waiting := []string{"configmaps/tools/gone", "clusterroles/of-tools", "validatingwebhookconfigurations/guard"}
	for _, path := range slices.Concat(free, waiting, []string{"namespaces/tools", "configmaps/tools/last"}) {
		s.put(path)
	}
	s.put("clusterroles/of-tools", ownedBy("namespaces/tools"))
	s.mark("namespaces/shop")
	s.mark("namespaces/tools")
	s.remove(slices.Concat(free[1:], free[:1], waiting)...)
	o, waits := s.one(planner.Several("/registry/", nil)), 0
	o.Several = true
	o.User.Step = func(text string) {
		if !strings.HasPrefix(text, "waiting until the deletion") {
			return
		}
		waits++
		if waits == 2 {
			s.want(true, free...)
			s.want(false, waiting...)
			s.remove("configmaps/tools/last", "namespaces/tools")
			s.compact()
		}
	}
	plan := s.prepare(o)
	s.want(false, free...)
	if result := s.bringBack(plan); result.Outcome.Written != 8 || len(result.Plan.Objects) != 8 {
		t.Errorf("%d were written of %v, want 8", result.Outcome.Written, result.Plan.Objects)
	}
	s.want(true, slices.Concat(free, waiting, []string{"namespaces/tools", "configmaps/tools/last"})...)
}

// Someone has created an owner and its child again, but not the grandchild.
func TestWhatANewOwnerHasIsCompared(t *testing.T) {
	s := newStage(t)
	const owner, child, grandchild = "configmaps/default/owner", "configmaps/default/child", "secrets/default/grandchild"
	s.put(owner)
	s.put(child, ownedBy(owner), `/"data": {"a": "1"}`)
	s.put(grandchild, ownedBy(child))
	s.remove(owner, child, grandchild)
	s.put(owner, another)
	s.put(child, another, `/"data": {"a": "1"}`)
	s.says(1, "undelete configmap/owner -n default"+atOnce, "still deleted: secrets default/grandchild", "2 configmaps; -o wide names them")
	s.put(child, another, `/"data": {"a": "2"}`)
	s.says(1, "undelete configmap/owner -n default"+atOnce, "configmaps default/child: it exists again, with other content")
}
