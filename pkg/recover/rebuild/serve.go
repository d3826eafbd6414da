package rebuild

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
)

// Argument is that of "recover serve" for [Serve].
const Argument = "rebuild"

type op string

const (
	opSurvey   op = "survey"
	opCheck    op = "check"
	opFurnish  op = "furnish"
	opConclude op = "conclude"
)

type request struct {
	Op    op
	Order order
	Proof *recover.Proof
}

type answer struct {
	Survey Survey
	findings
	Result *Result
}

const (
	// answerLimit is how long a request may take, with the wait for that of an interrupted command.
	answerLimit = 15 * time.Minute
	// programLimit is how long one run of kubeadm may take.
	programLimit = 3 * time.Minute
)

var call = node.Call[request, answer]{Args: []string{"recover", "serve", Argument}}

func (m *Machine) ask(ctx context.Context, r request) (answer, error) {
	return call.Ask(ctx, node.Callee{Shell: m.Target.Shell, Program: recover.Program}, answerLimit, r)
}

// Prove tests the control plane after the recovery in a journal.
type Prove func(context.Context, *recover.Journal) (*recover.Proof, error)

// serving is held during a request. That of an interrupted command may still be at work.
const serving node.Lock = node.Home + "/rebuild"

// Serve answers one request of a [Machine], on that machine.
func Serve(ctx context.Context, in io.Reader, out io.Writer, prove Prove) error {
	return call.Serve(ctx, in, out, func(ctx context.Context, r request) (a answer, err error) {
		unlock, err := serving.Take(ctx, answerLimit/2)
		if err != nil {
			return a, fmt.Errorf("wait for another rebuild on this machine: %w", err)
		}
		defer unlock()
		switch s := here(); r.Op {
		case opSurvey:
			a.Survey, err = s.survey(ctx)
		case opCheck:
			a.findings, err = s.check(ctx, r.Order)
		case opFurnish:
			a.findings, err = s.furnish(ctx, r.Order)
		case opConclude:
			a.Result, err = s.conclude(ctx, r.Proof, prove)
		default:
			err = fmt.Errorf("%w: this one doesn't know the request %q", recover.ErrProgram, r.Op)
		}
		return a, err
	})
}

// site is the machine that this process runs on.
type site struct {
	root    string
	run     func(ctx context.Context, program string, args ...string) (output string, err error)
	job     node.Job // the recovery
	kubelet string   // the URL where it reports its health
}

func here() site {
	return site{root: "/", run: run, job: node.Recovery(), kubelet: nodecheck.KubeletHealth}
}

func (s site) at(path string) string { return filepath.Join(s.root, path) }

func (s site) has(path string) bool {
	_, err := os.Lstat(s.at(path))
	return err == nil
}

// phase runs a phase of kubeadm init.
func (s site) phase(ctx context.Context, name ...string) error {
	_, err := s.run(ctx, "kubeadm", slices.Concat([]string{"init", "phase"}, name, []string{"--config", s.at(ConfigFile)})...)
	return err
}

// run returns a program's standard output. The error has its last lines.
func run(ctx context.Context, program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, programLimit)
	defer cancel()
	file, err := exec.LookPath(program)
	for _, dir := range []string{"/usr/local/bin", "/opt/bin"} { // sudo and ssh may have a short PATH
		if other, missing := exec.LookPath(filepath.Join(dir, program)); err != nil && missing == nil {
			file, err = other, nil
		}
	}
	if err != nil {
		return "", fmt.Errorf("%s is not installed", program)
	}
	c := exec.CommandContext(ctx, file, args...)
	c.WaitDelay = time.Second
	out, err := c.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		lines := strings.Split(strings.TrimSpace(string(exit.Stderr)), "\n")
		lines = slices.DeleteFunc(lines, func(line string) bool { return line == "" || strings.HasPrefix(line, "To see the stack trace") })
		err = fmt.Errorf("%w: %s", err, strings.Join(lines[max(0, len(lines)-3):], "\n"))
	}
	if err != nil && !errors.Is(err, exec.ErrWaitDelay) { // it has started something that keeps its output open
		return "", fmt.Errorf("%s: %w", command.Join(append([]string{program}, args...)), err)
	}
	return strings.TrimSpace(string(out)), nil
}
