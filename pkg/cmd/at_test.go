package cmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

func TestAtUsage(t *testing.T) {
	for args, want := range map[string]string{
		"at":                              "requires at least 1 arg",
		"at -- kubectl get pods":          "the time is missing: put it before --",
		"at 1h kubectl get pods":          "-- is missing between the time and the command\nhint: run this: kubectl etcd at 1h -- kubectl get pods\n",
		"at 1h --serve -- kubectl":        "--serve runs no command: leave out kubectl",
		"at 1h --from-file a --archive b": "--from-file and --archive can't be combined",
		"at yesterday":                    `"yesterday" is neither a revision nor an earlier time`,
		"at 2999-01-01T00:00:00Z":         `"2999-01-01T00:00:00Z" is neither a revision nor an earlier time`,
		"at -1h --endpoints ftp://a -- x": "neither http nor https", // the time was accepted
	} {
		if code, _, stderr := upkeep(t.Context(), args, nil); code != exitUsage || !strings.Contains(stderr, want) {
			t.Errorf("%s: code %d, %q; want %q", args, code, stderr, want)
		}
	}
}

func TestParseWhen(t *testing.T) {
	zone := time.FixedZone("", 2*3600)
	now := time.Date(2026, 12, 17, 14, 10, 0, 0, zone)
	for text, want := range map[string]string{
		"704": "revision 704", "1h": "2026-12-17T13:10:00+02:00", "-90s": "2026-12-17T14:08:30+02:00", "2d": "2026-12-15T14:10:00+02:00",
		"14:03": "2026-12-17T14:03:00+02:00", "14:03:07": "2026-12-17T14:03:07+02:00", "14:11": "2026-12-16T14:11:00+02:00",
		"2026-12-17T11:00:00Z": "2026-12-17T11:00:00Z", "-5": "", "0": "", "14": "revision 14", "25:00": "", "": "",
	} {
		when, err := parseWhen(text, now)
		got := when.Time.Format(time.RFC3339)
		if when.Revision > 0 {
			got = fmt.Sprintf("revision %d", when.Revision)
		}
		if (err == nil) != (want != "") || err == nil && got != want {
			t.Errorf("%q: %s, %v; want %q", text, got, err, want)
		}
	}
}

// History that etcd no longer has comes from the archive.
func TestAt(t *testing.T) {
	needs.Unix(t, "sh")
	needs.Programs(t, "kubectl")
	t.Parallel()
	cluster, reach := upkeepCluster(t, etcdtest.Options{})
	client := cluster.Open(cluster.Leader()).Raw()
	pod := func(name string) int64 {
		t.Helper()
		stored := registrytest.Stored(t, &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: "shop"}})
		written, err := client.Put(t.Context(), "/registry/pods/shop/"+name, string(stored))
		if err != nil {
			t.Fatal(err)
		}
		return written.Header.Revision
	}
	first := pod("a")
	second := pod("b")
	at := func(environment map[string]string, revision int64, flags []string, args ...string) (int, string, string) {
		s, out, errOut := testSession(environment)
		line := slices.Concat([]string{"at", fmt.Sprint(revision)}, flags, []string{"--"}, args)
		code := s.execute(t.Context(), newRootCommand(s), line)
		return code, out.String(), errOut.String()
	}
	get := []string{"kubectl", "get", "pods", "-A", "-o", "name"}
	if code, out, stderr := at(nil, first, reach, get...); code != exitOK || out != "pod/a\n" {
		t.Errorf("code %d, %q, %s", code, out, stderr)
	}
	inShop, shown, _ := testSession(nil) // where kubectl looks, not where etcd is
	line := slices.Concat([]string{"at", fmt.Sprint(first), "-n", "shop"}, reach, []string{"--", "kubectl", "get", "pods", "-o", "name"})
	if code := inShop.execute(t.Context(), newRootCommand(inShop), line); code != exitOK || shown.String() != "pod/a\n" || *inShop.kube.Namespace != "" {
		t.Errorf("with -n: code %d, %q, etcd is looked for in %q", code, shown, *inShop.kube.Namespace)
	}
	if code, _, stderr := at(nil, first, reach, "sh", "-c", "exit 7"); code != 7 || stderr != "" {
		t.Errorf("code %d, %q; want 7", code, stderr)
	}

	ctx, interrupt := context.WithCancel(t.Context())
	s, _, errOut := testSession(nil)
	printed, out := io.Pipe()
	s.Out = out
	code := make(chan int)
	go func() {
		code <- s.execute(ctx, newRootCommand(s), append([]string{"at", fmt.Sprint(first), "--serve"}, reach...))
	}()
	kubeconfig, err := bufio.NewReader(printed).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	kubeconfig = strings.TrimSpace(kubeconfig)
	if _, err := os.Stat(kubeconfig); err != nil {
		t.Error(err)
	}
	interrupt()
	if code := <-code; code != exitInterrupted || errOut.String() != "" {
		t.Errorf("code %d, %s", code, errOut)
	}
	if _, err := os.Stat(filepath.Dir(kubeconfig)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the kubeconfig's folder is still there: %v", err)
	}

	file := filepath.Join(t.TempDir(), "snapshot.db")
	if code, _, stderr := upkeep(t.Context(), "backup -f "+file, reach); code != exitOK {
		t.Fatal(stderr)
	}
	if code, out, stderr := at(nil, first, []string{"--from-file", file}, get...); code != exitOK || out != "pod/a\n" {
		t.Errorf("code %d, %q, %s", code, out, stderr)
	}
	archive := t.TempDir()
	if code, _, stderr := upkeep(t.Context(), "backup --no-encryption --archive "+archive+" --archive-name test", reach); code != exitOK {
		t.Fatal(stderr)
	}
	third := pod("c")
	if _, err := client.Compact(t.Context(), third, clientv3.WithCompactPhysical()); err != nil {
		t.Fatal(err)
	}
	if code, out, stderr := at(nil, second, reach, get...); code != exitError || out != "" || !strings.Contains(stderr, "an archive reaches further back") {
		t.Errorf("code %d, %q, %s", code, out, stderr)
	}
	if code, out, stderr := at(map[string]string{archiveEnv: archive}, second, reach, get...); code != exitOK || out != "pod/a\npod/b\n" {
		t.Errorf("code %d, %q, %s", code, out, stderr)
	}
	if code, out, stderr := at(nil, second, []string{"--archive", archive}, get...); code != exitOK || out != "pod/a\npod/b\n" {
		t.Errorf("code %d, %q, %s", code, out, stderr)
	}
}

