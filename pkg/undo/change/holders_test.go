package change

import (
	"io"
	"net/url"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

func TestANamespaceStaysIfSomebodyHasPutSomethingIntoIt(t *testing.T) {
	for _, duringTheQuestion := range []bool{false, true} {
		s := newSite(t)
		s.did("Namespace/shop", "", `{}`)
		s.did("ConfigMap/own", "", `{}`)
		s.put(s.object("ConfigMap/kube-root-ca.crt", `{metadata: {managedFields: [{manager: kube-controller-manager, operation: Update}]}}`))
		s.put(s.object("ConfigMap/child", `{metadata: {ownerReferences: [{kind: ConfigMap, name: own, uid: uid}]}}`))
		add := func() { s.put(s.object("ConfigMap/bobs", `{}`)) }
		if duringTheQuestion {
			s.planned = add
		} else {
			add()
		}
		s.want(s.undo(RunOptions{DeletesData: true}, nil), map[string]reason.Code{"shop": reason.HoldsOthers}, "delete own")
		if err := s.client.Tracker().Delete(resourceFor("ConfigMap"), "shop", "bobs"); err != nil {
			t.Fatal(err)
		}
		s.planned = nil
		s.want(s.undo(RunOptions{DeletesData: true}, nil), nil, "delete shop")
	}
}

func TestAServiceStaysIfItWouldTakeOlderEndpointsWithIt(t *testing.T) {
	s := newSite(t)
	s.did("Service/db", "", `{}`)
	s.did("Service/web", "", `{spec: {selector: {app: web}}}`)
	s.put(s.object("Endpoints/db", `{}`))
	s.put(s.object("Endpoints/web", `{}`))
	s.want(s.undo(RunOptions{}, nil), map[string]reason.Code{"db": reason.HoldsOthers}, "delete web")
}

func TestTheRecordOfAFailedUpgradeStaysAfterALaterOne(t *testing.T) {
	s := newSite(t)
	s.did("Secret/"+second, "", `{metadata: {labels: {status: failed}}}`)
	s.put(s.object("Secret/sh.helm.release.v1.shop.v3", `{metadata: {labels: {status: deployed}}}`))
	s.want(s.undo(RunOptions{}, nil), map[string]reason.Code{second: reason.ReleaseNewer})
}

func TestAReplacementGoesOnIfTheAnswerToItsDeletionIsLost(t *testing.T) {
	s := newSite(t)
	s.did("ConfigMap/fixed", `{data: {a: old}}`, "", `{metadata: {uid: new}, data: {a: new}}`)
	s.refuse = func(verb, name string) error {
		switch verb {
		case "update":
			return apierrors.NewInvalid(schema.GroupKind{}, name, nil)
		case "delete":
			_ = s.client.Tracker().Delete(resourceFor("ConfigMap"), "shop", name) // a second request finds nothing
			return &url.Error{Op: "Delete", Err: io.ErrUnexpectedEOF}
		}
		return nil
	}
	s.want(s.undo(RunOptions{}, nil), nil, "create fixed")
}

func TestTheConsentNamesANamespaceThatCannotBeCheckedCompletely(t *testing.T) {
	for _, forbidden := range []bool{false, true} {
		s := newSite(t)
		s.did("Namespace/shop", "", `{}`)
		s.names.PrependReactor("list", "configmaps", func(clienttesting.Action) (bool, runtime.Object, error) {
			return forbidden, nil, apierrors.NewForbidden(schema.GroupResource{Resource: "configmaps"}, "", nil)
		})
		steps, err := s.cluster().Plan(t.Context(), s.steps, PlanOptions{})
		if err != nil || strings.Contains(steps[0].Risk, "not every type can be listed") != forbidden {
			t.Errorf("a type is forbidden: %t; the plan is %+v: %v", forbidden, steps, err)
		}
	}
}
