//go:build e2e

package e2e

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster"
)

const sleeper = `apiVersion: apps/v1
kind: Deployment
metadata: {name: sleeper, namespace: default}
spec:
  selector: {matchLabels: {app: sleeper}}
  template:
    metadata: {labels: {app: sleeper}}
    spec:
      terminationGracePeriodSeconds: 0
      volumes: [{name: disk, hostPath: {path: /tmp}}]
      tolerations: [{operator: Exists}]
      containers: [{name: sleeper, image: ` + cluster.BusyboxImage + `, imagePullPolicy: Never, command: [/bin/busybox, sleep, "98765"]}]
`

// writer is a StatefulSet on a node. Its pod keeps writing its UID into a folder that all nodes share. Told to
// stop, it goes on for its grace period, or until the folder has the file release.
const writer = `apiVersion: apps/v1
kind: StatefulSet
metadata: {name: writer, namespace: default}
spec:
  selector: {matchLabels: {app: writer}}
  template:
    metadata: {labels: {app: writer}}
    spec:
      nodeName: %s
      terminationGracePeriodSeconds: 1
      volumes: [{name: disk, hostPath: {path: %s}}]
      containers:
      - name: writer
        image: ` + cluster.BusyboxImage + `
        command: [/bin/sh, -c, 'trap told=1 TERM; until [ "$told" ] && [ -e /disk/release ]; do echo $NODE/$POD >>/disk/writers; sleep 0.3; done']
        env:
        - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
        - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        volumeMounts: [{name: disk, mountPath: /disk}]
`

// workload is what runs during a recovery: the Deployment sleeper, the StatefulSet writer, and a write load.
type workload struct {
	t      *testing.T
	volume string
	grace  int // how many seconds the writer goes on when it is told to stop, after a change
}

// workloadState is the number of sleepers, and the node of the writer.
type workloadState struct {
	replicas int
	node     string
}

var original, changed = workloadState{1, "node1"}, workloadState{3, "node2"}

// startWorkload returns when the original state runs. Call it before the backup: the load can only go on after the
// recovery if its namespace is restored.
func startWorkload(t *testing.T) *workload {
	t.Helper()
	w := &workload{t, t.TempDir(), 1}
	create(t, sleeper+"---\n"+fmt.Sprintf(writer, original.node, w.volume))
	t.Cleanup(func() {
		kubectl(t, "delete", "-n", "default", "deployment/sleeper", "statefulset/writer", "--wait=false")
		eventually(t, 3*time.Minute, "the workload is gone", func() error {
			_, err := tryKubectl("wait", "-n", "default", "--for=delete", "pod/writer-0")
			return errors.Join(err, w.checkSleepers(0))
		})
	})
	t.Cleanup(w.release)
	t.Cleanup(underLoad(t))
	w.want(original)
	return w
}

// in returns the workload for a subtest.
func (w *workload) in(t *testing.T) *workload { return &workload{t, w.volume, w.grace} }

// change scales the Deployment, and moves the StatefulSet's pod to another node.
func (w *workload) change() {
	w.t.Helper()
	kubectl(w.t, "scale", "-n", "default", "deployment/sleeper", fmt.Sprint("--replicas=", changed.replicas))
	kubectl(w.t, "patch", "-n", "default", "statefulset/writer", "-p",
		fmt.Sprintf(`{"spec":{"template":{"spec":{"nodeName":%q,"terminationGracePeriodSeconds":%d}}}}`, changed.node, w.grace))
	w.want(changed)
}

// release lets the StatefulSet's pod stop as soon as it is told to.
func (w *workload) release() {
	_ = os.WriteFile(filepath.Join(w.volume, "release"), nil, 0o600) // if this fails, want sees two pods
}

// releaseAfter returns a writer for a command's messages. Some time after it has got the text, the StatefulSet's pod may stop.
func (w *workload) releaseAfter(text string, delay time.Duration) io.Writer {
	messages, sink := io.Pipe()
	w.t.Cleanup(func() { _ = sink.Close() })
	go func() {
		for lines := bufio.NewScanner(messages); lines.Scan(); {
			if strings.Contains(lines.Text(), text) {
				time.AfterFunc(delay, w.release)
				break
			}
		}
		_, _ = io.Copy(io.Discard, messages)
	}()
	return sink
}

// want waits for a state. No two pods may ever have written to the volume at the same time.
func (w *workload) want(state workloadState) {
	w.t.Helper()
	w.await(state)
	turns := slices.Compact(w.writes())
	if len(slices.Compact(slices.Sorted(slices.Values(turns)))) < len(turns) {
		w.t.Fatalf("two pods have used the volume at the same time: %v", turns)
	}
}

// await waits until Kubernetes has a state, the nodes run exactly its pods, and the load's writes arrive.
func (w *workload) await(state workloadState) {
	w.t.Helper()
	began, before := time.Now(), ""
	eventually(w.t, 3*time.Minute, fmt.Sprintf("the workload is %+v", state), func() error {
		now, err := tryKubectl("get", "configmaps", "-n", "load", "-o", "jsonpath={.items[*].metadata.resourceVersion}")
		if before == "" || now == before {
			before = now
			return errors.Join(errors.New("the load writes nothing"), err)
		}
		return errors.Join(err, w.checkWriter(state.node), w.checkSleepers(state.replicas))
	})
	w.t.Logf("the workload is %+v after %s; the volume has had %d turns", state, time.Since(began).Round(time.Second), len(slices.Compact(w.writes())))
}

// writes returns NODE/UID for each write to the volume.
func (w *workload) writes() []string {
	text, _ := os.ReadFile(filepath.Join(w.volume, "writers")) // there is none at first
	return strings.Fields(string(text))
}

// checkWriter returns an error unless the pod that Kubernetes knows is on the node, and is the only one that writes.
func (w *workload) checkWriter(node string) error {
	seen := len(w.writes())
	time.Sleep(time.Second)
	uid, err := tryKubectl("get", "pod", "-n", "default", "writer-0", "-o", "jsonpath={.metadata.uid}")
	if writing := slices.Compact(w.writes()[seen:]); err == nil && !slices.Equal(writing, []string{node + "/" + uid}) {
		return fmt.Errorf("the writer is %s, and the volume is used by %v", uid, writing)
	}
	return err
}

func (w *workload) checkSleepers(want int) error {
	known, err := tryKubectl("get", "pods", "-n", "default", "-l", "app=sleeper", "-o", "jsonpath={.items[*].metadata.name}")
	if running := sleepers(w.t); err == nil && (len(running) != want || !slices.Equal(running, strings.Fields(known))) {
		return fmt.Errorf("the pods are [%s], and the nodes run %v", known, running)
	}
	return err
}

// sleepers returns the sorted names of the Deployment's pods that have a process on a node.
func sleepers(t *testing.T) (pods []string) {
	t.Helper()
	for _, n := range shared.Nodes() {
		out, err := n.Run(context.WithoutCancel(t.Context()),
			`for pid in $(pgrep -f '^/bin/busybox sleep 98765'); do nsenter -t $pid -u uname -n || true; done`)
		if err != nil {
			t.Fatal(err)
		}
		pods = append(pods, strings.Fields(out)...)
	}
	slices.Sort(pods)
	return pods
}
