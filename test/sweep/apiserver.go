package sweep

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path"
	"strconv"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
)

const (
	reviews = "selfsubjectaccessreviews"
	garbage = "/kube-system/configmaps" // where undelete creates objects for the garbage collector
)

// Object is an object of Kubernetes.
type Object interface {
	runtime.Object
	metav1.Object
}

func keyOf(resource, namespace, name string) string {
	if resource == "nodes" {
		resource = "minions"
	}
	return path.Join("/registry", resource, namespace, name)
}

// apiServer serves the objects in an etcd, and forwards the ports of pods. Its only controller makes an agent's pod.
type apiServer struct {
	etcd  *etcdserver.EtcdServer
	ports map[int]int // from a pod's port to the one on loopback
	words *strings.Replacer
}

func (a apiServer) handler() http.Handler {
	mux := http.NewServeMux()
	for pattern, text := range map[string]string{
		"/api": `{"versions": ["v1"]}`, "/apis": "{}", "/version": `{"major": "1", "minor": "34", "gitVersion": "v1.34.0"}`,
		"/readyz": "ok", "/readyz/": "ok", "/metrics": "apiserver_storage_objects{resource=\"pods\"} 2\n",
		"/api/v1": `{"groupVersion": "v1", "resources": [{"name": "namespaces", "kind": "Namespace", "verbs": ["get", "list"]},
			{"name": "configmaps", "kind": "ConfigMap", "namespaced": true, "verbs": ["get", "list"]}]}`,
		"/apis/authorization.k8s.io/v1/" + reviews: `{"status": {"allowed": true}}`,
	} {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, _ *http.Request) { answer(w, http.StatusOK, text) })
	}
	mux.Handle("/api/v1/namespaces/{namespace}/pods/{name}/portforward", clitest.ForwardPorts(func(port int) int { return a.ports[port] }))
	for _, place := range []string{"/api/v1", "/api/v1/namespaces/{namespace}", "/apis/{group}/v1", "/apis/{group}/v1/namespaces/{namespace}"} {
		mux.HandleFunc(place+"/{resource}", a.serve)
		mux.HandleFunc(place+"/{resource}/{name}", a.serve)
	}
	return mux
}

func answer(w http.ResponseWriter, code int, text string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_, _ = io.WriteString(w, text) // the client may be gone
}

func answerError(w http.ResponseWriter, err *apierrors.StatusError) {
	status := err.Status()
	status.APIVersion, status.Kind = "v1", "Status"
	answer(w, int(status.Code), encode(&status))
}

func encode(o runtime.Object) string {
	kinds, _, err := scheme.Scheme.ObjectKinds(o)
	if err != nil {
		panic(err)
	}
	o.GetObjectKind().SetGroupVersionKind(kinds[0])
	text, _ := json.Marshal(o) // it is a type of the scheme
	return string(text)
}

func (a apiServer) serve(w http.ResponseWriter, r *http.Request) {
	resource, name := r.PathValue("resource"), r.PathValue("name")
	switch text, err := a.do(r, keyOf(resource, r.PathValue("namespace"), name)); {
	case err != nil:
		answerError(w, apierrors.NewInternalError(err))
	case text == "":
		answerError(w, apierrors.NewNotFound(schema.GroupResource{Resource: resource}, name))
	default:
		answer(w, http.StatusOK, a.words.Replace(text))
	}
}

// do returns the answer to a request, or "" if the object doesn't exist.
func (a apiServer) do(r *http.Request, key string) (string, error) {
	switch {
	case r.Method == http.MethodPost, r.Method == http.MethodPut:
		return a.write(r)
	case r.Method == http.MethodPatch: // only agent uninstall patches, to stop the pods
		return "{}", a.remove(r.Context(), keyOf("pods", metav1.NamespaceSystem, agentPod))
	case r.Method == http.MethodDelete:
		return "{}", a.remove(r.Context(), key)
	case r.PathValue("name") == "":
		return a.list(r, key+"/")
	}
	found, err := a.etcd.Range(r.Context(), &pb.RangeRequest{Key: []byte(key), Serializable: true})
	if err != nil || len(found.Kvs) == 0 {
		return "", err
	}
	return string(found.Kvs[0].Value), nil
}

func (a apiServer) remove(ctx context.Context, key string) error {
	_, err := a.etcd.DeleteRange(ctx, &pb.DeleteRangeRequest{Key: []byte(key)})
	return err
}

func (a apiServer) write(r *http.Request) (string, error) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return "", err
	}
	decoded, err := runtime.Decode(scheme.Codecs.UniversalDeserializer(), body)
	if err != nil {
		return "", err
	}
	o := decoded.(Object)
	if o.GetName() == "" { // garbage, which is collected at once
		o.SetName(o.GetGenerateName() + "a")
	} else if !r.URL.Query().Has("dryRun") {
		err = put(r.Context(), a.etcd, o)
	}
	return encode(o), err
}

func (a apiServer) list(r *http.Request, prefix string) (string, error) {
	selector, err := labels.Parse(r.URL.Query().Get("labelSelector"))
	if err != nil {
		return "", err
	}
	found, err := a.etcd.Range(r.Context(), &pb.RangeRequest{Key: []byte(prefix), RangeEnd: []byte(clientv3.GetPrefixRangeEnd(prefix)), Serializable: true})
	if err != nil {
		return "", err
	}
	var items []string
	var kind metav1.TypeMeta // a typed client needs none
	for _, kv := range found.Kvs {
		var o metav1.PartialObjectMetadata
		if err := json.Unmarshal(kv.Value, &o); err != nil {
			return "", err
		}
		kind = metav1.TypeMeta{APIVersion: o.APIVersion, Kind: o.Kind + "List"}
		if selector.Matches(labels.Set(o.Labels)) {
			items = append(items, string(kv.Value))
		}
	}
	return fmt.Sprintf(`{"apiVersion": %q, "kind": %q, "metadata": {"resourceVersion": %q}, "items": [%s]}`,
		kind.APIVersion, kind.Kind, strconv.FormatInt(found.Header.Revision, 10), strings.Join(items, ",")), nil
}
