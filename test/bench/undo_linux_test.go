package main

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kubectl-etcd/kubectl-etcd/test/controlplane"
)

const (
	comparedCount = 2000
	// manyPrograms share the work that is not timed.
	manyPrograms = 8
)

// BenchmarkUndo compares the undo of a change to many ConfigMaps with kubectl apply of their old manifests.
func BenchmarkUndo(b *testing.B) {
	plugin := filepath.Join(b.TempDir(), "kubectl-etcd")
	if out, err := exec.CommandContext(b.Context(), "go", "build", "-o", plugin, "../../cmd/kubectl-etcd").CombinedOutput(); err != nil {
		b.Fatalf("build: %v\n%s", err, out)
	}
	b.Run("client-side", func(b *testing.B) { benchUndo(b, plugin, comparedCount, "--server-side=false") })
	for _, count := range []int{comparedCount, 10 * comparedCount} { // kubectl would need an hour for that many patches of its own
		b.Run(fmt.Sprint("server-side-", count), func(b *testing.B) { benchUndo(b, plugin, count, "--server-side") })
	}
}

func benchUndo(b *testing.B, plugin string, count int, side string) {
	c := controlplane.Start(b, controlplane.Selected(), "--etcd-compaction-interval=0")
	run := func(program string, args ...string) (out []byte, took time.Duration, megabytes float64) {
		command, began := c.Command(b.Context(), program, args...), time.Now()
		out, err := command.Output()
		if err != nil {
			b.Fatalf("%q: %v\n%s", args, err, out)
		}
		usage, _ := command.ProcessState.SysUsage().(*syscall.Rusage)
		return out, time.Since(began), float64(usage.Maxrss) / 1024
	}
	apply := func(value string, programs int) time.Duration {
		const object = `{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "c%d"}, "data": {"version": %q, "text": %q}}`
		var group errgroup.Group
		began := time.Now()
		for part := range programs {
			var manifest strings.Builder
			for i := part; i < count; i += programs {
				fmt.Fprintf(&manifest, object, i, value, strings.Repeat("x", 1000))
			}
			kubectl := c.Command(b.Context(), c.KubectlPath(), "apply", side, "-f", "-")
			kubectl.Stdin = strings.NewReader(manifest.String())
			group.Go(kubectl.Run)
		}
		failOn(b, group.Wait())
		return time.Since(began)
	}
	apply("old", manyPrograms)
	programs := 1
	if count > comparedCount {
		programs = manyPrograms
	}
	applied := apply("new", programs) // as much work as the way back

	out, _, _ := run(plugin, "history", "-n", "default", "-o", "json", "--endpoints", c.Endpoint)
	var list struct{ Actions []struct{ ID string } }
	failOn(b, json.Unmarshal(out, &list))
	out, undone, megabytes := run(plugin, "undo", list.Actions[0].ID, "--yes", "--endpoints", c.Endpoint)
	if left := strings.Count(c.Kubectl(b, "", "get", "configmaps", "-o", "jsonpath={.items[*].data.version}"), "new"); left > 0 {
		b.Fatalf("%d objects are not back:\n%.2000s", left, out)
	}
	b.ReportMetric(undone.Seconds(), "s/undo")
	b.ReportMetric(megabytes, "MB/undo")
	if programs == 1 {
		b.ReportMetric(undone.Seconds()/applied.Seconds(), "undo/apply")
	}
}
