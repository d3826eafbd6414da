package apiwrite

import (
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	validation "k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/dynamic/fake"
	"k8s.io/client-go/kubernetes/scheme"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
)

func TestServiceKeepsWhatIsFree(t *testing.T) {
	invalid := func(path string) error {
		cause := validation.Invalid(validation.NewPath(path), "", "already allocated")
		return apierrors.NewInvalid(schema.GroupKind{Kind: "Service"}, "web", validation.ErrorList{cause})
	}
	const ip, port, health = "10.96.0.7", "30080", "30081"
	taken := map[string]error{
		ip: invalid("spec.clusterIPs"), port: invalid("spec.ports[0].nodePort"),
		health: apierrors.NewInternalError(errors.New("failed to allocate requested HealthCheck NodePort 30081: provided port is already allocated")),
	}
	old, err := registry.Decode(registrytest.Stored(t, &corev1.Service{Spec: corev1.ServiceSpec{
		ClusterIP: ip, ClusterIPs: []string{ip}, HealthCheckNodePort: 30081, Ports: []corev1.ServicePort{{Port: 80, NodePort: 30080}},
	}}))
	if err != nil {
		t.Fatal(err)
	}
	create := func(refuse func(sent string) error) (string, error) {
		client, sent := fake.NewSimpleDynamicClient(scheme.Scheme), ""
		client.PrependReactor("create", "services", func(action clienttesting.Action) (bool, runtime.Object, error) {
			sent = fmt.Sprint(action.(clienttesting.CreateAction).GetObject())
			return true, old, refuse(sent)
		})
		_, err := Create(t.Context(), client.Resource(corev1.SchemeGroupVersion.WithResource("services")).Namespace("shop"), old, Options{})
		return sent, err
	}
	for _, test := range []struct{ taken, kept []string }{
		{nil, []string{ip, port, health}}, {[]string{ip}, []string{port, health}}, {[]string{port}, []string{ip}},
		{[]string{health}, []string{ip}}, {[]string{ip, port}, nil},
	} {
		sent, err := create(func(sent string) error {
			for _, use := range test.taken {
				if strings.Contains(sent, use) {
					return taken[use]
				}
			}
			return nil
		})
		if err != nil || slices.ContainsFunc(test.kept, func(use string) bool { return !strings.Contains(sent, use) }) {
			t.Errorf("with %v taken: got %s, %v; want that it keeps %v", test.taken, sent, err, test.kept)
		}
	}
	webhookIsDown := func(string) error { return apierrors.NewInternalError(errors.New("failed calling webhook")) }
	if sent, err := create(webhookIsDown); err == nil || !strings.Contains(sent, ip) {
		t.Errorf("a failure that may pass has cost the address: %s, %v", sent, err)
	}
}

func decode(t *testing.T, text string) *unstructured.Unstructured {
	t.Helper()
	object := &unstructured.Unstructured{}
	if err := object.UnmarshalJSON([]byte(text)); err != nil {
		t.Fatal(err)
	}
	return object
}

// answering returns a client whose requests are answered by refuse, and the verbs and bodies of those that it accepts.
func answering(refuse func(request string) error) (dynamic.ResourceInterface, *[]string) {
	client, accepted := fake.NewSimpleDynamicClient(runtime.NewScheme()), &[]string{}
	client.PrependReactor("*", "*", func(action clienttesting.Action) (bool, runtime.Object, error) {
		object, body := &unstructured.Unstructured{}, []byte(nil)
		switch action := action.(type) {
		case clienttesting.PatchAction:
			body = action.GetPatch()
		case clienttesting.CreateAction:
			object = action.GetObject().(*unstructured.Unstructured)
			body, _ = object.MarshalJSON()
		}
		request := action.GetVerb() + " " + action.GetSubresource() + string(body)
		err := refuse(request)
		if err == nil {
			*accepted = append(*accepted, request)
		}
		return true, object, err
	})
	return client.Resource(schema.GroupVersionResource{Version: "v1", Resource: "things"}), accepted
}

func forbidden(text string) error {
	return apierrors.NewForbidden(schema.GroupResource{}, "a", errors.New(text))
}

