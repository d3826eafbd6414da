//go:build e2e

package versions

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
	"github.com/kubectl-etcd/kubectl-etcd/test/process"
)

// mostGrowth is how much memory a command that only reads may add to a member.
const mostGrowth = 150 << 20

// readers are command lines, each with a word of its output. BEFORE is the revision before the history, and OUT a new path.
var readers = map[string]string{
	"status --fail-on never":                     "leader",
	"health --deep --sample 0 --fail-on never":   "passed",
	"backup -f OUT":                              "ok",
	"top":                                        "secrets",
	"top --scratch-dir /dev/null/none":           "secrets",
	"undelete":                                   "shop",
	"undelete namespace/shop --dry-run":          "shop",
	"history configmap/busy -n zoo":              "busy",
	"diff --at BEFORE":                           "deleted",
	"diff --at BEFORE -n zoo":                    "busy",
	"diff configmap/busy -n zoo --at BEFORE":     "busy",
	"tail --since BEFORE --until LAST --deletes": "shop",
}

func TestReadingAddsLittleToAMembersMemory(t *testing.T) {
	program := filepath.Join(t.TempDir(), "kubectl-etcd")
	output(t, "go", "build", "-ldflags=-s -w", "-o", program, "../../../cmd/kubectl-etcd")
	for _, version := range releases {
		t.Run(version, func(t *testing.T) {
			bin, err := binaries.Etcd(t.Context(), os.Stderr, version)
			if err != nil {
				t.Fatal(err)
			}
			m := keptMember{binary: filepath.Join(bin, "etcd"), dir: t.TempDir(), client: freeURL(t), peer: freeURL(t)}
			var before, last int64
			t.Run("fill", func(t *testing.T) {
				m.start(t)
				before, last = fillHeavily(t, connect(t, m.client))
			})
			for line, shows := range readers {
				t.Run(line, func(t *testing.T) {
					words := strings.NewReplacer("BEFORE", fmt.Sprint(before), "LAST", fmt.Sprint(last), "OUT", filepath.Join(t.TempDir(), "out"))
					pid := m.start(t) // a new process has no memory to spare from the last command
					connect(t, m.client)
					read := exec.CommandContext(t.Context(), program, append(strings.Fields(words.Replace(line)), "--endpoints", m.client, "--timeout", "1m")...)
					read.Env = []string{"HOME=" + t.TempDir(), "KUBECONFIG=" + os.DevNull}
					checkGrowth(t, pid, read, shows)
				})
			}
		})
	}
}

// keptMember is an etcd that keeps its data between runs.
type keptMember struct{ binary, dir, client, peer string }

// start runs the member until the test ends. It takes snapshots of raft often, so that a start reads few values from the log.
func (m keptMember) start(t *testing.T) (pid int) {
	t.Helper()
	etcd := exec.CommandContext(context.WithoutCancel(t.Context()), m.binary, "--name=m0", "--data-dir="+m.dir, "--initial-cluster=m0="+m.peer,
		"--initial-advertise-peer-urls="+m.peer, "--listen-peer-urls="+m.peer, "--advertise-client-urls="+m.client, "--listen-client-urls="+m.client,
		"--snapshot-count=20", "--log-level=warn")
	process.Start(t, etcd)
	return etcd.Process.Pid
}

// fillHeavily writes small Secrets that large ones follow, then many versions of a large object, and deletes a namespace.
func fillHeavily(t *testing.T, c *clientv3.Client) (before, last int64) {
	t.Helper()
	do := func(op clientv3.Op) {
		answer, err := c.Txn(t.Context()).Then(op).Commit()
		if err != nil {
			t.Fatal(err)
		}
		last = answer.Header.Revision
	}
	put := func(kind, namespace, name, data string) {
		key := "/registry/" + strings.ToLower(kind) + "s/" + strings.TrimPrefix(namespace+"/"+name, "/")
		do(clientv3.OpPut(key, fmt.Sprintf(`{"apiVersion":"v1","kind":%q,"metadata":{"namespace":%q,"name":%q,"uid":%q},"data":{"a":%q}}`,
			kind, namespace, name, key, data)))
	}
	for _, namespace := range []string{"kube-system", "shop", "zoo"} {
		put("Namespace", "", namespace, "")
		put("ConfigMap", namespace, "settings", "")
	}
	for i := range 200 {
		put("Secret", "kube-system", fmt.Sprint("small-", i), "AAAA")
		put("Secret", "shop", fmt.Sprint("small-", i), "AAAA")
		put("Secret", "zoo", fmt.Sprint("large-", i), strings.Repeat("AAAA", 250_000))
	}
	put("ConfigMap", "zoo", "busy", "")
	before = last
	if _, err := c.Compact(t.Context(), before-1, clientv3.WithCompactPhysical()); err != nil {
		t.Fatal(err)
	}
	for i := range 400 {
		put("ConfigMap", "zoo", "busy", fmt.Sprint(strings.Repeat("x", 300_000), i))
	}
	do(clientv3.OpDelete("/registry/secrets/shop/", clientv3.WithPrefix()))
	do(clientv3.OpDelete("/registry/configmaps/shop/settings"))
	do(clientv3.OpDelete("/registry/namespaces/shop"))
	for i := range 50 {
		put("ConfigMap", "kube-system", "settings", fmt.Sprint(i))
	}
	return before, last
}

// checkGrowth runs a command, and watches the memory of a process meanwhile.
func checkGrowth(t *testing.T, pid int, read *exec.Cmd, shows string) {
	t.Helper()
	var out bytes.Buffer
	read.Stdout, read.Stderr = &out, &out
	first := anonymousMemory(t, pid)
	ended, most := make(chan error, 1), first
	go func() { ended <- read.Run() }()
	for len(ended) == 0 {
		time.Sleep(10 * time.Millisecond)
		most = max(most, anonymousMemory(t, pid))
	}
	t.Logf("from %d to %d MiB", first>>20, most>>20)
	if most-first > mostGrowth {
		t.Errorf("the member's memory grew by %d MiB", (most-first)>>20)
	}
	if err := <-ended; err != nil && !strings.HasPrefix(read.Args[1], "diff") || !strings.Contains(out.String(), shows) {
		t.Errorf("%v, and its output should have %q:\n%.2000s", err, shows, out.String())
	}
}

// anonymousMemory returns the bytes of a process that the kernel can't take back without swap.
func anonymousMemory(t *testing.T, pid int) int64 {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(status), "RssAnon:")
	var kibibytes int64
	if _, err := fmt.Sscan(rest, &kibibytes); err != nil {
		t.Fatalf("the member has ended: %v", err)
	}
	return kibibytes << 10
}
