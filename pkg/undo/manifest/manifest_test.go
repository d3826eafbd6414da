package manifest

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

func configMap(name string) string {
	return "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: " + name + "\n"
}

// manifestRead returns the names as a user would write them.
func manifestRead(t *testing.T, r *Reader, sources ...string) (string, error) {
	t.Helper()
	names, err := r.Read(t.Context(), sources)
	var shown []string
	for _, n := range names {
		shown = append(shown, strings.Replace(n.String(), " in namespace ", "@", 1))
	}
	return strings.Join(shown, " "), err
}

func TestForms(t *testing.T) {
	const a = `{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}, "data": {"text": "\ud83d\ude00 \/ &x *x"}}`
	const typed = `{"items": [{"metadata": {"name": "a", "namespace": "shop"}}], "apiVersion": "apps/v1", "kind": "DeploymentList"}`
	const mixed = `{apiVersion: v1, kind: List, items: [{apiVersion: v1, kind: Secret, metadata: {name: a}}]}`
	for _, test := range []struct{ manifest, want string }{
		{a, "configmap/a"},
		{a + "\n" + a, "configmap/a configmap/a"},
		{a + "\n--- # b\n" + configMap("b"), "configmap/a configmap/b"},
		{"# off\n---\n---\n" + configMap("a"), "configmap/a"},
		{"# Gr\xfc\xdfe, in Windows-1252\n" + configMap("a"), "configmap/a"},
		{typed, "deployment.apps/a@shop"},
		{mixed, "secret/a"},
		{`{apiVersion: x.io/v1, kind: AllowList, metadata: {name: a}}`, "allowlist.x.io/a"},
		{"kind: Job\nmetadata: {generateName: a-}\n---\n" + configMap("b"), "configmap/b"},
	} {
		if got, err := manifestRead(t, &Reader{In: strings.NewReader(test.manifest)}, "-"); got != test.want || err != nil {
			t.Errorf("%s\ngives %q, %v", test.manifest, got, err)
		}
	}
}

func TestErrors(t *testing.T) {
	needs.Time(t, "its input is large")
	const small = `{"kind":"A","metadata":{"name":"a"}}`
	repeats := configMap("a") + "a: &a " + strings.Repeat("x", 1<<20) + "\nb: [*a, *a, *a, *a, *a]"
	large := strings.Repeat("x", maxObject)
	for _, test := range []struct{ manifest, want string }{
		{"# off\n", "-: it names no object"},
		{"k\x00i\x00n\x00d\x00", "UTF-16 without a byte order mark"},
		{repeats, "aliases expand to more than 4 MiB"},
		{small + "\n" + repeats, "aliases expand to more than 4 MiB"},
		{configMap("a") + "---\nkind: Secret\ndata: hunter2: x\n", "document 2 is not a Kubernetes object in YAML or JSON: see line 7"},
		{configMap("a") + "---\nmetadata: {name: hunter2}\n", "document 2 is not a Kubernetes object in YAML or JSON: see line 6"},
		{"kind: Secret\nmetadata: {name: hunter2/a}\n", "document 1 has no valid name: see line 1"},
		{"kind: Secret\nmetadata: [hunter2]\n", "document 1 is not a Kubernetes object"},
		{configMap("a") + "--- hunter2\n", "document 1 is not a Kubernetes object"},
		{configMap("a") + "data: {a: " + large + "}", "more than 4 MiB"},
		{small + `{"data": "` + large + `"}`, "more than 4 MiB"},
		{strings.Repeat(small, maxObjects+1), "more than 200000 objects"},
	} {
		_, err := manifestRead(t, &Reader{In: strings.NewReader(test.manifest)}, "-")
		if err == nil || !strings.Contains(err.Error(), test.want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%.80s\ngives %v, want %s", test.manifest, err, test.want)
		}
	}
}

func TestFolders(t *testing.T) {
	dir := t.TempDir()
	in := func(name string) string { return filepath.Join(dir, name) }
	for name, text := range map[string]string{
		"a.yaml": configMap("a"), "off.yml": "# off\n", "README.md": "no manifest", "values.yaml": "- 1\n", "kustomization.yaml": "namespace: shop\n",
		"more/b.yaml": configMap("b"), "more/deep/c.json": configMap("c"), ".git/config": "",
	} {
		if err := errors.Join(os.MkdirAll(filepath.Dir(in(name)), 0o700), os.WriteFile(in(name), []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	flat := &Reader{}
	if got, err := manifestRead(t, flat, dir); got != "configmap/a" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
	if !slices.Equal(flat.Subfolders, []string{in("more")}) || !slices.Equal(flat.Kustomizations, []string{dir}) {
		t.Errorf("%+v", flat)
	}
	if len(flat.Skipped) != 1 || !strings.HasPrefix(flat.Skipped[0].Error(), in("values.yaml")) {
		t.Errorf("%+v", flat)
	}
	for source, want := range map[string]string{
		dir: "configmap/a configmap/b configmap/c", in("*/b.y?ml"): "configmap/b", in("a.yaml") + "," + in("more/deep"): "configmap/a configmap/c",
	} {
		if got, err := manifestRead(t, &Reader{Recursive: true}, source); got != want || err != nil {
			t.Errorf("%s: %s, %v", source, got, err)
		}
	}
	for _, source := range []string{in("values.yaml"), in("none.yaml"), in("[")} {
		if _, err := manifestRead(t, &Reader{}, in("a.yaml"), source); err == nil || !strings.HasPrefix(err.Error(), source+": ") {
			t.Errorf("%s: %v", source, err)
		}
	}
}

func TestURL(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/app.yaml" {
			http.NotFound(w, r)
			return
		}
		_, _ = io.WriteString(w, configMap("a"))
	}))
	defer server.Close()
	if got, err := manifestRead(t, &Reader{Namespace: "shop"}, server.URL+"/app.yaml"); got != "configmap/a@shop" || err != nil {
		t.Errorf("%s, %v", got, err)
	}
	_, err := manifestRead(t, &Reader{}, server.URL+"/other?token=hunter2")
	if err == nil || err.Error() != server.URL+"/other: the server answers with the status 404" {
		t.Error(err)
	}
}

func TestFolderWithADocumentThatIsNoObject(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "app.yaml"), []byte("metadata: {name: a}\n---\n"+configMap("b")), 0o600); err != nil {
		t.Fatal(err)
	}
	r := &Reader{}
	if got, err := manifestRead(t, r, dir); got != "configmap/b" || err != nil || len(r.Skipped) != 1 {
		t.Errorf("%s, %v, skipped: %v", got, err, r.Skipped)
	}
}
