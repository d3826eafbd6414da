package past

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo"
	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
)

// server is an API server for a stage, with namespace kube-system and the ConfigMaps of namespace default.
type server struct {
	uid    string
	ahead  int64               // how many revisions it is ahead of the stage's etcd
	mutate func(string) string // its webhook
	faults map[string]int      // the status for a path; 200 means an empty list
	fixed  string              // a text that every update has to keep
}

// serve makes it the API server of the next commands.
func (s *stage) serve(api server) {
	served := apiserver.New(apiserver.Encode(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "kube-system", UID: types.UID(api.uid)}}))
	served.Types = []apiserver.Type{apiserver.Namespaces, stagedType("Configmap")}
	served.Answer("/api/v1/namespaces", func(r *http.Request) (string, error) {
		_, head, err := s.live.Bounds(r.Context())
		return apiserver.Namespaces.List(head + api.ahead), err
	})
	served.Answer("/api/v1/namespaces/default/configmaps/{name}", func(r *http.Request) (string, error) {
		key := "/registry/configmaps/default/" + r.PathValue("name")
		if body, _ := io.ReadAll(r.Body); r.Method == http.MethodPut {
			value := string(body)
			if !strings.Contains(value, api.fixed) {
				return "", apiserver.Error(http.StatusUnprocessableEntity, "field is immutable")
			}
			if r.URL.Query().Has("dryRun") {
				return value, nil
			}
			if api.mutate != nil {
				value = api.mutate(value)
			}
			_, _ = s.raw.Put(r.Context(), key, value)
		}
		stored, err := s.raw.Get(r.Context(), key)
		if err != nil || len(stored.Kvs) == 0 {
			return "", err
		}
		return string(stored.Kvs[0].Value), nil
	})
	for path, code := range api.faults {
		served.Answer("GET "+path, func(*http.Request) (string, error) { return `{"apiVersion": "v1", "kind": "List"}`, refusal(code) })
	}
	s.use(served)
}

func (s *stage) use(api *apiserver.Server) {
	s.reach = append(s.reach[:4:4], "--server", api.Start(s.t), "--cache-dir", s.t.TempDir())
}

// stagedType returns a namespaced type, whose kind is spelled as the stage does.
func stagedType(kind string) apiserver.Type {
	return apiserver.Type{APIVersion: "v1", Kind: kind, Namespaced: true}
}

// refusal returns the error for an HTTP status, or nil if that is none.
func refusal(code int) error {
	if code < http.StatusBadRequest {
		return nil
	}
	return apiserver.Error(code, http.StatusText(code))
}

const ownUID = "namespaces/kube-system"

func TestEtcdOfAnotherCluster(t *testing.T) {
	s := newStage(t)
	const role, settings = "clusterroles/reader", "configmaps/default/settings"
	s.put(role)
	for want, api := range map[string]server{"has another UID": {uid: "other"}, "a restored copy": {uid: ownUID, ahead: 7}, "at revision": {uid: ownUID, ahead: -1}} {
		s.put(settings, `/"data": {"color": "green"}`)
		revert := fmt.Sprint("revert cm/settings -n default --yes --at ", s.remove(role))
		s.put(settings, `/"data": {"color": "red"}`)
		s.serve(api)
		s.says(0, "undelete", "clusterrole reader")
		for _, line := range []string{"undelete clusterrole/reader" + atOnce, "undelete --since 1" + atOnce, revert} {
			if all := s.says(1, line, "not that of your kubeconfig's cluster", want, "--overrule other-cluster"); strings.Contains(all, "--yes") {
				t.Errorf("a hint skips the question:\n%s", all)
			}
		}
		s.want(false, role)
		s.want(true, settings)
		s.says(0, "undelete clusterrole/reader --overrule other-cluster"+atOnce, "the API server is not used")
		s.says(0, revert+" --overrule other-cluster", "is again as it was")
	}

	s.remove(role)
	s.serve(server{uid: ownUID})
	if all := s.says(0, "undelete clusterrole/reader --dry-run"); strings.Contains(all, "is not used") {
		t.Error(all)
	}
	s.remove("namespaces/kube-system")
	s.says(1, "undelete clusterrole/reader --etcd-prefix /registry"+atOnce, "it has no namespace kube-system")
	s.reach = append(s.reach[:4:4], "--server", "http://"+etcdtest.FreeAddr(t), "--cache-dir", t.TempDir()) // it is down
	s.says(0, "undelete clusterrole/reader --etcd-prefix /registry"+atOnce, "it is not known whether this etcd")
}

