//go:build release

package release

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

func readFile(t *testing.T, path ...string) []byte {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return content
}

// ownIndex returns a repository with this one's folder of plugins.
func ownIndex(t *testing.T) krewIndex {
	t.Helper()
	index := newIndex(t)
	if err := os.CopyFS(filepath.Join(index.dir, "plugins"), os.DirFS(filepath.Join(root, "plugins"))); err != nil {
		t.Fatal(err)
	}
	index.git(t, "config", "user.name", "test")
	index.git(t, "config", "user.email", "test@example.com")
	index.git(t, "add", ".")
	index.git(t, "commit", "--quiet", "-m", "plugins")
	return index
}

// list does what the workflow does after a release.
func (i krewIndex) list(t *testing.T, manifest string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "krew-manifest.yaml")
	if err := os.WriteFile(file, []byte(manifest), 0o600); err != nil {
		t.Fatal(err)
	}
	script, err := filepath.Abs("index.sh")
	if err != nil {
		t.Fatal(err)
	}
	command(t, nil, "env", "--chdir", i.dir, script, file)
}

// The commands of docs/install.md install a release from this repository, and upgrade it to the next one.
func TestOwnIndex(t *testing.T) {
	first := olderArchive(t)
	files := http.NewServeMux()
	files.Handle("/"+version+"/", http.StripPrefix("/"+version+"/", http.FileServer(http.Dir(dist))))
	files.HandleFunc("/"+older+"/", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(first) })
	server := httptest.NewServer(files)
	defer server.Close()

	index := ownIndex(t)
	k := newKrew(t, "KREW_DEFAULT_INDEX_URI="+ownIndex(t).dir)
	k.kubectl(t, "krew", "update")
	documented := func(verb string) {
		line := regexp.MustCompile(`(?m)^kubectl krew ` + verb + ` [^#\n]+`).Find(readFile(t, root, "docs/install.md"))
		if line == nil {
			t.Fatalf("docs/install.md lacks kubectl krew %s", verb)
		}
		k.kubectl(t, strings.Fields(regexp.MustCompile(`https://\S+`).ReplaceAllLiteralString(string(line), index.dir))[1:]...)
	}
	documented("index add")
	index.list(t, olderManifest(t, server.URL))
	documented("install")
	k.wantVersion(t, older)
	if found := k.kubectl(t, "krew", "search", "etcd"); !strings.Contains(found, "etcd/etcd") {
		t.Errorf("search says %s", found)
	}

	index.list(t, newerManifest(t, server.URL))
	documented("upgrade")
	k.wantVersion(t, version)
}

func TestIndexListsTheHighestRelease(t *testing.T) {
	index := ownIndex(t)
	manifestOf := func(tag string) string { return strings.ReplaceAll(string(readFile(t, manifestFile())), version, tag) }
	for _, step := range []struct{ tag, listed string }{
		{"v9.9.0", "v9.9.0"}, {"v9.10.0-rc.1", "v9.9.0"}, {"v9.10.0", "v9.10.0"}, {"v9.10.0", "v9.10.0"}, {"v9.9.1", "v9.10.0"},
	} {
		index.list(t, manifestOf(step.tag))
		for _, file := range []string{"plugins/etcd.yaml", "krew-manifest.yaml"} {
			if got := command(t, nil, "git", "-C", index.dir, "show", "HEAD:"+file); got != manifestOf(step.listed) {
				t.Errorf("after %s, %s is not the manifest of %s:\n%s", step.tag, file, step.listed, got)
			}
		}
	}
}

func TestManifestHasTheTextsOfARelease(t *testing.T) {
	var committed manifest
	content := readFile(t, root, "krew-manifest.yaml")
	if err := yaml.Unmarshal(content, &committed); err != nil {
		t.Fatal(err)
	}
	if built := readManifest(t).Spec; committed.Spec.Description != built.Description || !bytes.Contains(content, []byte(built.ShortDescription)) {
		t.Errorf("krew-manifest.yaml has other texts than .goreleaser.yaml:\n%s", content)
	}
}
