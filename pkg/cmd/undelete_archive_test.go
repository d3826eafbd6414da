package cmd

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
)

// Nothing from an archive with several signers is written to the cluster until the user names a trusted writer.
func TestUndeleteFromSignedArchive(t *testing.T) {
	t.Parallel()
	cluster, reach := clitest.StartEtcds(t, etcdtest.Options{})
	raw, dir := cluster.Open(cluster.Leader()).Raw(), t.TempDir()
	archive, key := filepath.Join(dir, "archive"), filepath.Join(dir, "key")
	run := func(args ...string) (int, string, string) {
		s, out, errOut := clitest.NewSession(map[string]string{"XDG_CACHE_HOME": dir, "HOME": dir})
		code := s.Execute(t.Context(), newRootCommand(s), args)
		return code, out.String(), errOut.String()
	}
	_, public, _ := run("keygen", "--signing", "-f", key, "-o", "jsonpath={.writer}")
	for _, name := range []string{"shop", "kube-system"} {
		etcdtest.Put(t, raw, "/registry/namespaces/"+name, string(registrytest.Stored(t, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, UID: types.UID(name)}})))
	}
	if code, _, stderr := run(append(reach, "backup", "--archive", archive, "--archive-name", "a", "--no-encryption", "--sign-key", key)...); code != cli.ExitOK {
		t.Fatal(stderr)
	}
	run("keygen", "--signing", "-f", key+"2")
	second := slices.Concat(reach, []string{"backup", "--archive", archive, "--archive-name", "a", "--no-encryption", "--sign-key", key + "2"})
	second = append(second, "--overrule", "archive-keys")
	if code, _, stderr := run(second...); code != cli.ExitOK {
		t.Fatal(stderr)
	}
	if _, err := raw.Delete(t.Context(), "/registry/namespaces/shop"); err != nil {
		t.Fatal(err)
	}
	undelete := slices.Concat([]string{"undelete", "ns/shop", "--yes", "--wait", "0", "--archive", archive}, reach)
	if code, out, stderr := run(undelete...); code != cli.ExitUsage || !strings.Contains(stderr, "this archive is signed: add --trusted-writer") {
		t.Errorf("with two writers, and none that is trusted: code %d, %s%s", code, out, stderr)
	}
	if code, out, stderr := run(append(undelete, "--trusted-writer", public)...); code != cli.ExitOK || !strings.Contains(out, "namespace shop is back") {
		t.Errorf("with one: code %d, %s%s", code, out, stderr)
	}
}
