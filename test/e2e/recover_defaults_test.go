//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"encoding/json"
	"os"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster"
)

// TestRecoverWithDefaultTimings has kubelets that read their manifests every 20 seconds, and that wait up to five minutes
// before they restart a pod. The other journeys shorten both to a second.
func TestRecoverWithDefaultTimings(t *testing.T) {
	useOwnCluster(t, cluster.Options{Name: sharedOptions().Name + "-defaults", Nodes: 3, DefaultTimings: true, Log: os.Stderr})
	for _, n := range shared.Nodes() {
		var page struct {
			KubeletConfig struct {
				FileCheckFrequency, SyncFrequency string
				CrashLoopBackOff                  struct{ MaxContainerRestartPeriod string }
			}
		}
		must(t, json.Unmarshal([]byte(kubectl(t, "get", "--raw", "/api/v1/nodes/"+n.Name+"/proxy/configz")), &page))
		c := page.KubeletConfig
		backOff := cmp.Or(c.CrashLoopBackOff.MaxContainerRestartPeriod, "5m0s") // without its feature gate, the kubelet shows none
		if c.FileCheckFrequency != "20s" || c.SyncFrequency != "1m0s" || backOff != "5m0s" {
			t.Fatalf("the kubelet of %s has %+v", n.Name, c)
		}
	}
	kubectl(t, "create", "configmap", "-n", "default", "before")
	snapshot := takeBackup(t).Path
	kubectl(t, "create", "configmap", "-n", "default", "after")

	outage := watchOutage(t)
	got := run(t, "recover", snapshot, "--yes")
	t.Logf("recover took %s, and no API server answered for %s:\n%s%s", got.took.Round(time.Second), outage().Round(time.Second), got.stderr, got.stdout)
	got.wantExit(t, 0)
	wantRecovered(t, got.stdout)
	wantConfigMap(t, "before", true)
	wantConfigMap(t, "after", false)
}

// watchOutage reads from the API until stop is called, which returns the longest time between two answers.
func watchOutage(t *testing.T) (stop func() time.Duration) {
	t.Helper()
	client, err := shared.Client()
	must(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	result := make(chan time.Duration, 1)
	go func() {
		var longest time.Duration
		for last := time.Now(); ctx.Err() == nil; time.Sleep(250 * time.Millisecond) {
			read, end := context.WithTimeout(ctx, time.Second)
			if client.CoreV1().RESTClient().Get().Resource("namespaces").Name("default").Do(read).Error() == nil {
				longest, last = max(longest, time.Since(last)), time.Now()
			}
			end()
		}
		result <- longest
	}()
	return func() time.Duration {
		cancel()
		return <-result
	}
}
