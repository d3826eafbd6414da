//go:build linux && drills

package accident

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/kubectl-etcd/kubectl-etcd/test/controlplane"
	"github.com/kubectl-etcd/kubectl-etcd/test/process"
)

// This file has the drills whose past is a recording, because etcd and the API server have forgotten it.

// recording is a running "backup --through-api --follow".
type recording struct {
	folder, keyFile, recipient string
	metrics                    string // their address

	stored  atomic.Int64 // the last revision in the archive
	hasBase atomic.Bool
	stop    func(os.Signal)
	signal  func(os.Signal) error
}

func newRecording(t *testing.T) *recording {
	key, err := age.GenerateX25519Identity()
	must(t, err)
	r := &recording{folder: filepath.Join(t.TempDir(), "archive"), keyFile: filepath.Join(t.TempDir(), "key.txt"), recipient: key.Recipient().String()}
	must(t, os.WriteFile(r.keyFile, []byte(key.String()), 0o600))
	return r
}

// record starts a writer, and waits for its first full backup. The operator's commands read the recording from then on.
func (c *cluster) record(t *testing.T, r *recording, flags ...string) {
	args := []string{"backup", "--through-api", "--follow", "--archive", r.folder, "--recipient", r.recipient, "--keep-all", "--flush", "1s", "-o", "json"}
	r.metrics = process.FreeAddress(t)
	writer := c.Command(t.Context(), *program, slices.Concat(args, []string{"--metrics", r.metrics}, flags)...)
	lines, err := writer.StdoutPipe()
	must(t, err)
	writer.Stderr = writer.Stdout
	must(t, writer.Start())
	r.hasBase.Store(false)
	var reading sync.WaitGroup
	reading.Go(func() { r.readLog(t, bufio.NewScanner(lines)) })
	r.signal = writer.Process.Signal
	r.stop = func(signal os.Signal) { stopWriter(writer, signal, &reading) }
	t.Cleanup(func() {
		stopWriter(writer, os.Kill, &reading)
		c.recording = nil
	})
	await(t, "the recording has a full backup", r.hasBase.Load)
	c.recording = r
}

func stopWriter(writer *exec.Cmd, signal os.Signal, reading *sync.WaitGroup) {
	_ = writer.Process.Signal(signal) // it may have ended
	reading.Wait()
	_ = writer.Wait() // a signal has ended it
}

func (r *recording) readLog(t *testing.T, lines *bufio.Scanner) {
	for lines.Scan() {
		var line struct {
			Event string
			Last  int64
		}
		if json.Unmarshal(lines.Bytes(), &line) != nil || line.Event != "segment" && line.Event != "idle" {
			t.Log("the writer:", lines.Text())
		}
		r.stored.Store(max(r.stored.Load(), line.Last))
		r.hasBase.CompareAndSwap(false, line.Event == "base")
	}
}

// awaitRecorded waits until the recording has all that has happened.
func (c *cluster) awaitRecorded(t *testing.T) {
	now := c.advance(t)
	await(t, "the recording is up to date", func() bool { return c.recording.stored.Load() >= now })
}

// withRecording returns the arguments of a command that reads the recording, once that is up to date.
func (c *cluster) withRecording(t *testing.T, args []string) []string {
	if c.recording == nil {
		return args
	}
	c.awaitRecorded(t)
	if slices.Contains(args, "--archive") {
		return args
	}
	return append(slices.Clip(args), "--archive", c.recording.folder, "--identity", c.recording.keyFile)
}

// recordStory records what a story's operator may see, if the drills read recordings.
func (c *cluster) recordStory(t *testing.T, s story) {
	switch {
	case !*recorded:
	case s.role == developer:
		c.record(t, newRecording(t), "-n", s.deletions[0].namespace)
	default:
		c.record(t, newRecording(t))
	}
}

// forgetRecorded lets etcd forget all that the recording has. It does nothing without one.
func (c *cluster) forgetRecorded(t *testing.T) {
	if c.recording != nil {
		c.awaitRecorded(t)
		c.compactAt(t, c.recording.stored.Load())
	}
}

