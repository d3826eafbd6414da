package cmd

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
)

// kubeconfigOf writes a kubeconfig with a context for each server. Its current context doesn't exist.
func kubeconfigOf(t *testing.T, servers map[string]string) []string {
	t.Helper()
	var contexts, clusters []string
	for name, server := range servers {
		contexts = append(contexts, fmt.Sprintf("{name: %s, context: {cluster: %[1]s}}", name))
		clusters = append(clusters, fmt.Sprintf("{name: %s, cluster: {server: %q}}", name, server))
	}
	path := filepath.Join(t.TempDir(), "config")
	text := fmt.Sprintf("{current-context: gone, contexts: [%s], clusters: [%s]}", strings.Join(contexts, ","), strings.Join(clusters, ","))
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return []string{"--kubeconfig", path}
}

func TestStatusOfAllContexts(t *testing.T) {
	member := etcdtest.Start(t, 1, etcdtest.Options{Plain: true}).Members[0]
	pod := runningPod("etcd-node0", map[string]string{"component": "etcd", "tier": "control-plane"}, corev1.PodSpec{Containers: []corev1.Container{{
		Name: "etcd", Command: []string{"etcd", "--name=" + member.Name, "--listen-client-urls=" + member.ClientURL},
	}}})
	pod.Annotations = map[string]string{corev1.MirrorPodAnnotationKey: "hash"}
	managed := apiserver.New(`{apiVersion: v1, kind: Node, metadata: {name: a, labels: {eks.amazonaws.com/nodegroup: a}}}`).Start(t)
	servers := map[string]string{"prod": servePods(t, pod)[1], "cloud": managed}

	if code, out, errOut := upkeep(t.Context(), "status --all-contexts --skip-backup --fail-on warning", kubeconfigOf(t, servers)); code != cli.ExitOK {
		t.Errorf("a managed cluster is no failure, but the exit code is %d:\n%s%s", code, out, errOut)
	}

	expired := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) }))
	defer expired.Close()
	for _, test := range []struct {
		flags   string
		servers map[string]string
		code    int
		says    string
	}{
		{"", map[string]string{"prod": servers["prod"], "old": expired.URL}, cli.ExitFindings, "the login has failed"},
		{"", map[string]string{"prod": servers["prod"], "wrong": "http://[nothing"}, cli.ExitOK, "1 of 2 clusters"},
		{"", map[string]string{"cloud": managed, "wrong": "http://[nothing"}, cli.ExitFindings, "no cluster could be asked"},
		{"--fail-on never", map[string]string{"old": expired.URL}, cli.ExitOK, "no cluster could be asked"},
	} {
		code, out, errOut := upkeep(t.Context(), "status --all-contexts --skip-backup "+test.flags, kubeconfigOf(t, test.servers))
		if code != test.code || !strings.Contains(out, test.says) {
			t.Errorf("%+v: exit code %d:\n%s%s", test, code, out, errOut)
		}
	}

	servers["refuses"], servers["wrong"] = "http://"+etcdtest.FreeAddr(t), "http://[nothing"
	reach := kubeconfigOf(t, servers)
	code, out, errOut := upkeep(t.Context(), "status --all-contexts -o json", reach)
	var list struct {
		Items []struct {
			Context, Provider string
			Verdict           struct{ Level string }
		}
	}
	if err := json.Unmarshal([]byte(out), &list); err != nil || code != cli.ExitFindings {
		t.Fatalf("exit code %d, %v:\n%s%s", code, err, out, errOut)
	}
	var rows []string
	for _, item := range list.Items {
		rows = append(rows, strings.TrimSpace(item.Context+": "+item.Verdict.Level+" "+item.Provider))
	}
	if want := []string{"refuses: critical", "wrong: not measured", "prod: ok", "cloud: not measured EKS"}; !slices.Equal(rows, want) {
		t.Errorf("%q, want %q", rows, want)
	}
	_, out, _ = upkeep(t.Context(), "status --all-contexts", reach)
	if want := "kubectl etcd status --kubeconfig " + reach[1] + " --context refuses\n"; !strings.HasSuffix(out, want) {
		t.Errorf("it doesn't end with %q:\n%s", want, out)
	}
	for _, flag := range []string{"--context prod", "--relay", "--helper", "--ssh a", "--as b", "--on-node", "-n a"} {
		if code, _, errOut := upkeep(t.Context(), "status --all-contexts "+flag, reach); code != cli.ExitUsage {
			t.Errorf("%s: exit code %d: %s", flag, code, errOut)
		}
	}
}

// No server answers before all were asked, so the rows would time out if the contexts took turns.
func TestContextsAreAskedSideBySide(t *testing.T) {
	t.Parallel()
	const count = 50
	var waiting sync.WaitGroup
	waiting.Add(count)
	all := make(chan struct{})
	go func() { waiting.Wait(); close(all) }()
	managed, servers := apiserver.New(`{apiVersion: v1, kind: Node, metadata: {name: a, labels: {eks.amazonaws.com/nodegroup: a}}}`), map[string]string{}
	for i := range count {
		arrived := sync.OnceFunc(waiting.Done)
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			arrived()
			select {
			case <-all:
				managed.ServeHTTP(w, r)
			case <-r.Context().Done():
			}
		}))
		t.Cleanup(server.Close)
		servers[fmt.Sprint("c", i)] = server.URL
	}
	code, out, errOut := upkeep(t.Context(), "status --all-contexts --timeout 30s", kubeconfigOf(t, servers))
	if code != cli.ExitFindings || strings.Count(out, "EKS hides its etcd") != count {
		t.Errorf("exit code %d:\n%s%s", code, out, errOut)
	}
}
