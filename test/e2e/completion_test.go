//go:build e2e

package e2e

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// TestCompletion asks the real kubectl, as shells do.
func TestCompletion(t *testing.T) {
	dir := t.TempDir()
	run(t, "completion", "install", "--dir", dir).wantExit(t, 0)
	for _, test := range []struct {
		words []string
		want  string
	}{
		{[]string{"etcd", "heal"}, "health\t"},
		{[]string{"etcd", "member", "remove", patient, ""}, "node1\tvoter at https://"},
		{[]string{"etcd", "status", patient, ""}, "main\tkubeadm, 3 pods"},
		{[]string{"etcd", "backup", patient, "--from", ""}, "node2\tvoter at https://"},
		{[]string{"etcd", "health", "--check", ""}, "H02\tquorum margin"},
	} {
		c := exec.Command("kubectl", append([]string{"__complete"}, test.words...)...)
		c.Env = append(cleanEnv(), "KUBECONFIG="+shared.Kubeconfig(), "PATH="+dir+":"+os.Getenv("PATH"))
		if got := finish(t, c, test.words); got.code != 0 || !strings.Contains("\n"+got.stdout, "\n"+test.want) {
			t.Errorf("%q: exit %d, want %q: %s%s", test.words, got.code, test.want, got.stdout, got.stderr)
		}
	}
}
