package cmd

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
)

func TestUndeleteUsage(t *testing.T) {
	for args, want := range map[string]string{
		"undelete --yes":                                    "--yes needs to know what comes back",
		"undelete shop":                                     `"shop" is not TYPE/NAME, such as namespace/shop`,
		"undelete ns/":                                      "is not TYPE/NAME",
		"undelete --since 1m --at 2m":                       "--at can't be combined",
		"undelete ns a /":                                   "is not TYPE/NAME",
		"undelete ns -A":                                    "--all-namespaces needs --selector",
		"undelete cm/a -l app=web":                          "name only their type",
		"undelete cm -l app=(":                              "--selector",
		"undelete ns/a --at tomorrow":                       "neither a revision nor an earlier time",
		"undelete ns/a --from-file x --archive y":           "can't be combined",
		"undelete ns/a --through-api --on-node":             "--through-api can't be combined",
		"undelete ns/a --endpoints ftp://a":                 "neither http nor https",
		"undelete ns/a --on-node --endpoints http://a:2379": "can't be combined",
	} {
		if code, _, stderr := upkeep(t.Context(), args, nil); code != cli.ExitUsage || !strings.Contains(stderr, want) {
			t.Errorf("%s: code %d, %q; want %q", args, code, stderr, want)
		}
	}
}

// Several objects come back by a label or by their names, from the running etcd, a snapshot file or an archive.
func TestUndeleteSelected(t *testing.T) {
	t.Parallel()
	cluster, reach := clitest.StartEtcds(t, etcdtest.Options{})
	raw := cluster.Open(cluster.Leader()).Raw()
	dir := t.TempDir()
	file, archive := filepath.Join(dir, "s.db"), filepath.Join(dir, "archive")
	run := func(args ...string) (int, string, string) {
		s, out, errOut := clitest.NewSession(map[string]string{"XDG_CACHE_HOME": dir, "HOME": dir})
		code := s.Execute(t.Context(), newRootCommand(s), slices.Concat(args, reach))
		return code, out.String(), errOut.String()
	}
	names := []string{"a", "b", "c"}
	for _, name := range names {
		namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, UID: types.UID(name), Labels: map[string]string{"team": "web"}}}
		if _, err := raw.Put(t.Context(), "/registry/namespaces/"+name, string(registrytest.Stored(t, namespace))); err != nil {
			t.Fatal(err)
		}
	}
	for _, args := range [][]string{{"backup", "-f", file}, {"backup", "--archive", archive, "--archive-name", "a", "--no-encryption"}} {
		if code, _, stderr := run(args...); code != cli.ExitOK {
			t.Fatalf("%q: code %d, %s", args, code, stderr)
		}
	}
	for _, flags := range [][]string{{"-l", "team=web"}, {"a", "b"}, {"-l", "team=web", "--from-file", file}, {"-l", "team=web", "--archive", archive}} {
		gone, err := raw.Delete(t.Context(), "/registry/namespaces/", clientv3.WithRange("/registry/namespaces/c"))
		if err != nil {
			t.Fatal(err)
		}
		if len(flags) > 2 {
			if _, err := raw.Compact(t.Context(), gone.Header.Revision, clientv3.WithCompactPhysical()); err != nil {
				t.Fatal(err)
			}
			if code, _, stderr := run("undelete", "ns", "-l", "team=web", "--yes"); code != cli.ExitError || !strings.Contains(stderr, "no deletion found") {
				t.Errorf("%q: after the compaction: code %d, %s", flags, code, stderr)
			}
		}
		code, out, stderr := run(slices.Concat([]string{"undelete", "ns", "--yes", "--wait", "0"}, flags)...)
		if code != cli.ExitOK || !strings.Contains(out, "are back: 2 objects") {
			t.Errorf("%q: code %d, %s%s", flags, code, out, stderr)
		}
	}
}

// A command that did not bring back what it was asked for fails.
func TestUndeleteNothing(t *testing.T) {
	t.Parallel()
	cluster, reach := clitest.StartEtcds(t, etcdtest.Options{})
	raw := cluster.Open(cluster.Leader()).Raw()
	write := func(path, value string) {
		t.Helper()
		if _, err := raw.Put(t.Context(), "/registry/"+path, value); err != nil {
			t.Fatal(err)
		}
	}
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop", UID: "shop"}}
	write("namespaces/shop", string(registrytest.Stored(t, namespace)))
	namespace.DeletionTimestamp = &metav1.Time{Time: time.Now()}
	write("namespaces/shop", string(registrytest.Stored(t, namespace))) // in revision 3
	if _, err := raw.Delete(t.Context(), "/registry/namespaces/shop"); err != nil {
		t.Fatal(err)
	}
	write("namespaces/other", "k8s:enc:aescbc:v1:key1:x")
	write("secrets/other/s", "k8s:enc:aescbc:v1:key1:x")
	for args, want := range map[string]string{
		"undelete ns/shop --yes":        "incomplete: brought back: 0 objects",
		"undelete ns/shop --yes --at 3": "incomplete: this command can't bring back what is missing",
	} {
		code, out, stderr := upkeep(t.Context(), args, reach)
		if code != cli.ExitError || !strings.Contains(out, want) || !strings.Contains(stderr, "still deleted: namespaces shop: it ") {
			t.Errorf("%s: code %d, %s%s", args, code, out, stderr)
		}
	}
}

