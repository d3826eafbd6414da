package input

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAliasesInAKubeconfig(t *testing.T) {
	for repeats, want := range map[int]error{1: nil, 100: ErrAliases} {
		text := []byte("apiVersion: v1\nkind: Config\na: &a " + strings.Repeat("x", 100_000) + "\nb: [" + strings.Repeat("*a, ", repeats) + "]\n")
		path := filepath.Join(t.TempDir(), "admin.conf")
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
		_, ofText := Kubeconfig(text)
		_, ofFile := KubeconfigFile(path)
		_, ofClient := RESTConfig("https://127.0.0.1:1", path)
		for i, err := range []error{ofText, ofFile, ofClient} {
			if !errors.Is(err, want) {
				t.Errorf("%d aliases, reader %d: got %v, want %v", repeats, i, err, want)
			}
		}
	}
}