// TestRecording takes back an action after all that can happen to a recording, and then what was done in its gaps.
func TestRecording(t *testing.T) {
	if *as != "" {
		t.Skip("this has no seeds")
	}
	eachSeed(t, []uint64{1}, func(uint64) bool { return false }, func(t *testing.T, c *cluster, _ uint64) {
		p, r := plotOf(1), newRecording(t)
		p.deed, p.conflicts, p.serverSide, p.role, p.route = prune, false, false, administrator, toFirst
		c.record(t, r, "--leave-out", "limitranges")
		c.clear(t) // the definitions are newer than the recording
		c.Kubectl(t, "", "create", "namespace", p.namespace)
		c.Kubectl(t, "", "create", "namespace", "gaps")
		c.Kubectl(t, "", "create", "-n", "gaps", "-f", c.file(t, gapObjects))
		c.install(t, p, p.before)
		time.Sleep(pause)
		want := c.dump(t, p)
		c.act(t, p)
		time.Sleep(pause)
		intact := c.advance(t)

		other := c.AddAPIServer(t)
		c.RestartAPIServer(t, func() { c.changeInGap(t, other, "a") })
		c.RestartAPIServer(t, func() {})
		c.awaitRecorded(t)
		r.stop(os.Kill)
		c.changeInGap(t, other, "b")
		c.record(t, r) // the archive remembers what is left out
		c.forgetRecorded(t)

		c.letIn(t, p.story, 0)
		c.undo(t, p, c.newestAction(t, p, "--since", "1h"), false, want)
		c.checkGaps(t, intact)
		c.checkFailingType(t, r)
		c.checkNewVersion(t)
		c.checkDelay(t, r)
		c.checkFurtherBack(t)
		c.checkNoBackup(t, r)
	})
}

const gapObjects = `{"apiVersion": "v1", "kind": "List", "items": [
	{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "changed-a"}, "data": {"v": "old"}},
	{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "changed-b"}, "data": {"v": "old"}},
	{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "replaced-a"}, "data": {"v": "old"}},
	{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "replaced-b"}, "data": {"v": "old"}},
	{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "deleted-a"}, "stringData": {"v": "old"}},
	{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "deleted-b"}, "stringData": {"v": "old"}},
	{"apiVersion": "v1", "kind": "LimitRange", "metadata": {"name": "left-out"}}]}`

func (*cluster) file(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "objects.json")
	must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// changeInGap changes, replaces, deletes and creates an object through another API server.
func (c *cluster) changeInGap(t *testing.T, server, suffix string) {
	for _, line := range []string{
		`patch configmap changed-%s -p {"data":{"v":"new"}}`, "delete configmap replaced-%s", "create configmap replaced-%s --from-literal=v=new",
		"delete secret deleted-%s", "create configmap created-%s",
	} {
		c.Kubectl(t, "", append(strings.Fields(fmt.Sprintf(line, suffix)), "-n", "gaps", "--server", server)...)
	}
}

// checkGaps takes back what was done in both gaps.
func (c *cluster) checkGaps(t *testing.T, intact int64) {
	if out, _ := c.run(t, "diff", "-n", "gaps", "--at", fmt.Sprint(intact)); strings.Contains(out, "left-out") || !strings.Contains(out, "limitranges") {
		t.Error("diff doesn't know which types were recorded")
	}
	listed, _ := c.run(t, "history", "--since", fmt.Sprint(intact), "-n", "gaps", "-o", "jsonpath={range .actions[*]}ID={.id} {end}")
	ids := regexp.MustCompile(`ID=(\w+)`).FindAllStringSubmatch(listed, -1)
	if len(ids) < 2 {
		t.Error("the gaps have no actions")
	}
	for _, id := range ids {
		if _, ok := c.run(t, "undo", id[1], "--dry-run"); !ok {
			t.Error("an action in a gap can't be undone by its ID")
		}
	}
	if out, ok := c.run(t, "undo", "--since", fmt.Sprint(intact), "-n", "gaps", "--yes"); !ok || !strings.Contains(out, "interrupted") {
		t.Error("the undo has failed, or doesn't name the gap")
	}
	const want = "changed-a=old changed-b=old replaced-a=old replaced-b=old deleted-a=b2xk deleted-b=b2xk left-out="
	all := c.Kubectl(t, "", "get", "configmaps,secrets,limitranges", "-n", "gaps", "--field-selector", "metadata.name!=kube-root-ca.crt",
		"-o", "jsonpath={range .items[*]}{.metadata.name}={.data.v} {end}")
	if strings.TrimSpace(all) != want {
		t.Errorf("the objects are %s, and should be %s", all, want)
	}
}

