package node

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"slices"
	"time"

	poll "k8s.io/apimachinery/pkg/util/wait"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

var (
	//go:embed launch.sh
	launchScript string
	//go:embed detach.sh
	detachScript string
)

// Job is work on this node that outlives the SSH session or the pod that starts it. Its command exits with 0 when the
// work has ended. Otherwise it is run again, so it must save its progress.
type Job struct {
	Description string   // for systemd
	Dir         string   // where the command runs, and its stderr is kept
	Args        []string // of this program; they identify the job's processes
}

// RecoveryDir is the folder of [Recovery].
const RecoveryDir = Home + "/job"

// RecoveryWork is the argument of "recover serve" for [Recovery]. It never changes: a job that an earlier release has
// started runs the node's present copy with it, and is recognized by it.
const RecoveryWork = `{"Op":"work"}`

// Recovery returns the job that does a node's part in a recovery. The journal lets it resume after it was killed.
func Recovery() Job {
	return Job{Description: "recovery of etcd", Dir: RecoveryDir, Args: []string{"recover", "serve", RecoveryWork}}
}

func (j Job) launcher() []string { return []string{"/bin/sh", j.Dir + "/launch.sh", "detached"} }

// Start runs the job with a copy of this program, unless the job runs or has ended. So it also continues a job after a
// reboot. The caller must hold a [Lock] against a second start.
func (j Job) Start(ctx context.Context, program string, ended func() bool) error {
	if j.Running() || ended() { // in this order: a job saves its result before it exits
		return nil
	}
	file, script := j.launcher()[1], "set -- "+command.Join(append([]string{program}, j.Args...))+"\n"+launchScript
	if err := errors.Join(os.MkdirAll(j.Dir, 0o700), os.WriteFile(file, []byte(script), 0o600)); err != nil {
		return err
	}
	out, err := exec.CommandContext(ctx, "/bin/sh", append([]string{"-c", detachScript, j.Description}, j.launcher()...)...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("run %s: %w: %s", file, err, out)
	}
	started := func(context.Context) (bool, error) { return j.Running() || ended(), nil }
	if err := poll.PollUntilContextTimeout(ctx, time.Second/20, 10*time.Second, true, started); err != nil {
		return fmt.Errorf("run %s: %w", file, err)
	}
	return nil
}

// Running reports whether the job has a process.
func (j Job) Running() bool { return len(processes(j.owns)) > 0 }

// Stop kills the job's processes, and waits until they are gone.
func (j Job) Stop(ctx context.Context) error {
	return poll.PollUntilContextCancel(ctx, time.Second/2, true, func(context.Context) (bool, error) {
		kill(processes(j.owns))
		return !j.Running(), nil
	})
}

// owns reports whether a command line is that of the job's launcher, or ends with its command, in any build.
func (j Job) owns(argv []string) bool {
	program := len(argv) - len(j.Args) - 1
	return slices.Equal(argv, j.launcher()) || program >= 0 && path.Base(argv[program]) == Program && slices.Equal(argv[program+1:], j.Args)
}