// "2m" is two minutes ago by the cluster's clock, whatever time it is here.
func TestAgeByTheClustersClock(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client := cluster.Clients()[0]
	now := time.Now()
	for name, ahead := range map[string]time.Duration{"behind": -3 * time.Minute, "the same": 0, "ahead": 3 * time.Minute} {
		var want int64 // the renewal itself: what follows it may be later than the time
		for _, ago := range []time.Duration{4 * time.Minute, time.Minute, 0} {
			etcdtest.Put(t, client.Raw(), "/registry/leases/kube-system/"+name, leaseOf(t, now.Add(ahead-ago)))
			written, err := client.Raw().Put(t.Context(), "/registry/x", name)
			if err != nil {
				t.Fatal(err)
			}
			if ago > 2*time.Minute {
				want = written.Header.Revision - 1
			}
		}
		s, _, errOut := testSession(nil)
		when, err := parseWhen("2m", now)
		if err != nil {
			t.Fatal(err)
		}
		revision, at, err := s.revisionAt(t.Context(), past.Live{Client: client}, "/registry/", "2m", when)
		if err != nil || revision != want || now.Add(ahead-2*time.Minute).Sub(at).Abs() > time.Millisecond {
			t.Errorf("%s: revision %d at %s, %v; want %d", name, revision, at, err, want)
		}
		o := newObjectOptions(s)
		o.at, o.file, o.when.Now, o.when.Time = "2m", "missing.db", now, now.Add(-2*time.Minute)
		_, _, _, named := o.source(t.Context(), past.Live{Client: client}, undelete.NewTarget("/registry", "", registry.Object{}))
		when.Time = now.Add(-time.Hour)
		_, _, forgotten := s.revisionAt(t.Context(), past.Live{Client: client}, "/registry/", "1h", when)
		_, _, undated := s.revisionAt(t.Context(), past.Live{Client: client}, "/registry/", when.Time.Format("15:04"), when)
		when.Time = now.Add(-time.Minute)
		if _, _, err := s.revisionAt(t.Context(), past.Live{Client: client}, "/registry/", when.Time.Format("15:04"), when); (err != nil) != (ahead < 0) {
			t.Errorf("%s: a time that the cluster may not have reached: %v", name, err)
		}
		for _, err := range []error{named, forgotten, undated} {
			if err == nil || strings.Contains(err.Error(), "it is not clear when") != (ahead != 0) {
				t.Errorf("%s: an age in a backup: %v", name, err)
			}
		}
		if told := strings.Contains(errOut.String(), "by the cluster's"); told != (ahead != 0) {
			t.Errorf("%s: %s", name, errOut)
		}
	}
}
