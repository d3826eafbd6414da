//go:build tools

package onnode

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune/rollout"
)

// Files and the command lines of jobs are written as text here, in the form that release 55795600 has.
const (
	restartFile   = recover.Home + "/rollout.json"
	restartWorker = "kubectl-etcd rollout work"
)

// The node has no certificates.
var recoverOnNode = []string{"recover", "--on-node", "--overrule=certificate"}

// request returns the input for a call. The program answers a wrong mark with its own.
func request(t *testing.T, body string, args ...string) io.Reader {
	t.Helper()
	_, out := run(t, strings.NewReader("wrong "), args...)
	mark, _, _ := strings.Cut(strings.TrimSpace(out), " ")
	return strings.NewReader(mark + ` {"Body":` + body + "}")
}

// call returns the answers to a request.
func call(t *testing.T, body string, args ...string) string {
	t.Helper()
	code, out := run(t, request(t, body, args...), args...)
	if code != 0 {
		t.Fatalf("exit code %d: %s", code, out)
	}
	return out
}

// ask sends a request of tune --apply, which must not be refused.
func ask(t *testing.T, body string) rollout.State {
	t.Helper()
	var answer struct {
		Failure *node.Failure
		Body    rollout.State
	}
	_, text, _ := strings.Cut(call(t, body, "rollout"), " ")
	if err := json.Unmarshal([]byte(text), &answer); err != nil || answer.Failure != nil {
		t.Fatalf("%v: %s", err, text)
	}
	return answer.Body
}

// restart is the request for a restart that waits an hour for etcd.
var restart = fmt.Sprintf(`{"Start":{"ID":"a","Goal":{"snapshot-count":"5000"},"Before":%q,"After":%q,"GiveUpAfter":%d}}`, before, after, time.Hour)

func beginRestart(t *testing.T) {
	t.Helper()
	ask(t, restart)
	eventually(t, "the new manifest is in place", func() bool { return read(etcdManifest) == after })
}

// rebootDuringRestart leaves a restart that has written its manifest, and has no process.
func rebootDuringRestart(t *testing.T) {
	t.Helper()
	put(t, etcdManifest, after)
	put(t, restartFile, fmt.Sprintf(`{"ID":"a","Goal":{"snapshot-count":"5000"},"RunBegan":"2026-01-01T00:00:00Z","Before":%q,"After":%q,`+
		`"GiveUpAfter":1000000,"Received":"2026-01-01T00:00:01Z","Begun":true,"Answered":true,"Failure":"","RolledBack":false}`, before, after))
}

var followArgs = []string{"recover", "serve", "follow"}

// follow is the request that starts a recovery's job, in which the node waits for the others.
func follow(id string, wait time.Duration) string {
	return fmt.Sprintf(`{"Job":{"ID":%q,"Unattended":true,"Port":2378,"GiveUpAfter":%d}}`, id, wait)
}

func TestToolRecoverRefusesDuringARestart(t *testing.T) {
	onNode(t, func() {
		beginRestart(t)
		wantText(t, call(t, "{}", "recover", "serve", "look"), `"kind":"restart"`)
		code, out := run(t, nil, append(recoverOnNode, "--dry-run")...)
		if code != 7 {
			t.Fatalf("exit code %d with --dry-run: %s", code, out)
		}
		code, out = run(t, nil, recoverOnNode...)
		wantText(t, out, "nothing was changed", "tune --apply", "--overrule", "restart")
		if s := ask(t, "{}"); code != 7 || s.Manifest != after || !s.Job.Ended.IsZero() || strings.Contains(fmt.Sprint(s.Obstacles), "tune --apply") {
			t.Errorf("exit code %d, and the restart has %+v with %+v", code, s, s.Job)
		}
	})
}

func TestToolRestartRefusesDuringARecovery(t *testing.T) {
	onNode(t, func() {
		recovery, output := begin(t, recoverOnNode...)
		eventually(t, "the recovery waits", func() bool { return strings.Contains(read(output), "waiting for the node that has the snapshot") })
		if out := call(t, restart, "rollout"); !strings.Contains(out, "a recovery is under way") || read(restartFile) != "" {
			t.Fatalf("got %s", out)
		}

		// A restart that was accepted just before the recovery began changes nothing.
		job := fmt.Sprintf(`{"ID":"b","Before":%q,"After":%q,"Received":%q}`, before, after, time.Now().Format(time.RFC3339))
		put(t, restartFile, job)
		if code, out := run(t, nil, "rollout", "work"); code != 0 || read(restartFile) != job {
			t.Fatalf("exit code %d, with %s: %s", code, read(restartFile), out)
		}
		must(t, syscall.Unlink(restartFile))

		must(t, recovery.Process.Kill())
		_ = recovery.Wait()
		beginRestart(t)
	})
}

