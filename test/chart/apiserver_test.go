//go:build tools && unix

package chart

import (
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
)

// kubeconfig starts an API server with the pods and nodes of one of discover's test clusters, in which edits are
// replaced (old, new, …). It returns the path of a kubeconfig that calls the cluster by a name.
func kubeconfig(t *testing.T, cluster, name string, edits ...string) string {
	t.Helper()
	api := apiserver.New(
		strings.NewReplacer(edits...).Replace(read(t, "../../pkg/discover/testdata/"+cluster+"/cluster.yaml")),
		`{apiVersion: v1, kind: Namespace, metadata: {name: kube-system, uid: "`+clusterUID+`"}}`,
	)
	api.Types = append(api.Types, apiserver.Type{APIVersion: "apps/v1", Kind: "DaemonSet", Namespaced: true})
	api.Page("GET /version", `{"major": "1", "minor": "37", "gitVersion": "v1.37.2"}`)                 // helm asks before it installs
	api.Page("GET /api/v1/namespaces/minio/services/minio", `{"apiVersion": "v1", "kind": "Service"}`) // a store
	for namespace, args := range map[string]string{
		"storing": `"--store-node-files=true"`, "refusing": `"--node-files=false"`, "older": `"run"`, // 14088875 wrote --node-files
		"protected": `"--archive", "` + location + `", "--archive-name", "prod", "--recipient", "` + recipient + `", "--keep-monthly", "12", "--sign-key", "/key"`,
		"apart":     `"--node-files=true", "--node-files-recipient", "` + recipient + `"`,
	} {
		api.Page("GET /apis/apps/v1/namespaces/"+namespace+"/daemonsets/"+release,
			`{"apiVersion": "apps/v1", "kind": "DaemonSet", "spec": {"template": {"spec": {"containers": [{"args": [`+args+`]}],
				"volumes": [{"name": "sign-key", "secret": {"secretName": "sign"}}]}}}}`)
	}
	return apiserver.Kubeconfig(t, name, api.Start(t))
}
