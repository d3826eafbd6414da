package sweep

import (
	"context"
	"net/http"
	"path"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver"
	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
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
	ports map[string]string // from a pod's port to the one on loopback
	words *strings.Replacer
}

func (a apiServer) handler() http.Handler {
	api := apiserver.New()
	api.Types, api.Read = []apiserver.Type{apiserver.Namespaces, apiserver.ConfigMaps}, a.read
	api.NoWebSocket = true
	api.Page("/version", `{"major": "1", "minor": "34", "gitVersion": "v1.34.0"}`)
	api.Page("/readyz", "ok")
	api.Page("/readyz/", "ok")
	api.Page("/metrics", "apiserver_storage_objects{resource=\"pods\"} 2\n")
	api.ReviewAccess(func(*authorizationv1.ResourceAttributes) bool { return true })
	api.ForwardPorts(func(port string) string { return apiserver.Loopback(a.ports[port]) })
	for _, pattern := range apiserver.ObjectPaths() {
		api.Answer("POST "+pattern, a.write)
		api.Answer("PUT "+pattern, a.write)
		api.Answer("DELETE "+pattern, func(r *http.Request) (string, error) { return a.remove(r.Context(), apiserver.QueryOf(r)) })
		api.Answer("PATCH "+pattern, func(r *http.Request) (string, error) { // only agent uninstall patches, to stop the pods
			return a.remove(r.Context(), apiserver.Query{Resource: "pods", Namespace: metav1.NamespaceSystem, Name: agentPod})
		})
	}
	return api
}

func (a apiServer) read(ctx context.Context, q apiserver.Query) (objects []string, revision int64, err error) {
	request := &pb.RangeRequest{Key: []byte(keyOf(q.Resource, q.Namespace, q.Name)), Serializable: true}
	if q.Name == "" {
		request.Key = append(request.Key, '/')
		request.RangeEnd = []byte(clientv3.GetPrefixRangeEnd(string(request.Key)))
	}
	found, err := a.etcd.Range(ctx, request)
	if err != nil {
		return nil, 0, err
	}
	for _, kv := range found.Kvs {
		objects = append(objects, a.words.Replace(string(kv.Value)))
	}
	return objects, found.Header.Revision, nil
}

func (a apiServer) remove(ctx context.Context, q apiserver.Query) (string, error) {
	_, err := a.etcd.DeleteRange(ctx, &pb.DeleteRangeRequest{Key: []byte(keyOf(q.Resource, q.Namespace, q.Name))})
	return "{}", err
}

func (a apiServer) write(r *http.Request) (string, error) {
	o, err := apiserver.Decode[Object](r)
	if err != nil {
		return "", err
	}
	if o.GetName() == "" { // garbage, which is collected at once
		o.SetName(o.GetGenerateName() + "a")
	} else if !r.URL.Query().Has("dryRun") {
		err = put(r.Context(), a.etcd, o)
	}
	return a.words.Replace(apiserver.Encode(o)), err
}
