//go:build unix

package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// piped returns a named pipe that can be read once.
func piped(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "config")
	if err := unix.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	go func() {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Error(err)
		}
	}()
	return path
}

func TestPipedKubeconfigIsCheckedLikeAFile(t *testing.T) {
	aliases := "a: &a " + strings.Repeat("x", 100_000) + "\nb: [" + strings.Repeat("*a,", 1000) + "]"
	for path, want := range map[string]string{piped(t, aliases): "aliases", piped(t, "{"): "is not a kubeconfig", "/dev/zero": "larger than 64 MiB"} {
		s, _, _ := testSession(nil)
		*s.Kube.KubeConfig = path
		if err := s.refuseHugeKubeconfig(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestPipedKubeconfigIsUsed(t *testing.T) {
	text := "{current-context: c, contexts: [{name: c, context: {cluster: c}}], clusters: [{name: c, cluster: {server: 'https://127.0.0.1:1', " +
		"certificate-authority: ca.crt, tls-server-name: " + strings.Repeat("x", 200_000) + "}}]}" // more than a pipe holds
	for _, flag := range []bool{true, false} {
		path := piped(t, text)
		ca := filepath.Join(filepath.Dir(path), "ca.crt")
		if err := os.WriteFile(ca, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		listed := path + "-missing:" + path
		t.Setenv("KUBECONFIG", listed)
		s, _, _ := testSession(map[string]string{"KUBECONFIG": listed})
		if flag {
			*s.Kube.KubeConfig = path
		}
		if err := s.refuseHugeKubeconfig(); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if config, err := s.RESTConfig(); err != nil || config.Host != "https://127.0.0.1:1" || config.CAFile != ca {
				t.Fatalf("with a flag %v: %v", flag, err)
			}
		}
	}
}
