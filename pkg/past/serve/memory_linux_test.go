//go:build slow && !race

package serve_test

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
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
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
)

// With 500,000 objects, the keys may be in memory, but not the values. The race detector would multiply the memory.
func TestMemory(t *testing.T) {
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