// checkFailingType makes the widgets unreadable for a while. The other types go on, and the writer's verdict says so.
func (c *cluster) checkFailingType(t *testing.T, r *recording) {
	awaitVerdict := func(ok string) {
		await(t, "the recording's metric is "+ok, func() bool {
			found := recordingOK.FindStringSubmatch(c.Kubectl(t, "", "get", "--raw", "/metrics", "--kubeconfig", os.DevNull, "--server", "http://"+r.metrics))
			return found != nil && found[1] == ok
		})
	}
	awaitVerdict("1")
	const key = "/registry/example.com/widgets/gaps/damaged"
	_, err := c.etcd.Put(t.Context(), key, "no object")
	must(t, err)
	awaitVerdict("0")
	c.Kubectl(t, "", "create", "configmap", "meanwhile", "-n", "gaps")
	if out, _ := c.run(t, "tail", "-n", "gaps", "--since", fmt.Sprint(r.stored.Load())); !strings.Contains(out, "meanwhile") {
		t.Error("one type has stopped the others")
	}
	_, err = c.etcd.Delete(t.Context(), key)
	must(t, err)
	awaitVerdict("1")
}

// checkNewVersion gives a definition a new stored version with another field. An object that is then deleted comes back with it, also if
// it was written in the same second. At last, the definition is deleted.
func (c *cluster) checkNewVersion(t *testing.T) {
	const (
		definition = `{"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "parts.example.org"},
			"spec": {"group": "example.org", "scope": "Namespaced", "names": {"kind": "Part", "plural": "parts"}, "versions": [%s]}}`
		version = `{"name": %q, "served": true, "storage": %t, "schema": {"openAPIV3Schema": {"type": "object", "properties": {%q: {"type": "string"}}}}}`
	)
	for _, versions := range []string{fmt.Sprintf(version, "v1", true, "old"), fmt.Sprintf(version+","+version, "v1", false, "old", "v2", true, "new")} {
		c.Kubectl(t, "", "apply", "-f", c.file(t, fmt.Sprintf(definition, versions)))
		time.Sleep(3 * pause)
	}
	c.Kubectl(t, "", "create", "-n", "gaps", "-f", c.file(t, `{"apiVersion": "example.org/v2", "kind": "Part", "metadata": {"name": "a"}, "new": "kept"}`))
	c.Kubectl(t, "", "delete", "-n", "gaps", "parts", "a")
	c.forgetRecorded(t)
	c.run(t, "undelete", "parts/a", "-n", "gaps", "--yes")
	if got := c.Kubectl(t, "", "get", "-n", "gaps", "parts.v2.example.org", "-o", "jsonpath={.items[*].new}"); got != "kept" {
		t.Errorf("the new version's field is %q", got)
	}
	wider := fmt.Sprintf(definition, fmt.Sprintf(version+","+version, "v1", false, "old", "v2", true, "newer"))
	c.Kubectl(t, "", "apply", "-n", "gaps", "--validate=false",
		"-f", c.file(t, wider), "-f", c.file(t, `{"apiVersion": "example.org/v2", "kind": "Part", "metadata": {"name": "b"}, "newer": "kept"}`))
	want := c.Kubectl(t, "", "get", "-n", "gaps", "parts.v2.example.org", "b", "-o", "jsonpath={.newer}")
	c.Kubectl(t, "", "delete", "-n", "gaps", "parts", "b")
	time.Sleep(pause)
	c.run(t, "undelete", "parts/b", "-n", "gaps", "--yes")
	if got := c.Kubectl(t, "", "get", "-n", "gaps", "parts.v2.example.org", "b", "-o", "jsonpath={.newer}"); got != want {
		t.Errorf("the field that was written together with its definition is %q, and was %q", got, want)
	}
	time.Sleep(pause)
	since := c.advance(t)
	c.Kubectl(t, "", "delete", "crd", "parts.example.org")
	if out, ok := c.run(t, "undo", "--since", fmt.Sprint(since), "-n", "gaps", "--yes"); ok || !strings.Contains(out, "some objects stay deleted") {
		t.Error("the undo of a namespace doesn't name what went with a definition")
	}
}

