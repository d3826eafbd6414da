package input

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

func TestAliases(t *testing.T) {
	needs.Time(t, "its input is large")
	long := strings.Repeat("x", 100_000)
	for _, anchor := range []string{long, "[" + long + "]", "{" + long[:1000] + ": " + long + "}", "!!binary " + long} {
		for _, use := range []string{"*a", "[*a]", "{b: *a}"} {
			for count, want := range map[int]error{1: nil, 50: ErrAliases, 4000: ErrAliases} {
				text := []byte("a: &a " + anchor + "\nb: [" + strings.Repeat(use+", ", count) + "]")
				_, toJSON := YAMLToJSON(text)
				for _, err := range []error{toJSON, UnmarshalYAML(text, new(any)), UnmarshalYAMLStrict(text, new(any))} {
					if !errors.Is(err, want) {
						t.Errorf("%d times %s of %.12s: %v", count, use, anchor, err)
					}
				}
			}
		}
	}
	if err := CheckYAML([]byte("a: &a " + long + "\nb: [" + strings.Repeat("*a, ", 40) + "]")); err != nil {
		t.Errorf("just below the limit: %v", err)
	}
	nested := "a0: &a0 x\n"
	for i := range 100 {
		nested += fmt.Sprintf("a%d: &a%[1]d [*a%d, *a%[2]d]\n", i+1, i)
	}
	if err := CheckYAML([]byte(nested)); !errors.Is(err, ErrAliases) {
		t.Errorf("nested aliases: %v", err)
	}
	if _, err := YAMLToJSON([]byte("a: &a [*a]")); err == nil {
		t.Error("an anchor that contains itself is accepted")
	}
	if got, err := YAMLToJSON([]byte("a: &a {x: '*'}\nb: {<<: *a}")); err != nil || string(got) != `{"a":{"x":"*"},"b":{"x":"*"}}` {
		t.Errorf("a merge: %s, %v", got, err)
	}
}

func TestNothingElseParsesYAML(t *testing.T) {
	parses := regexp.MustCompile(`\b(util)?yaml\.(Unmarshal|YAMLToJSON|ToJSON|NewYAML(To|Or)|NewDecoder)` +
		`|clientcmd\.(Load|BuildConfig|RESTConfigFrom|NewClientConfigFromBytes)`)
	err := filepath.WalkDir("..", func(path string, _ fs.DirEntry, err error) error {
		dir := filepath.Base(filepath.Dir(path))
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") || strings.HasSuffix(dir, "test") || dir == "input" {
			return err
		}
		source, err := os.ReadFile(path)
		if call := parses.Find(source); call != nil {
			t.Errorf("%s calls %s: use package safeyaml", path, call)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
