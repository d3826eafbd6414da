package main

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"filippo.io/age"
	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/apiserver"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/test/controlplane"
)

// BenchmarkRecording measures the memory of backup --through-api --follow, and compares a full backup with kubectl get of all types.
func BenchmarkRecording(b *testing.B) {
	plugin := filepath.Join(b.TempDir(), "kubectl-etcd")
	if out, err := exec.CommandContext(b.Context(), "go", "build", "-o", plugin, "../../cmd/kubectl-etcd").CombinedOutput(); err != nil {
		b.Fatalf("build: %v\n%s", err, out)
	}
	for _, count := range []int{20_000, 200_000} {
		b.Run(fmt.Sprint(count), func(b *testing.B) { benchRecording(b, plugin, count) })
	}
}

func benchRecording(b *testing.B, plugin string, count int) {
	c := controlplane.Start(b, controlplane.Selected(), "--etcd-compaction-interval=0")
	putObjects(b, c, count)
	key, err := age.GenerateX25519Identity()
	failOn(b, err)
	backup := []string{"backup", "--through-api", "--archive", b.TempDir(), "--recipient", key.Recipient().String(), "--keep-all"}
	b.ReportMetric(peakOfWriter(b, c.Command(b.Context(), plugin, append(backup, "--follow")...)), "MB/writer")

	cost := func(program string, args ...string) (seconds, serversCPU float64) {
		began, before := time.Now(), apiServerCPU(b, c)
		failOn(b, c.Command(b.Context(), program, args...).Run())
		return time.Since(began).Seconds(), apiServerCPU(b, c) - before
	}
	types := strings.Join(strings.Fields(c.Kubectl(b, "", "api-resources", "--verbs=list,watch", "-o", "name")), ",")
	ownTime, ownCPU := cost(plugin, backup...)
	getTime, getCPU := cost(c.KubectlPath(), "get", types, "-A", "-o", "name")
	b.ReportMetric(ownTime, "s/backup")
	b.ReportMetric(ownTime/getTime, "time/kubectl")
	b.ReportMetric(ownCPU/getCPU, "server-CPU/kubectl")
	laterTime, laterCPU := laterBackup(b, c)
	b.ReportMetric(laterTime/getTime, "later-time/kubectl")
	b.ReportMetric(laterCPU/getCPU, "later-server-CPU/kubectl")
}

// laterBackup returns the cost of a writer's second list of all objects. The program itself would wait five minutes for that.
func laterBackup(b *testing.B, c *controlplane.ControlPlane) (seconds, serversCPU float64) {
	config, err := clientcmd.BuildConfigFromFlags("", c.Kubeconfig)
	failOn(b, err)
	recorder, err := apiserver.OpenRecorder(b.Context(), config, apiserver.RecordOptions{})
	failOn(b, err)
	for range 2 {
		head, err := recorder.Head(b.Context())
		failOn(b, err)
		began, before := time.Now(), apiServerCPU(b, c)
		base, err := recorder.Base(b.Context(), segment.Progress{Revision: head, Time: began}, b.TempDir())
		failOn(b, err)
		seconds, serversCPU = time.Since(began).Seconds(), apiServerCPU(b, c)-before
		failOn(b, base.Close())
	}
	return seconds, serversCPU
}

// putObjects writes objects of about 1 KB past the API server, which is faster. They are of types that no controller acts on.
func putObjects(b *testing.B, c *controlplane.ControlPlane, count int) {
	const object = `{"apiVersion": %q, "kind": %q, "metadata": {"namespace": "default", "name": "o%[3]d", "uid": "%[3]d", "annotations": {"a": %[4]q}}}`
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{c.Endpoint}})
	failOn(b, err)
	defer client.Close()
	kinds := [][3]string{
		{"v1", "ConfigMap", "configmaps"}, {"v1", "Secret", "secrets"}, {"v1", "PodTemplate", "podtemplates"}, {"rbac.authorization.k8s.io/v1", "Role", "roles"},
	}
	var puts []clientv3.Op
	for i := range count {
		kind := kinds[i%len(kinds)]
		puts = append(puts, clientv3.OpPut(fmt.Sprint("/registry/", kind[2], "/default/o", i), fmt.Sprintf(object, kind[0], kind[1], i, strings.Repeat("x", 1000))))
		if len(puts) == 100 {
			_, err := client.Txn(b.Context()).Then(puts...).Commit()
			failOn(b, err)
			puts = nil
		}
	}
}

// peakOfWriter returns the most megabytes that a writer has, without mapped files, until it has a full backup and follows all types.
func peakOfWriter(b *testing.B, writer *exec.Cmd) (peak float64) {
	out, err := writer.StdoutPipe()
	failOn(b, err)
	failOn(b, writer.Start())
	var ended atomic.Bool
	go func() {
		defer ended.Store(true)
		hasBase := false
		for lines := bufio.NewScanner(out); lines.Scan() && (!hasBase || !strings.Contains(lines.Text(), " segment ")); {
			hasBase = hasBase || strings.Contains(lines.Text(), " base ")
		}
	}()
	for ; !ended.Load(); time.Sleep(20 * time.Millisecond) {
		status, err := os.ReadFile(fmt.Sprint("/proc/", writer.Process.Pid, "/status"))
		failOn(b, err)
		peak = max(peak, numberAfter(b, "RssAnon:", string(status))/1000)
	}
	failOn(b, writer.Process.Signal(os.Interrupt))
	_ = writer.Wait() // it was interrupted
	return peak
}

func apiServerCPU(b *testing.B, c *controlplane.ControlPlane) float64 {
	return numberAfter(b, "process_cpu_seconds_total", c.Kubectl(b, "", "get", "--raw", "/metrics"))
}

// numberAfter returns the number in the line that begins with a name.
func numberAfter(b *testing.B, name, text string) float64 {
	found := regexp.MustCompile(`(?m)^` + name + `\s+([\d.]+)`).FindStringSubmatch(text)
	if found == nil {
		b.Fatalf("there is no %s", name)
	}
	number, err := strconv.ParseFloat(found[1], 64)
	failOn(b, err)
	return number
}