// checkDelay suspends the writer during a deletion. A period that begins after the deletion doesn't bring it back.
func (c *cluster) checkDelay(t *testing.T, r *recording) {
	must(t, r.signal(syscall.SIGSTOP))
	c.Kubectl(t, "", "delete", "configmap", "meanwhile", "-n", "gaps")
	time.Sleep(15 * time.Second)
	since := time.Now().Format(time.RFC3339)
	time.Sleep(3 * time.Second)
	must(t, r.signal(syscall.SIGCONT))
	time.Sleep(3 * time.Second)
	if out, ok := c.run(t, "undo", "--since", since, "-n", "gaps", "--dry-run"); ok || !strings.Contains(out, "was interrupted from") {
		t.Error("a period begins while the writer saw nothing")
	}
	if out, ok := c.run(t, "diff", "--at", since, "-n", "gaps"); ok || !strings.Contains(out, "is not in the archive") {
		t.Error("diff shows a state that the writer has not seen")
	}
}

// checkFurtherBack undoes a period, and then a longer one. What the first undo has brought back and changed back is no obstacle.
func (c *cluster) checkFurtherBack(t *testing.T) {
	var starts []int64
	for _, lines := range [][]string{{"delete secret deleted-a"}, {`patch configmap changed-a -p {"data":{"v":"new"}}`, "delete configmap changed-a"}} {
		starts = append(starts, c.advance(t))
		for _, line := range lines {
			c.Kubectl(t, "", append(strings.Fields(line), "-n", "gaps")...)
			time.Sleep(pause)
		}
	}
	for _, start := range slices.Backward(starts) {
		if _, ok := c.run(t, "undo", "--since", fmt.Sprint(start), "-n", "gaps", "--yes"); !ok {
			t.Errorf("the undo since revision %d has failed", start)
		}
	}
	if got := c.Kubectl(t, "", "get", "configmap/changed-a", "secret/deleted-a", "-n", "gaps", "-o", "jsonpath={.items[*].data.v}"); got != "old b2xk" {
		t.Errorf("the values are %q", got)
	}
}

var recordingOK = regexp.MustCompile(`(?m)^recording_kubectl_etcd_backup_ok\S* (\d)`)

// checkNoBackup checks that a recording is sound, and that nothing takes it for a backup of etcd.
func (c *cluster) checkNoBackup(t *testing.T, r *recording) {
	for _, name := range []string{"backups", "verify"} {
		if out, ok := c.run(t, name); !ok || name == "backups" && !strings.Contains(out, "no backup of etcd") {
			t.Errorf("%s doesn't find a sound recording", name)
		}
	}
	target := filepath.Join(t.TempDir(), "etcd")
	for _, args := range [][]string{{"export", "--latest", "-f", target, "--no-encryption"}, {"restore", "--latest", "--out-dir", target, "--yes"}} {
		if out, ok := c.run(t, args...); ok || !strings.Contains(out, "is no backup of etcd") {
			t.Errorf("%s doesn't refuse the recording", args[0])
		}
	}
	c.recording = nil
	if out, ok := c.run(t, "backup", "--through-api", "--archive", r.folder, "--no-encryption"); ok || !strings.Contains(out, "always encrypted") {
		t.Error("a recording can be plain")
	}
	mistyped := []string{"backup", "--through-api", "--archive", t.TempDir(), "--recipient", r.recipient, "-n", "gapps"}
	if out, ok := c.run(t, mistyped...); ok || !strings.Contains(out, "no namespace") {
		t.Error("a namespace that doesn't exist is recorded")
	}
}

// TestRecordingNamesAnotherEtcd keeps Secrets in an etcd of their own, as the largest tiers of some providers do.
func TestRecordingNamesAnotherEtcd(t *testing.T) {
	if *as != "" {
		t.Skip("this has no seeds")
	}
	buildProgram(t)
	c := controlplane.Start(t, controlplane.Selected(), "--etcd-servers-overrides=/secrets#"+controlplane.StartEtcd(t))
	r := newRecording(t)
	out, err := c.Command(t.Context(), *program, "backup", "--through-api", "--archive", r.folder, "--recipient", r.recipient, "--keep-all").CombinedOutput()
	if t.Log(string(out)); err == nil || !strings.Contains(string(out), "secrets") {
		t.Error("the backup doesn't fail for the type that it lacks")
	}
}
