//go:build linux && drills

package backups

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"testing"
	"time"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

// machineEnv has a machine in JSON, and makes the test's binary the program.
const machineEnv = "DRILL_MACHINE"

// machine is what one run of the program finds. It has mounts of its own.
type machine struct {
	Offset       time.Duration // of its clock
	Share, Point string        // a folder, and where it is mounted
	Away         bool
}

func TestMain(m *testing.M) {
	if text := os.Getenv(machineEnv); text != "" {
		var on machine
		if err := json.Unmarshal([]byte(text), &on); err != nil {
			log.Fatal(err)
		}
		os.Exit(on.run()) //nolint:forbidigo // this is the main of the program
	}
	m.Run()
}

// run is the program's main, in the share's folder. SIGUSR1 takes the share away, and SIGUSR2 brings it back.
func (m machine) run() int {
	check := func(err error) {
		if err != nil {
			panic(err)
		}
	}
	if !m.Away {
		check(syscall.Mount(m.Share, m.Point, "", syscall.MS_BIND, ""))
	}
	check(os.Chdir(m.Point))
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, syscall.SIGUSR1, syscall.SIGUSR2)
	go func() {
		for s := range signals {
			if s == syscall.SIGUSR1 {
				check(syscall.Unmount(m.Point, syscall.MNT_DETACH))
				_, _ = fmt.Fprintln(os.Stdout, unmounted)
			} else {
				check(syscall.Mount(m.Share, m.Point, "", syscall.MS_BIND, ""))
			}
		}
	}()
	ctx, stop := signal.NotifyContext(deadline.ShiftClock(context.Background(), m.Offset), syscall.SIGTERM)
	defer stop()
	return cmd.Main(ctx, os.Args[1:], genericiooptions.IOStreams{In: os.Stdin, Out: os.Stdout, ErrOut: os.Stderr})
}

const unmounted = "(the share is unmounted)"

// patience is how long anything may take. Only a drill that fails reaches it.
const patience = 3 * time.Minute

// process is one run of the program.
type process struct {
	*exec.Cmd
	t      *testing.T
	output string // a file
}

// start starts the program, with a clock that is ahead by offset.
func (s *site) start(offset time.Duration, args ...string) process {
	on, err := json.Marshal(machine{offset, s.share, s.point, s.away.Load() && !s.bucket})
	must(s.t, err)
	output, err := os.CreateTemp(s.home, "output")
	must(s.t, err)
	defer output.Close()
	ctx, cancel := context.WithTimeout(s.t.Context(), patience)
	p := process{exec.CommandContext(ctx, "/proc/self/exe", args...), s.t, output.Name()}
	p.Env = append([]string{machineEnv + "=" + string(on), "HOME=" + s.home, "TMPDIR=" + s.home, "KUBECONFIG=" + os.DevNull, "GOGC=1000"}, s.login...)
	p.Env = append(p.Env, "XDG_CACHE_HOME="+s.cache)
	p.Stdout, p.Stderr, p.SysProcAttr = output, output, &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL}
	s.t.Cleanup(func() {
		if cancel(); p.ProcessState == nil {
			p.end()
		}
	})
	must(s.t, p.Start())
	return p
}

func (p process) printed() string {
	text, err := os.ReadFile(p.output)
	must(p.t, err)
	return string(text)
}

// end waits for the process, and returns all that it has printed, and its exit code.
func (p process) end() (string, int) {
	_ = p.Wait() // the exit code says it
	p.t.Logf("$ kubectl etcd %s\n%s(%s)", strings.Join(p.Args[1:], " "), p.printed(), p.ProcessState)
	return p.printed(), p.ProcessState.ExitCode()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
