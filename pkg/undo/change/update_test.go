package change

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

func TestAValueThatSomebodyHasSetAgainStays(t *testing.T) {
	for client, want := range map[string]map[string]reason.Code{"kubectl-edit": {"web": reason.ChangedLater}, "kubectl-etcd": nil} {
		s := newSite(t)
		s.did("Deployment/web", `{spec: {replicas: 2}}`, `{spec: {replicas: 0}}`)
		again := &history.Write{Client: client}
		again.Before.Value, again.After.Value = s.steps[0].wanted, s.steps[0].made
		s.steps[0].later = []*history.Write{again}
		var writes []string
		if want == nil {
			writes = []string{"update web"}
		}
		s.want(s.undo(RunOptions{}, nil), want, writes...)
	}
}

func TestScalingBackNeedsConsentIfItDeletesClaims(t *testing.T) {
	const set = `{spec: {replicas: %d, persistentVolumeClaimRetentionPolicy: {whenScaled: %s}}}`
	s := newSite(t)
	s.did("StatefulSet/deletes", fmt.Sprintf(set, 1, "Delete"), fmt.Sprintf(set, 3, "Delete"))
	s.did("StatefulSet/retains", fmt.Sprintf(set, 1, "Retain"), fmt.Sprintf(set, 3, "Retain"))
	s.want(s.undo(RunOptions{}, nil), map[string]reason.Code{"deletes": reason.NeedsConsent}, "update retains")
	s.want(s.undo(RunOptions{DeletesData: true}, nil), nil, "update deletes")
}

func TestDroppedFinalizersGoBackAndOwnersAreNamed(t *testing.T) {
	s := newSite(t)
	s.did("ConfigMap/a", `{metadata: {finalizers: [keep], ownerReferences: [{kind: Thing, name: t}]}, data: {a: old}}`, `{data: {a: new}}`)
	s.want(s.undo(RunOptions{}, nil), map[string]reason.Code{"a": reason.Unchangeable}, "update a")
	now, err := s.client.Resource(resourceFor("ConfigMap")).Namespace("shop").Get(t.Context(), "a", metav1.GetOptions{})
	if err != nil || !slices.Equal(now.GetFinalizers(), []string{"keep"}) || field(now, "data", "a") != "old" {
		t.Errorf("got %v, %v", now, err)
	}
}

func TestANewDefaultIsNoFailure(t *testing.T) {
	s := newSite(t)
	s.did("Thing/a", `{spec: {a: 1}}`, `{spec: {a: 2, mode: safe}}`)
	s.client.PrependReactor("update", "*", func(action clienttesting.Action) (bool, runtime.Object, error) {
		update := action.(clienttesting.UpdateActionImpl)
		object := update.Object.(*unstructured.Unstructured)
		err := unstructured.SetNestedField(object.Object, "safe", "spec", "mode")
		return len(update.UpdateOptions.DryRun) > 0, object, err
	})
	s.want(s.undo(RunOptions{}, nil), nil, "update a")
	s.want(s.undo(RunOptions{}, nil), nil)
}

func TestHelmsRecordsStayIfAChangedObjectCannotBeRead(t *testing.T) {
	record := func(status, rules string) string {
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		manifest := "---\nkind: Role\nmetadata: {name: reader}\nrules: " + rules + "\n---\nkind: ConfigMap\nmetadata: {name: " + status + "}\n"
		if err := json.NewEncoder(w).Encode(map[string]string{"manifest": manifest}); err != nil || w.Close() != nil {
			t.Fatal(err)
		}
		encode := base64.StdEncoding.EncodeToString
		return `{metadata: {labels: {status: ` + status + `}}, data: {release: "` + encode([]byte(encode(packed.Bytes()))) + `"}}`
	}
	for rules, want := range map[string]reason.Code{"[]": 0, "[{}]": reason.ReleaseUnread} {
		s := newSite(t)
		s.did("Secret/"+first, record("deployed", "[]"), record("superseded", "[]"))
		s.did("Secret/"+second, "", record("deployed", rules))
		HoldUnread(s.steps, func(object *metav1.PartialObjectMetadata) bool { return object.Kind == "Role" })
		if left := s.undo(RunOptions{}, nil); left[first] != want || left[second] != want {
			t.Errorf("with the rules %s: left %v", rules, left)
		}
	}
}

func TestAReplacementStaysIfItsPredecessorMayBeHidden(t *testing.T) {
	s := newSite(t)
	s.did("ConfigMap/hidden", "", `{}`)
	s.did("Service/new", "", `{}`)
	for i := range s.steps {
		s.steps[i].clients = []string{"kubectl-replace"}
	}
	HoldReplacements(s.steps, []string{"configmaps"})
	s.want(s.undo(RunOptions{}, nil), map[string]reason.Code{"hidden": reason.MayReplace}, "delete new")
}

func TestWhatHelmKeepsNeedsConsent(t *testing.T) {
	s := newSite(t)
	s.did("Secret/key", "", `{metadata: {annotations: {helm.sh/resource-policy: keep}}}`)
	s.want(s.undo(RunOptions{}, nil), map[string]reason.Code{"key": reason.NeedsConsent})
}

func TestOtherOrdinalsNeedConsentIfTheyDeleteClaims(t *testing.T) {
	const set = `{spec: {replicas: 2, ordinals: {start: %d}, persistentVolumeClaimRetentionPolicy: {whenScaled: Delete}}}`
	s := newSite(t)
	s.did("StatefulSet/up", fmt.Sprintf(set, 5), fmt.Sprintf(set, 0))
	s.did("StatefulSet/down", fmt.Sprintf(set, 0), fmt.Sprintf(set, 1))
	s.want(s.undo(RunOptions{}, nil), map[string]reason.Code{"up": reason.NeedsConsent, "down": reason.NeedsConsent})
}

func TestScalingUpWaitsForTheClaimsThatScalingDownHasDeleted(t *testing.T) {
	const set = `{spec: {replicas: %d, persistentVolumeClaimRetentionPolicy: {whenScaled: Delete}, volumeClaimTemplates: [{metadata: {name: data}}]}}`
	s := newSite(t)
	s.did("StatefulSet/db", fmt.Sprintf(set, 3), fmt.Sprintf(set, 1))
	for _, claim := range []string{"data-db-1", "data-db-2"} {
		s.want(s.undo(RunOptions{}, nil), map[string]reason.Code{"db": reason.NeedsConsent})
		s.put(s.object("PersistentVolumeClaim/"+claim, `{}`))
	}
	s.want(s.undo(RunOptions{}, nil), nil, "update db")
}

func TestARescuedVolumeKeepsItsDisk(t *testing.T) {
	s := newSite(t)
	s.did("PersistentVolume/disk", `{spec: {persistentVolumeReclaimPolicy: Delete, claimRef: {name: data, uid: deleted}}}`,
		`{spec: {persistentVolumeReclaimPolicy: Retain}, status: {phase: Available}}`)
	s.want(s.undo(RunOptions{}, nil), map[string]reason.Code{"disk": reason.Unchangeable})
}
