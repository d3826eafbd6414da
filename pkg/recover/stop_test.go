package recover

import (
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// withoutKubelet returns a node on which one pod runs, and never ends by itself.
func withoutKubelet(t *testing.T, pod string) (*run, *process) {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("processes are found in /proc")
	}
	r := &run{Options: Options{Notice: func(command.Text) {}}, Node: &Node{nodecheck.Node{Kubernetes: t.TempDir()}}, journal: &Journal{}}
	idle := []string{controllerPods[0], r.Kubernetes}
	for _, pod := range allPods {
		put(t, r.Kubernetes, map[string]string{"manifests/" + pod + ".yaml": manifest(t, "ended"), "recover/journal.json": ""})
	}
	put(t, r.Kubernetes, map[string]string{"manifests/" + pod + ".yaml": manifest(t, idle...)})
	running, err := testLaunch(idle...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(running.kill)
	time.Sleep(time.Second) // /proc shows its command line a moment after the start
	return r, running
}

func (p *process) endsWithin(limit time.Duration) bool {
	select {
	case <-p.ended:
		return true
	case <-time.After(limit):
		return false
	}
}

func (r *run) stopsWithin(t *testing.T, limit time.Duration) bool {
	t.Helper()
	for began := time.Now(); time.Since(began) < limit; time.Sleep(100 * time.Millisecond) {
		if done, err := r.stop(t.Context()); err != nil {
			t.Fatal(err)
		} else if done {
			return true
		}
	}
	return false
}

// TestKillDrained has an API server that never ends by itself. It is killed only after it has closed its port.
func TestKillDrained(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it waits out a limit")
	r, _ := withoutKubelet(t, apiServerPod)
	port, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer port.Close()
	r.APIServer = port.Addr().String()
	if r.stopsWithin(t, 2*drainTime) || !exists(r.manifest(etcdPod)) {
		t.Fatal("it was killed, or has lost its etcd, while it listened")
	}
	port.Close()
	if !r.stopsWithin(t, time.Minute) {
		t.Error("it was not killed")
	}
}

// TestALeavingEtcdIsNotWaitedFor has an etcd that never ends by itself. It is killed only after it has closed its port, and
// only if a kubelet can start it again.
func TestALeavingEtcdIsNotWaitedFor(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it waits out a limit")
	answers := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	kubelet, health := httptest.NewServer(answers), httptest.NewServer(answers)
	defer kubelet.Close()
	defer health.Close()
	r, etcd := withoutKubelet(t, etcdPod)
	r.Kubelet, r.Health = kubelet.URL, health.URL+"/health"
	if r.stopsWithin(t, 2*leaveTime) {
		t.Fatal("it was killed while it listened")
	}
	r.Kubelet, r.Health = "http://127.0.0.1:1", "http://127.0.0.1:1/health"
	if r.stopsWithin(t, 2*leaveTime) {
		t.Fatal("it was killed although its kubelet is dead")
	}
	r.Kubelet, r.since = kubelet.URL, since{etcdHeld: time.Now().Add(time.Hour)} // the kubelet's own time never ends
	if _, err := r.stop(t.Context()); err != nil || etcd.endsWithin(leaveTime) {
		t.Fatalf("it got no time after closing its port: %v", err)
	}
	if !r.stopsWithin(t, time.Minute) {
		t.Error("it was not killed")
	}
}

// TestKubeletStopsNothing has a pod that is killed only after the kubelet has had its time, and only if that answers.
func TestKubeletStopsNothing(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it waits out a limit")
	kubelet := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(kubelet.Close)
	for _, pod := range allPods {
		t.Run(pod, func(t *testing.T) {
			t.Parallel()
			r, running := withoutKubelet(t, pod)
			r.Kubelet = kubelet.URL
			if done, err := r.stop(t.Context()); done || err != nil || running.endsWithin(time.Second) {
				t.Fatalf("the kubelet got no time: %v, %v", done, err)
			}
			r.since.clientsHeld = time.Now().Add(-kubeletTime)
			r.since.etcdHeld, r.Kubelet = r.since.clientsHeld, "http://127.0.0.1:1"
			if _, err := r.stop(t.Context()); err == nil || !strings.Contains(err.Error(), "check the kubelet") || running.endsWithin(time.Second) {
				t.Fatalf("with a dead kubelet: %v", err)
			}
			r.Kubelet = kubelet.URL
			if _, err := r.stop(t.Context()); err != nil || !running.endsWithin(time.Minute) {
				t.Fatalf("it was not killed: %v", err)
			}
		})
	}
}

// TestRescueWithoutKubelet waits for the kubelet as long as it may, and leaves the node as it was.
func TestRescueWithoutKubelet(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it waits out a limit")
	r, etcd := withoutKubelet(t, etcdPod)
	r.journal.Node, r.GiveUpAfter, r.since.etcdHeld = *r.Node, time.Second, time.Now().Add(-kubeletTime)
	if err := r.rescue(t.Context()); !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), "start its kubelet") {
		t.Errorf("got %v", err)
	}
	if etcd.endsWithin(time.Second) || !exists(r.manifest(etcdPod)) {
		t.Error("etcd was stopped")
	}
}

// TestStartedLate has an etcd that the kubelet starts after the node has found it stopped.
func TestStartedLate(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it waits out a limit")
	r, etcd := withoutKubelet(t, etcdPod)
	if _, err := r.try(t.Context(), stepWait, &State{Plan: &Plan{}, Phase: Stopped}); err != nil || etcd.endsWithin(time.Second) {
		t.Fatalf("it was killed although it is not held: %v", err)
	}
	if _, err := r.Runner().Hold(allParts...); err != nil {
		t.Fatal(err)
	}
	if _, err := r.try(t.Context(), stepWait, &State{Plan: &Plan{}, Phase: Started}); err != nil || etcd.endsWithin(time.Second) {
		t.Fatalf("it was killed although it has the new data: %v", err)
	}
	if _, err := r.try(t.Context(), stepWait, &State{Plan: &Plan{}, Phase: Stopped}); err != nil || !etcd.endsWithin(time.Minute) {
		t.Fatalf("it was not killed: %v", err)
	}
}