// A namespace comes back from the running etcd; once etcd no longer has its history, from a
// snapshot file or an archive.
func TestUndelete(t *testing.T) {
	t.Parallel()
	cluster, reach := clitest.StartEtcds(t, etcdtest.Options{})
	raw := cluster.Open(cluster.Leader()).Raw()
	const key, settings = "/registry/namespaces/shop", "/registry/configmaps/shop/settings"
	write := func(name string, value []byte) {
		t.Helper()
		if _, err := raw.Put(t.Context(), name, string(value)); err != nil {
			t.Fatal(err)
		}
	}
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop", UID: "shop"}}
	write(key, registrytest.Stored(t, namespace))
	write("/registry/namespaces/kube-system", registrytest.Stored(t, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "kube-system", UID: "cluster"}}))
	renewed := metav1.NewMicroTime(time.Date(2026, 7, 25, 12, 0, 0, 0, time.UTC))
	write("/registry/leases/kube-system/kube-scheduler", registrytest.Stored(t, &coordinationv1.Lease{Spec: coordinationv1.LeaseSpec{RenewTime: &renewed}}))
	write(settings, registrytest.Stored(t, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "settings", UID: "settings"}}))
	dir := t.TempDir()
	file, archive := filepath.Join(dir, "s.db"), filepath.Join(dir, "archive")
	run := func(args ...string) (int, string, string) {
		s, out, errOut := clitest.NewSession(map[string]string{"XDG_CACHE_HOME": dir, "HOME": dir})
		code := s.Execute(t.Context(), newRootCommand(s), slices.Concat(args, reach))
		return code, out.String(), errOut.String()
	}
	for _, args := range [][]string{{"backup", "-f", file}, {"backup", "--archive", archive, "--archive-name", "a", "--no-encryption"}} {
		if code, _, stderr := run(args...); code != cli.ExitOK {
			t.Fatalf("%q: code %d, %s", args, code, stderr)
		}
	}
	code, _, stderr := upkeep(t.Context(), "restore", []string{"--from-file", file, "--out-dir", filepath.Join(dir, "restored")})
	members, _ := filepath.Glob(filepath.Join(dir, "restored", "*", "member"))
	if code != cli.ExitOK || len(members) == 0 {
		t.Fatalf("restore: code %d, %s", code, stderr)
	}
	data := filepath.Dir(members[0])
	remove := func() {
		t.Helper()
		namespace.DeletionTimestamp = &metav1.Time{Time: time.Now()}
		write(key, registrytest.Stored(t, namespace))
		for _, name := range []string{settings, key} {
			if _, err := raw.Delete(t.Context(), name); err != nil {
				t.Fatal(err)
			}
		}
	}
	undelete := []string{"undelete", "ns/shop", "--yes", "--wait", "0"}
	for name, flags := range map[string][]string{"etcd": nil, "file": {"--from-file", file}, "data directory": {"--from-file", data}, "archive": {"--archive", archive}} {
		remove()
		if flags != nil {
			head, err := raw.Get(t.Context(), key)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := raw.Compact(t.Context(), head.Header.Revision, clientv3.WithCompactPhysical()); err != nil {
				t.Fatal(err)
			}
			if code, _, stderr := run(undelete...); code != cli.ExitError || !strings.Contains(stderr, "was not deleted in the time that etcd remembers") ||
				!strings.Contains(stderr, "since 2026-07-25") || !strings.Contains(stderr, "agent install") {
				t.Errorf("%s: after the compaction: code %d, %s", name, code, stderr)
			}
		}
		if _, out, stderr := run("undelete", "ns/shop", "--dry-run"); flags == nil && !strings.Contains(out, "etcd may forget them from") {
			t.Errorf("it does not say how long there is time: %s%s", out, stderr)
		}
		code, out, stderr := run(slices.Concat(undelete, flags)...)
		if code != cli.ExitOK || !strings.Contains(out, "namespace shop is back: 2 objects") {
			t.Errorf("%s: code %d, %s%s", name, code, out, stderr)
		}
		if !strings.Contains(out, "audit log") || strings.Contains(out, "etcd may forget") != (flags == nil) {
			t.Errorf("%s: before the question it says: %s", name, out)
		}
		if got, err := raw.Get(t.Context(), settings); err != nil || len(got.Kvs) != 1 {
			t.Errorf("%s: what was in the namespace is not back: %v", name, err)
		}
	}
}
