//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
)

// tabled are the types whose tables have the API server's own columns.
var tabled = strings.Fields(`pods replicationcontrollers deployments.apps replicasets.apps statefulsets.apps daemonsets.apps jobs.batch
	cronjobs.batch services endpoints endpointslices.discovery.k8s.io ingresses.networking.k8s.io networkpolicies.networking.k8s.io
	configmaps secrets serviceaccounts namespaces nodes persistentvolumes persistentvolumeclaims storageclasses.storage.k8s.io events
	events.events.k8s.io roles.rbac.authorization.k8s.io rolebindings.rbac.authorization.k8s.io clusterroles.rbac.authorization.k8s.io
	clusterrolebindings.rbac.authorization.k8s.io horizontalpodautoscalers.autoscaling poddisruptionbudgets.policy
	leases.coordination.k8s.io customresourcedefinitions.apiextensions.k8s.io carts.boutique.example.com`)

// TestAtShowsWhatTheServerShows compares every type with the API server's own answer: whole objects, and
// tables without their ages. Only a real API server has both.
func TestAtShowsWhatTheServerShows(t *testing.T) {
	makeShop(t)
	types := strings.Fields(kubectl(t, "api-resources", "--verbs=list", "-o", "name"))
	types = slices.DeleteFunc(types, func(name string) bool {
		return name == "componentstatuses" || // not stored
			name == "leases.coordination.k8s.io" || // renewed all the time
			name == "clustertrustbundles.certificates.k8s.io" // stored in a different version than the server prefers
	})
	tables := tabled
	if os.Getenv(binaries.ReleaseEnv) != "" { // at has the fields and the columns of the newest Kubernetes
		types = slices.DeleteFunc(types, func(name string) bool { return name == "csinodes.storage.k8s.io" })
		tables = strings.Fields("pods deployments.apps services configmaps secrets")
	}
	script := fmt.Sprintf("kubectl get -A %s -o yaml; kubectl get -A %s -o wide", strings.Join(types, ","), strings.Join(tables, ","))
	ages, spaces := regexp.MustCompile(`\b(\d+[ydhms])+\b`), regexp.MustCompile(` +`)
	lines := func(r result) []string {
		r.wantExit(t, 0)
		objects, tables, _ := strings.Cut(r.stdout, "\nNAMESPACE ")
		return strings.Split(objects+spaces.ReplaceAllString(ages.ReplaceAllString(tables, "AGE"), " "), "\n")
	}
	var diff string
	for range 6 { // something may change in between
		now := exec.Command("sh", "-c", script)
		now.Env = append(os.Environ(), "KUBECONFIG="+shared.Kubeconfig())
		want := lines(finish(t, now, []string{"now"}))
		var newest struct {
			Metadata struct{ ResourceVersion string }
		}
		if err := json.Unmarshal([]byte(kubectl(t, "get", "--raw", "/api/v1/namespaces")), &newest); err != nil {
			t.Fatal(err)
		}
		got := lines(run(t, slices.Concat([]string{"at", newest.Metadata.ResourceVersion}, certFlags(), []string{"--", "sh", "-c", script})...))
		if len(want) < 5000 {
			t.Fatalf("only %d lines", len(want))
		}
		if diff = cmp.Diff(want, got); diff == "" {
			return
		}
	}
	t.Errorf("-API server +at:\n%s", diff)
}
