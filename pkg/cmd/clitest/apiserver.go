package clitest

import (
	"errors"
	"net/http"
	"os"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
)

// APIServer starts the API server of [Cluster] without the lost nodes, and returns the flag that points to it.
func APIServer(t *testing.T, name string, lost ...string) []string {
	t.Helper()
	api := Cluster(t, name)
	api.Remove(apiserver.Nodes, lost...)
	return []string{"--server", api.Start(t)}
}

// Cluster returns an API server for one of discover's test clusters. It serves pods and nodes, and refuses all access into pods.
func Cluster(t *testing.T, name string) *apiserver.Server {
	t.Helper()
	objects, err := os.ReadFile(inModule(t, "pkg/discover/testdata/"+name+"/cluster.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	api := apiserver.New(string(objects))
	api.Answer(apiserver.Pod+"/{way}", func(r *http.Request) (string, error) {
		return "", apierrors.NewForbidden(schema.GroupResource{Resource: "pods"}, r.PathValue("name"), errors.New("nobody gets in"))
	})
	return api
}

// AnswerRevision lets an API server list no namespaces, at the revision of an etcd. That shows a command that the two belong together.
func AnswerRevision(api *apiserver.Server, etcd clientv3.KV) {
	api.Answer("GET /api/v1/namespaces", func(r *http.Request) (string, error) {
		now, err := etcd.Get(r.Context(), "any")
		if err != nil {
			return "", err
		}
		return apiserver.Namespaces.List(now.Header.Revision), nil
	})
}