// Whichever request of the comparison fails, and however, nothing is written until the user insists.
func TestEtcdThatCannotBeCompared(t *testing.T) {
	s := newStage(t)
	const role, settings, list = "clusterroles/reader", "configmaps/default/settings", "/api/v1/namespaces"
	s.put(role)
	for _, path := range []string{list, list + "/kube-system"} {
		for _, code := range []int{http.StatusOK, http.StatusUnauthorized, http.StatusForbidden, http.StatusInternalServerError, http.StatusGatewayTimeout} {
			s.put(settings, `/"data": {"color": "green"}`)
			revert := fmt.Sprint("revert cm/settings -n default --yes --at ", s.remove(role))
			s.put(settings, `/"data": {"color": "red"}`)
			s.serve(server{uid: ownUID, faults: map[string]int{path: code}})
			s.says(1, "undelete clusterrole/reader --dry-run", "--overrule other-cluster")
			s.says(1, "undelete clusterrole/reader"+atOnce, "nothing was changed", "--overrule other-cluster")
			s.says(1, revert)
			s.want(false, role)
			s.want(true, settings)
			s.says(0, "undelete clusterrole/reader --overrule other-cluster"+atOnce, "the API server is not used")
			if path == list {
				s.says(0, revert+" --overrule other-cluster", "is again as it was")
			}
		}
	}
}

func TestKubeconfigThatCannotBeUsed(t *testing.T) {
	s := newStage(t)
	const role, uncompared = "clusterroles/reader", "it is not known whether this etcd is that of your kubeconfig's cluster"
	const config = `{current-context: %q, contexts: [{name: c, context: {cluster: c, user: u}}], clusters: [{name: c, cluster: {server: "https://127.0.0.1:1"}}],
  users: [{name: u, user: {%s}}]}`
	good := s.file("good", fmt.Sprintf(config, "c", ""))
	s.put(role)
	for _, flags := range [][]string{
		{good, "--context", "typo"}, {good, "--cluster", "typo"}, {good, "--user", "typo"}, {os.DevNull, "--context", "typo"},
		{filepath.Join(s.home, "missing")}, {s.home}, {s.file("empty", "")}, {s.file("cut", config[:40])}, {s.file("pod", "kind: Pod\napiVersion: v1")},
		{s.file("no-context", fmt.Sprintf(config, "", ""))}, {s.file("other-context", fmt.Sprintf(config, "gone", ""))},
		{s.file("no-key", fmt.Sprintf(config, "c", "client-certificate: missing.crt, client-key: missing.key"))},
		{s.file("bad-key", fmt.Sprintf(config, "c", "client-certificate-data: AAAA, client-key-data: AAAA"))},
		{s.file("no-plugin", fmt.Sprintf(config, "c", "exec: {apiVersion: client.authentication.k8s.io/v1, interactiveMode: Never, command: ./missing}"))},
	} {
		s.remove(role)
		s.reach = slices.Concat(s.reach[:3], flags, []string{"--cache-dir", t.TempDir()})
		for _, line := range []string{"undelete clusterrole/reader", "undelete --since 1"} {
			s.says(1, line+atOnce, uncompared, "--overrule other-cluster")
		}
		s.want(false, role)
		s.says(0, "undelete", "clusterrole reader") // the list needs no guard
		s.says(0, "undelete clusterrole/reader --overrule other-cluster"+atOnce, uncompared)
	}
	s.reach = []string{s.reach[0], s.reach[1], "--kubeconfig", good, "--context", "typo"}
	s.says(1, "undelete cm/a secret/b --overrule other-cluster"+atOnce, "read the context's namespace")
}

