package serve_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/serve"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	archives "github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// TestMain is a server in a process of its own, if a test wants one: to kill it, or to measure it.
func TestMain(m *testing.M) {
	if source := os.Getenv("SERVE_TEST_SOURCE"); source != "" {
		if err := beServer(context.Background(), source); err != nil {
			panic(err)
		}
		return
	}
	m.Run()
}

// beServer serves the last revision of an etcd, an archive or a snapshot file, until it is killed.
func beServer(ctx context.Context, location string) error {
	var source past.Source
	var err error
	switch {
	case strings.HasPrefix(location, "http://"):
		var client *etcd.Client
		client, err = etcd.Open(etcd.Endpoint{Name: "test", URL: location}, etcd.Options{})
		source = past.Live{Client: client}
	case strings.HasSuffix(location, ".db"):
		source, err = past.OpenSnapshot(ctx, location)
	default:
		var archive *archives.Archive
		if archive, err = archiveIn(ctx, location); err == nil {
			source, err = openArchive(ctx, archive, restore.When{Latest: true})
		}
	}
	if err != nil {
		return err
	}
	_, head, err := source.Bounds(ctx)
	if err != nil {
		return err
	}
	s, err := serve.Start(ctx, serve.Options{Source: source, Revision: head, Time: time.Now(), Name: "now", Prefix: "/registry/"})
	if err != nil {
		return err
	}
	_, _ = fmt.Fprintln(os.Stdout, s.Kubeconfig())
	select {}
}

// spawn starts a server in a process of its own, and returns the path of its kubeconfig.
func spawn(t *testing.T, source string) (server *exec.Cmd, kubeconfig string) {
	t.Helper()
	server = exec.Command(os.Args[0])
	server.Env = append(os.Environ(), "SERVE_TEST_SOURCE="+source)
	server.Stderr = t.Output()
	output, err := server.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = server.Process.Kill() // it may already have been killed
		_ = server.Wait()
	})
	line, err := bufio.NewReader(output).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	return server, strings.TrimSpace(line)
}

// The server leaves nothing on disk, even if it had no time to clean up.
func TestKilled(t *testing.T) {
	t.Parallel()
	server, kubeconfig := spawn(t, etcdtest.StartServer(t).Save(t))
	if _, err := os.Stat(kubeconfig); err != nil {
		t.Fatal(err)
	}
	if err := server.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	for end := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		_, err := os.Stat(filepath.Dir(kubeconfig))
		if errors.Is(err, fs.ErrNotExist) {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("the folder is still there: %v", err)
		}
	}
}

// With 500,000 objects, the keys may be in memory, but not the values.
func TestMemory(t *testing.T) {
	if testing.Short() {
		t.Skip("slow, so only in make test-all: writes half a million objects")
	}
	if info, ok := debug.ReadBuildInfo(); ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		t.Skip("the race detector multiplies the memory; make test-all runs this test without it")
	}
	const namespaces, each = 100, 5000
	config := etcdtest.Config(t.TempDir())
	config.MaxTxnOps, config.QuotaBackendBytes = each, 8<<30
	server := etcdtest.StartServers(t, config)[0]
	text := strings.Repeat("a setting with a long value; ", 30)
	for n := range namespaces {
		for first := 0; first < each; first += 1000 {
			var puts []clientv3.Op
			for i := first; i < first+1000; i++ {
				settings := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: fmt.Sprint("team-", n), Name: fmt.Sprintf("settings-%05d", i)}, Data: map[string]string{"a": text}}
				puts = append(puts, clientv3.OpPut("/registry/configmaps/"+settings.Namespace+"/"+settings.Name, string(registrytest.Stored(t, settings))))
			}
			if _, err := server.Txn(t.Context()).Then(puts...).Commit(); err != nil {
				t.Fatal(err)
			}
		}
	}
	dir := t.TempDir()
	archive, err := archiveIn(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := backup.TakeBase(t.Context(), backup.ArchiveOptions{
		Archive: archive, Sources: []etcd.Source{{Name: "m0", Client: open(t, server)}}, ScratchDir: t.TempDir(), Random: rand.Uint32, Every: time.Hour,
	}); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		source string
		most   int // MiB
	}{
		"etcd":    {"http://" + server.Etcd.Clients[0].Addr().String(), 150},
		"file":    {server.Save(t), 300},
		"archive": {dir, 300},
	} {
		began := time.Now()
		process, kubeconfig := spawn(t, test.source)
		started, begun := time.Since(began), memory(t, process.Process.Pid)
		config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
		if err != nil {
			t.Fatal(err)
		}
		client, err := rest.HTTPClientFor(config)
		if err != nil {
			t.Fatal(err)
		}
		for path, least := range map[string]int64{"namespaces/team-7/configmaps": each * 900, "configmaps": namespaces * each * 900} {
			began := time.Now()
			if size := get(t, client, config.Host+"/api/v1/"+path); size < least {
				t.Errorf("%s: %s has %d bytes, want %d", name, path, size, least)
			}
			t.Logf("%s: %s took %s", name, path, time.Since(began).Round(time.Millisecond))
		}
		most := memory(t, process.Process.Pid)
		t.Logf("%s: started in %s with %d MiB; %d MiB at most", name, started.Round(time.Millisecond), begun, most)
		if most > test.most {
			t.Errorf("%s: it took %d MiB, want at most %d", name, most, test.most)
		}
	}
}

func get(t *testing.T, client *http.Client, url string) int64 {
	t.Helper()
	answer, err := client.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	size, err := io.Copy(io.Discard, answer.Body)
	if err != nil || answer.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s, %v", url, answer.Status, err)
	}
	return size
}

// memory returns a process's peak memory use so far in MiB, including the program itself.
func memory(t *testing.T, pid int) int {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		t.Fatal(err)
	}
	_, after, _ := strings.Cut(string(status), "VmHWM:")
	text, _, _ := strings.Cut(strings.TrimSpace(after), " ")
	kib, err := strconv.Atoi(text)
	if err != nil {
		t.Fatal(err)
	}
	return kib >> 10
}