func TestCopyLeavesOutWhatIsRefused(t *testing.T) {
	const owned = `"metadata": {"name": "a", "ownerReferences": [{"uid": "owner", "controller": true, "blockOwnerDeletion": true}]}`
	invalid := apierrors.NewInvalid(schema.GroupKind{}, "a", nil)
	for part, test := range map[string]struct {
		object  string
		refusal error
	}{
		"blockOwnerDeletion":  {`"apiVersion": "apps/v1", "kind": "ReplicaSet"`, forbidden("cannot set blockOwnerDeletion if an ownerReference refers to")},
		"ephemeralContainers": {`"apiVersion": "v1", "kind": "Pod", "spec": {"ephemeralContainers": [{}]}`, invalid},
		"status":              {`"apiVersion": "example.com/v1", "kind": "Widget", "status": {"old": 1}`, invalid},
	} {
		object := decode(t, "{"+test.object+", "+owned+"}")
		client, accepted := answering(func(request string) error {
			if strings.Contains(request, part) {
				return test.refusal
			}
			return nil
		})
		_, createErr := Create(t.Context(), client, object, Options{WithStatus: true})
		if err := errors.Join(createErr, SetOwners(t.Context(), client, object)); err != nil {
			t.Errorf("%s: %v", part, err)
		}
		for _, request := range *accepted {
			if !strings.Contains(request, `"controller":true`) || strings.Contains(request, "blockOwnerDeletion") == (part == "blockOwnerDeletion") {
				t.Errorf("%s: the owner is wrong in %s", part, request)
			}
		}
		client, _ = answering(func(string) error { return test.refusal })
		if _, err := Create(t.Context(), client, object, Options{WithStatus: true}); !errors.Is(err, test.refusal) {
			t.Errorf("%s: a refusal for another reason gives %v", part, err)
		}
	}
}

func TestRestoreStatus(t *testing.T) {
	const widget = `{"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "a", "uid": "new"}%s}`
	old := decode(t, fmt.Sprintf(widget, `, "status": {"id": "net-1", "observedGeneration": 7, "conditions": [{"observedGeneration": 7}]}`))
	client, accepted := answering(func(string) error { return nil })
	made, err := Create(t.Context(), client, old, Options{WithStatus: true})
	if err := errors.Join(err, RestoreStatus(t.Context(), client, made, old)); err != nil || len(*accepted) != 1 {
		t.Errorf("without a subresource, the creation is enough: %q, %v", *accepted, err)
	}
	err = RestoreStatus(t.Context(), client, decode(t, fmt.Sprintf(widget, "")), old)
	const want = `patch status{"metadata":{"uid":"new"},"status":{"conditions":[{"observedGeneration":0}],"id":"net-1","observedGeneration":0}}`
	if err != nil || !slices.Contains(*accepted, want) {
		t.Errorf("got %q, %v", *accepted, err)
	}
}

func TestNoRefusalShowsAValue(t *testing.T) {
	encode := base64.StdEncoding.EncodeToString
	secret := decode(t, fmt.Sprintf(`{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "a"}, "data": {"a": %q, "b": %q, "c": %q}}`,
		encode([]byte("hunter2hunter2")), encode([]byte("first-line\nsecond-line")), encode([]byte("471"))))
	const policy, webhook = "ValidatingAdmissionPolicy 'weak' with binding 'weak' denied request: ", `admission webhook "weak" denied the request: `
	for message, hidden := range map[string]string{
		"weak: hunter2hunter2":                      "hunter2",
		"weak: " + encode([]byte("hunter2hunter2")): "aHVudG",
		"it begins with hunter2h":                   "hunter2",
		`weak: "first-line\nsecond-line"`:           "second",
		"the PIN 471 is too short":                  "471",
		"the label team is missing":                 "",
	} {
		for _, origin := range []string{policy, webhook} {
			client, _ := answering(func(string) error { return forbidden(origin + message) })
			_, createErr := Create(t.Context(), client, secret, Options{})
			for _, err := range []error{createErr, SetOwners(t.Context(), client, secret)} {
				right := strings.Contains(err.Error(), message)
				if hidden != "" {
					right = !strings.Contains(err.Error(), hidden)
				}
				if !right || !strings.Contains(err.Error(), origin) || !apierrors.IsForbidden(err) {
					t.Errorf("%s: got %v", message, err)
				}
			}
		}
	}
}

func TestWhatMayPass(t *testing.T) {
	for _, err := range []error{
		apierrors.NewInternalError(errors.New("etcdserver: leader changed")), apierrors.NewTooManyRequests("", 0), apierrors.NewServiceUnavailable(""),
		&url.Error{Err: errors.New("EOF")},
	} {
		if !MayPass(err) {
			t.Errorf("%v may pass", err)
		}
	}
	for _, err := range []error{nil, forbidden(""), apierrors.NewAlreadyExists(schema.GroupResource{}, "a"), &meta.NoKindMatchError{}} {
		if MayPass(err) {
			t.Errorf("%v doesn't pass", err)
		}
	}
}