func TestToolRecoverEndsAFrozenRestart(t *testing.T) {
	onNode(t, func() {
		beginRestart(t)
		for _, pid := range processes(restartWorker) {
			must(t, syscall.Kill(pid, syscall.SIGSTOP))
		}
		recovery, output := begin(t, append(recoverOnNode, "--overrule=restart")...)
		eventually(t, "the recovery waits", func() bool {
			return strings.Contains(read(output), "\nwaiting") || strings.Contains(read(output), "error")
		})
		wantText(t, read(output), "tune --apply", "old manifest", "waiting for the node that has the snapshot")
		if left := processes(restartWorker); left != nil || read(etcdManifest) != before {
			t.Errorf("the processes %v are left, and the manifest is:\n%s", left, read(etcdManifest))
		}
		must(t, recovery.Process.Kill())
		_ = recovery.Wait()
		if s := ask(t, "{}"); s.Job == nil || s.Job.Ended.IsZero() || !s.Job.RolledBack || !strings.Contains(s.Job.Failure, "a recovery") {
			t.Errorf("the next tune --apply finds %+v", s.Job)
		}
	})
}

func TestToolRecoverEndsADeadRestart(t *testing.T) {
	onNode(t, func() {
		rebootDuringRestart(t)
		if out := call(t, "{}", "recover", "serve", "look"); strings.Contains(out, `"kind":"restart"`) {
			t.Errorf("it is an obstacle: %s", out)
		}
		out := call(t, follow("a", time.Millisecond), followArgs...)
		wantText(t, out, "tune --apply", "old manifest", "no other node has connected")
		if read(etcdManifest) != before {
			t.Errorf("the recovery would start etcd with:\n%s", read(etcdManifest))
		}
	})
}

func TestToolRecoverDespiteADamagedRestart(t *testing.T) {
	onNode(t, func() {
		put(t, restartFile, "{")
		out := call(t, follow("a", time.Millisecond), followArgs...)
		wantText(t, out, "warning", restartFile, "no other node has connected")
	})
}

func TestToolReleasedRestartResumes(t *testing.T) {
	onNode(t, func() {
		rebootDuringRestart(t)
		var s rollout.State
		eventually(t, "the restart has ended", func() bool { s = ask(t, "{}"); return !s.Job.Ended.IsZero() })
		if !s.Job.RolledBack || s.Manifest != before || !strings.Contains(s.Job.Failure, "etcd did not start") {
			t.Errorf("got %+v with %+v", s, s.Job)
		}
	})
}

// A job's process is started again after it was killed, until another job replaces it.
func TestToolRecoveryJob(t *testing.T) {
	onNode(t, func() {
		const worker = `../kubectl-etcd recover serve {"Op":"work"}`
		first, output := beginWith(t, request(t, follow("a", time.Hour), followArgs...), followArgs...)
		eventually(t, "the job runs", func() bool { return processes(worker) != nil })
		killed := processes(worker)[0]
		must(t, syscall.Kill(killed, syscall.SIGKILL))
		eventually(t, "it runs again", func() bool { now := processes(worker); return len(now) == 1 && now[0] != killed })

		out := call(t, follow("b", time.Millisecond), followArgs...)
		wantText(t, out, "no other node has connected")
		must(t, first.Wait())
		wantText(t, read(output), "another command has taken over")
		eventually(t, "no process is left", func() bool { return processes(worker) == nil && processes("launch.sh") == nil })
	})
}

// An earlier release has left a job. Its launcher runs the node's present copy, and a caller follows it.
func TestToolReleasedRecoveryJobResumes(t *testing.T) {
	onNode(t, func() {
		put(t, node.RecoveryDir+"/job", `{"ID":"a","Request":"then","Unattended":true,"Port":2378,"GiveUpAfter":1000000}`)
		if code, out := run(t, nil, "recover", "serve", `{"Op":"work"}`); code != 0 {
			t.Fatalf("exit code %d: %s", code, out)
		}
		wantText(t, read(node.RecoveryDir+"/result"), `"alone"`)
		put(t, node.RecoveryDir+"/result", `{"Error":"nothing was changed: as it was then","Proof":null}`)
		wantText(t, call(t, "{}", "recover", "serve", "look"), `"Request":"then"`)
		wantText(t, call(t, "{}", followArgs...), "as it was then")
	})
}
