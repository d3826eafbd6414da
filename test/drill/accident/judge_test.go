package accident

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
)

func TestJudge(t *testing.T) {
	type objects map[string]*unstructured.Unstructured
	stateOf := func(change func(objects)) state {
		all, s := objects{}, state{}
		for _, name := range []string{"owner", "child"} {
			all[name] = &unstructured.Unstructured{}
			all[name].SetName(name)
			all[name].SetUID(types.UID(name))
		}
		all["child"].SetOwnerReferences([]metav1.OwnerReference{{UID: "owner"}})
		change(all)
		for _, u := range all {
			s.add(u)
		}
		return s
	}
	replace := func(all objects) { all["owner"].SetUID("new"); delete(all, "child") }
	for _, test := range []struct {
		judge  judge
		change func(objects)
		want   string
	}{
		{judge{}, func(all objects) { all["owner"].SetResourceVersion("2"); all["owner"].Object["status"] = "new" }, ""},
		{judge{}, func(all objects) { delete(all, "child") }, "child is missing"},
		{judge{}, func(all objects) { all["child"].SetDeletionTimestamp(new(metav1.Now())) }, "child is being deleted"},
		{judge{}, func(all objects) { all["child"].SetUID("new") }, "child has another UID"},
		{judge{}, func(all objects) { all["child"].Object["data"] = "new" }, `child is {"data":"new"}, and was {}`},
		{judge{}, func(all objects) { all["child"].SetFinalizers([]string{"orphan"}) }, "orphan"},
		{judge{}, func(all objects) { all["child"].SetOwnerReferences(nil) }, "child has lost its owners"},
		{judge{orphans: true}, func(all objects) { all["child"].SetOwnerReferences(nil) }, ""},
		{judge{}, func(all objects) { all["owner"].SetOwnerReferences([]metav1.OwnerReference{{UID: "x"}}) }, "owner has a new owner"},
		{judge{}, func(all objects) { all["more"] = all["owner"].DeepCopy(); all["more"].SetName("more") }, "more exists"},
		{judge{}, replace, "child is missing; owner has another UID"},
		{judge{replaced: "owner"}, replace, ""},
		{judge{copies: []string{"owner"}}, replace, "child is missing"},
		{judge{copies: []string{"owner"}}, func(all objects) { all["child"].SetUID("new") }, ""},
		{judge{copies: []string{"child"}}, func(all objects) { all["owner"].SetUID("new") }, "owner has another UID"},
		{judge{replaced: "owner"}, func(all objects) { replace(all); all["owner"].Object["data"] = "new" }, "owner is {"},
	} {
		test.judge.before = stateOf(func(objects) {})
		if got := strings.Join(test.judge.faults(stateOf(test.change)), "; "); !strings.Contains(got, test.want) || test.want == "" && got != "" {
			t.Errorf("got %q, want %q", got, test.want)
		}
	}
}

func TestVolumeFollowsTheCopyOfItsClaim(t *testing.T) {
	volume := func(uid string) object {
		return object{uid: "v", claim: map[string]string{"name": "claim", "uid": uid}}
	}
	j := judge{before: state{"claim": {uid: "old"}, "volume": volume("old")}, copies: []string{"claim"}}
	for uid, want := range map[string]int{"new": 0, "old": 1, "": 0} {
		if faults := j.faults(state{"claim": {uid: "new"}, "volume": volume(uid)}); len(faults) != want {
			t.Errorf("bound to %q: %q", uid, faults)
		}
	}
}