func TestRevertReadsBack(t *testing.T) {
	s := newStage(t)
	const settings, green, red, held = "configmaps/default/settings", `/"data": {"color": "green"}`, `/"data": {"color": "red"}`, `"finalizers": ["example.com/keep"]`
	const counted = `"annotations": {"deployment.kubernetes.io/revision": "%d"}`
	s.put(settings, green, fmt.Sprintf(counted, 1))
	_, at, err := s.live.Bounds(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	object := fmt.Sprint(" cm/settings -n default --at ", at)
	for _, test := range []struct {
		change func()
		mutate []string
		code   int
		says   string
	}{
		{func() { s.put(settings, red, fmt.Sprintf(counted, 2)) }, []string{`"2"`, `"3"`}, 0, "is again as it was"},
		{func() { s.put(settings, red, held) }, nil, 0, "except for its finalizers"},
		{func() { s.put(settings, red) }, []string{"green", "blue"}, 1, "a controller or a webhook has changed it again"},
		{func() { s.mark(settings, red, held) }, nil, 1, "is being deleted, and revert can't stop that; only its content was changed back"},
		{func() {}, nil, 1, "is being deleted, and revert can't stop that; nothing was changed"},
	} {
		test.change()
		s.serve(server{uid: ownUID, mutate: strings.NewReplacer(test.mutate...).Replace})
		if all := s.says(test.code, "revert --yes"+object, test.says); test.code != 0 && strings.Contains(all, "again as it was") {
			t.Error(all)
		}
	}
	s.says(0, "diff"+object, "+  deletionTimestamp")
}

func TestDiffAndRevertAsJSON(t *testing.T) {
	s := newStage(t)
	const settings = "configmaps/default/settings"
	s.put(settings, `/"data": {"color": "green"}`)
	at := s.remove(settings) - 1
	s.put(settings, `/"data": {"color": "red"}`)
	s.serve(server{uid: ownUID})
	for _, step := range []struct {
		line, diff string
		changed    bool
	}{
		{"diff", "+  color: red", false}, {"revert --dry-run", "+  color: green", false}, {"revert --yes", "+  color: green", true},
		{"diff", "", false}, {"revert", "", false},
	} {
		out, _ := s.run(0, strings.Fields(fmt.Sprint(step.line, " cm/settings -n default -o json --at ", at))...)
		var got undo.Comparison
		err := json.Unmarshal([]byte(out), &got)
		if err != nil || got.Revision != at || got.Changed != step.changed || !strings.Contains(got.Diff, step.diff) || (got.Diff == "") != (step.diff == "") {
			t.Errorf("%s: %v in:\n%s", step.line, err, out)
		}
	}
}

func TestRevertLeavesOutWhatCannotChange(t *testing.T) {
	s := newStage(t)
	const settings = "configmaps/default/settings"
	s.put(settings, `/"data": {"address": "old", "color": "green"}`)
	revert := fmt.Sprint("revert cm/settings -n default --at ", s.remove(settings)-1)
	s.put(settings, `"uid": "other"`, `/"data": {"address": "new", "color": "red"}`)
	s.serve(server{uid: ownUID, fixed: `"address":"new"`})
	if all := s.says(1, revert+" --dry-run", "+  color: green", "it can't be changed back: .data.address"); strings.Contains(all, "address: old") {
		t.Error(all)
	}
	s.want(true, settings)
	s.says(1, revert+" --yes", "except for its UID and .data.address",
		"--dry-run", " && kubectl delete configmaps/settings -n default && kubectl etcd undelete configmaps/settings")
	s.says(1, revert+" --yes", "differs only in what can't be changed back: .data.address", "field is immutable")
}
