//go:build e2e

package versions

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
)

const (
	headroom    = 256e6 // the member's limit, above its usual need
	mostGrowth  = 150e6 // what a reader may take of that
	readerLimit = 2 * time.Minute
)

// One process of the member serves all readers, so each also finds the garbage of those before it.
func TestAMemberWithAMemoryLimitSurvivesEveryReader(t *testing.T) {
	newCgroup(t) // before anything is built
	program := filepath.Join(t.TempDir(), "kubectl-etcd")
	output(t, "go", "build", "-ldflags=-s -w", "-o", program, "../../../cmd/kubectl-etcd")
	kubectl, err := binaries.Programs(t.Context(), t.Output())
	must(t, err)
	for _, version := range []string{releases[0], binaries.EtcdVersion} {
		for _, s := range shapes {
			t.Run(version+"/"+s.name, func(t *testing.T) {
				bin, err := binaries.Etcd(t.Context(), t.Output(), version)
				must(t, err)
				l := &memoryLab{
					program: program, path: kubectl, kubeconfig: serveAPI(t), dir: t.TempDir(), suspended: map[reader]*reading{},
					member: keptMember{binary: filepath.Join(bin, "etcd"), dir: t.TempDir(), client: freeURL(t), peer: freeURL(t)},
				}
				l.fill(t, s)
				l.readAll(t)
				t.Run("one request for all is fatal", func(t *testing.T) { l.control(t, s) })
			})
		}
	}
}

// memoryLab is a member with data of one shape.
type memoryLab struct {
	program, path, dir string
	kubeconfig         string
	member             keptMember
	running            *runningMember
	before, last       int64
	suspended          map[reader]*reading
}

// fill writes the data. The readers that have an outage begin before the large values.
func (l *memoryLab) fill(t *testing.T, s shape) {
	t.Helper()
	l.running = l.member.start(t)
	w := &filler{t: t, client: connect(t, l.member.client)}
	w.begin()
	l.last = w.last
	l.start(t, reader{line: "backup -f SMALL"}).await(t, l.running)
	for _, r := range readers {
		if r.kind != paused && r.kind != restarted {
			continue
		}
		early := l.start(t, r)
		early.await(t, l.running)
		if r.kind == paused {
			must(t, early.cmd.Process.Signal(syscall.SIGSTOP))
			l.suspended[r] = early
		} else {
			early.stop()
		}
	}
	l.before = s.fill(w)
	w.end()
	l.last = w.last
}

func (l *memoryLab) readAll(t *testing.T) {
	t.Helper()
	fresh := false
	for _, r := range readers {
		if !fresh { // so that only the reader that was at fault fails
			l.running.stop()
			l.running = l.member.startLimited(t)
		}
		fresh = t.Run(r.String(), func(t *testing.T) { l.read(t, r) })
	}
}

func (l *memoryLab) read(t *testing.T, r reader) {
	t.Helper()
	run := l.suspended[r]
	if run == nil {
		run = l.start(t, r)
	} else {
		run.shows = regexp.MustCompile(l.words(r).Replace(r.shows))
		must(t, run.cmd.Process.Signal(syscall.SIGCONT))
	}
	defer run.stop()
	most := run.await(t, l.running)
	t.Logf("%d MB above the usual %d", (most-l.running.usual)/1e6, l.running.usual/1e6)
	if most-l.running.usual > mostGrowth {
		t.Errorf("the member's memory grew by more than %.0f MB", mostGrowth/1e6)
	}
	// The member may still be working on a request that the reader has given up.
	if _, err := connect(t, l.member.client).Get(t.Context(), "alive"); err != nil || l.running.hasKilled(t) {
		t.Errorf("the member has not survived: %v", err)
	}
}

