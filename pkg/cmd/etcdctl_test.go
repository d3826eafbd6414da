package cmd

import (
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
)

func TestWrongSchemeIsNamed(t *testing.T) {
	t.Parallel()
	secure, plain := etcdtest.Start(t, 1, etcdtest.Options{}), etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	for endpoint, want := range map[string]string{secure.Members[0].Addr(): "this port needs TLS", "https://" + plain.Members[0].Addr(): "this port has no TLS"} {
		for _, line := range []string{"status", "backup -f -", "compact --keep 1d --dry-run", "history cm/a -n b", "alarm list", "defrag --dry-run", "member remove a --dry-run", "tune --sample 0"} {
			if code, stdout, stderr := upkeep(t.Context(), line, []string{"--endpoints", endpoint}); code == 0 || !strings.Contains(stdout+stderr, want) {
				t.Errorf("%s at %s: code %d\n%s%s", line, endpoint, code, stdout, stderr)
			}
		}
	}
}

func TestUnixSocket(t *testing.T) {
	member := etcdtest.Start(t, 1, etcdtest.Options{Plain: true}).Members[0]
	t.Chdir(t.TempDir()) // the path of a socket must be short
	socket, err := (&net.ListenConfig{}).Listen(t.Context(), "unix", "etcd.sock")
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	go func() {
		for {
			from, err := socket.Accept()
			if err != nil {
				return
			}
			if to, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", member.Addr()); err == nil {
				go func() { _, _ = io.Copy(to, from); _ = to.Close() }()
				go func() { _, _ = io.Copy(from, to); _ = from.Close() }()
			}
		}
	}()
	if code, stdout, stderr := upkeep(t.Context(), "status --endpoints unix://etcd.sock", nil); code != 0 || !strings.Contains(stdout, "1 of 1 members") {
		t.Errorf("code %d\n%s%s", code, stdout, stderr)
	}
}

// Without a kubeconfig, client-go would ask localhost:8080 what a type's name means.
func TestTypesWithoutAKubeconfig(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	etcdtest.Put(t, cluster.Open(0).Raw(), "/registry/deployments/default/web", `{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"name":"web"}}`)
	empty := filepath.Join(t.TempDir(), "kubeconfig")
	if err := os.WriteFile(empty, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	flags := []string{"--kubeconfig", empty, "--endpoints", cluster.Members[0].ClientURL}
	if code, stdout, stderr := upkeep(t.Context(), "history deploy/web", flags); code != 0 || !strings.Contains(stdout, "created") {
		t.Errorf("a built-in type: code %d\n%s%s", code, stdout, stderr)
	}
	if code, _, stderr := upkeep(t.Context(), "history widget/a", flags); code == 0 || !strings.Contains(stderr, "no kubeconfig") {
		t.Errorf("a custom type: code %d\n%s", code, stderr)
	}
}

func TestMissingPasswordIsNamed(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client, ctx := cluster.Open(0).Raw(), t.Context()
	_, user := client.UserAdd(ctx, "root", "secret")
	_, role := client.UserGrantRole(ctx, "root", "root")
	_, enable := client.AuthEnable(ctx)
	if err := errors.Join(user, role, enable); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{"backup -f -", "tail", "history cm/a -n b", "alarm list", "member list", "health --sample 0", "defrag --dry-run", "tune --sample 0"} {
		if code, stdout, stderr := upkeep(ctx, line, []string{"--endpoints", cluster.Members[0].ClientURL}); code == 0 || !strings.Contains(stderr, "--etcd-user NAME:PASSWORD") {
			t.Errorf("%s: code %d\n%s%s", line, code, stdout, stderr)
		}
	}
}

func TestFlagsOfEtcdctl(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"status --password hunter2": "did you mean --etcd-user?", "backup --command-timeout 5s": "did you mean --timeout?",
		"restore s.db --name m1": "did you mean --member?", "alarm list --insecure-skip-tls-verify": "only for the API server",
		"status -uroot:hunter2": "unknown shorthand flag: -u",
	} {
		code, _, stderr := upkeep(t.Context(), line, []string{"--endpoints", "unixs://" + filepath.Join(t.TempDir(), "gone")})
		if code == 0 || !strings.Contains(stderr, want) || strings.Contains(stderr, "hunter2") {
			t.Errorf("%s: code %d\n%s", line, code, stderr)
		}
	}
}

func TestHugeKubeconfig(t *testing.T) {
	t.Parallel()
	huge := filepath.Join(t.TempDir(), "snapshot.db")
	if err := errors.Join(os.WriteFile(huge, nil, 0o600), os.Truncate(huge, 65<<20)); err != nil {
		t.Fatal(err)
	}
	if code, _, stderr := upkeep(t.Context(), "status", []string{"--kubeconfig", huge}); code == 0 || !strings.Contains(stderr, "larger than 64 MiB") {
		t.Errorf("code %d\n%s", code, stderr)
	}
}

// The argument and --from-data-dir can't be combined.
func TestHintForAnotherDataDirectory(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := errors.Join(os.Mkdir(filepath.Join(dir, "snap"), 0o700), os.WriteFile(filepath.Join(dir, "snap", "db"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	if _, _, stderr := upkeep(t.Context(), "restore --dry-run", []string{dir}); !strings.Contains(stderr, "kubectl etcd restore --dry-run --from-data-dir DIR") {
		t.Error(stderr)
	}
}

func TestEncryptionConfigInPlaceOfItsFile(t *testing.T) {
	t.Parallel()
	const key = "c2VjcmV0IGlzIHNlY3VyZQ=="
	flags := []string{"--endpoints", "unix://gone", "--encryption-config", "keys:\n- name: a\n  secret: " + key}
	if code, _, stderr := upkeep(t.Context(), "history cm/a", flags); code == 0 || strings.Contains(stderr, key[:20]) || !strings.Contains(stderr, "save it in a file") {
		t.Errorf("code %d\n%s", code, stderr)
	}
}
