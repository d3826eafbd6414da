package recover

import (
	"net"
	"runtime"
	"testing"
	"time"
)

// TestKillDrained has an API server that never ends by itself. It is killed only after it has closed its port.
func TestKillDrained(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("processes are found in /proc")
	}
	t.Parallel()
	port, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer port.Close()
	r := &run{Node: &Node{Kubernetes: t.TempDir(), APIServer: port.Addr().String()}}
	idle := []string{controllerPods[0], r.Kubernetes}
	for _, pod := range allPods {
		put(t, r.Kubernetes, map[string]string{"manifests/" + pod + ".yaml": manifest(t, "ended"), "recover/journal.json": ""})
	}
	put(t, r.Kubernetes, map[string]string{"manifests/kube-apiserver.yaml": manifest(t, idle...)})
	server, err := launch(idle...)
	if err != nil {
		t.Fatal(err)
	}
	defer server.kill()
	time.Sleep(time.Second) // /proc shows its command line a moment after the start
	stopsWithin := func(limit time.Duration) bool {
		for began := time.Now(); time.Since(began) < limit; time.Sleep(100 * time.Millisecond) {
			if done, err := r.stop(t.Context()); err != nil {
				t.Fatal(err)
			} else if done {
				return true
			}
		}
		return false
	}
	if stopsWithin(2*drainTime) || !exists(r.manifest(etcdPod)) {
		t.Fatal("it was killed, or has lost its etcd, while it listened")
	}
	port.Close()
	if !stopsWithin(time.Minute) {
		t.Error("it was not killed")
	}
}