// control shows that the limit is real, and that the data is enough to reach it.
func (l *memoryLab) control(t *testing.T, s shape) {
	t.Helper()
	l.running.stop()
	l.running = l.member.startLimited(t)
	ctx, cancel := context.WithTimeout(t.Context(), readerLimit)
	defer cancel()
	client := connect(t, l.member.client)
	go func() { s.control(ctx, client, l.before); cancel() }()
	for ctx.Err() == nil && !l.running.hasKilled(t) {
		time.Sleep(10 * time.Millisecond)
	}
	if !l.running.hasKilled(t) {
		t.Errorf("the kernel has not killed the member, which has %d MB", l.running.memory()/1e6)
	}
}

func (l *memoryLab) words(r reader) *strings.Replacer {
	return strings.NewReplacer("BEFORE", fmt.Sprint(l.before), "LAST", fmt.Sprint(l.last), "SMALL", filepath.Join(l.dir, "small.db"),
		"NEW", filepath.Join(l.home(r), "new"), "KUBECONFIG", l.kubeconfig)
}

// home is a folder that only one reader uses.
func (l *memoryLab) home(r reader) string {
	return filepath.Join(l.dir, fmt.Sprint(slices.Index(readers, r)))
}

// reading is a run of a reader.
type reading struct {
	reader
	shows  *regexp.Regexp
	cmd    *exec.Cmd
	output string // a file
	ended  chan struct{}
}

func (l *memoryLab) start(t *testing.T, r reader) *reading {
	t.Helper()
	words := l.words(r)
	own, rest, nested := strings.Cut(r.line, " -- ")
	line := own + " --timeout 1m --endpoints " + l.member.client
	if nested {
		line += " -- " + rest
	}
	args := strings.Fields(line)
	for i := range args {
		args[i] = words.Replace(args[i])
	}
	must(t, os.MkdirAll(l.home(r), 0o700))
	out, err := os.Create(filepath.Join(l.home(r), "output"))
	must(t, err)
	cmd := exec.CommandContext(t.Context(), l.program, args...)
	cmd.Env = []string{"HOME=" + l.home(r), "PATH=" + l.path, "KUBECONFIG=" + os.DevNull, "AWS_EC2_METADATA_DISABLED=true"}
	cmd.Stdout, cmd.Stderr = out, out
	// If a group with a suspended process loses its parent, all of it gets SIGHUP.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	must(t, cmd.Start())
	must(t, out.Close())
	run := &reading{reader: r, shows: regexp.MustCompile(words.Replace(r.shows)), cmd: cmd, output: out.Name(), ended: make(chan struct{})}
	go func() {
		defer close(run.ended)
		_ = cmd.Wait() // await reads the exit code
	}()
	t.Cleanup(func() { <-run.ended })
	return run
}

// await waits until the reader has done its work, and returns the most memory that the member has had meanwhile.
func (r *reading) await(t *testing.T, member *runningMember) (most int64) {
	t.Helper()
	said := func() []byte {
		text, err := os.ReadFile(r.output)
		must(t, err)
		return text
	}
	for limit := time.After(readerLimit); r.kind == "" || !r.shows.Match(said()); {
		most = max(most, member.memory())
		if member.hasKilled(t) {
			t.Fatalf("the kernel has killed the member during %s:\n%.2000s", r, said())
		}
		select {
		case <-time.After(10 * time.Millisecond):
		case <-limit:
			t.Fatalf("%s has not shown %q within %s:\n%.2000s", r, r.shows, readerLimit, said())
		case <-r.ended:
			if code := r.cmd.ProcessState.ExitCode(); code != r.exit || !r.shows.Match(said()) {
				t.Fatalf("%s has exit code %d, and should have %d and show %q:\n%.2000s", r, code, r.exit, r.shows, said())
			}
			return most
		}
	}
	return most
}

// stop is like Ctrl-C.
func (r *reading) stop() {
	_ = r.cmd.Process.Signal(os.Interrupt) // it may have ended
	select {
	case <-r.ended:
	case <-time.After(10 * time.Second): // the end of the test kills it
	}
}
