package rollout

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/internal/node/nodeprogram"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
)

// ServeCommand is the hidden command that runs [Serve], and with the argument WorkArgument, [Work].
const (
	ServeCommand = "rollout"
	WorkArgument = "work"
)

const (
	// OldManifest is where a node keeps etcd's manifest from before its last job, for a person.
	OldManifest = nodeprogram.Home + "/etcd.yaml.before"

	jobFile = nodeprogram.Home + "/rollout.json"
	// remembered is how long a run that was interrupted is continued.
	remembered = 24 * time.Hour
)

// request is what a caller wants from a node. The answer is always its State.
type request struct {
	Check  Flags `json:",omitempty"`
	Start  *Job  `json:",omitempty"`
	Forget bool  `json:",omitempty"`
}

// State is what a node reports.
type State struct {
	recover.Probe
	Member         string
	File, Manifest string // of etcd
	Running        bool   // etcd's process has the arguments in Manifest
	Obstacles      []recover.Obstacle
	Job            *Job   // the last one; nil if there is none
	Rejected       string // what etcd says about the flags to check, if it doesn't accept them
	Refusal        string // why the request was not carried out
}

// Serve answers one request, on a node.
func Serve(ctx context.Context, in io.Reader, out io.Writer) error {
	var r request
	if err := json.NewDecoder(in).Decode(&r); err != nil {
		return fmt.Errorf("read the request: %w", err)
	}
	s, err := serve(ctx, r)
	if err != nil {
		s.Refusal = err.Error()
	}
	return json.NewEncoder(out).Encode(s)
}

func serve(ctx context.Context, r request) (s State, err error) {
	node, journal, err := recover.Here()
	if err != nil {
		return s, errors.New(strings.TrimPrefix(err.Error(), recover.ErrUnsupported.Error()+": "))
	}
	if journal.UnderWay() {
		return s, errors.New("a recovery is under way")
	}
	s = State{Member: node.Member, File: manifestOf(node), Probe: node.Probe(ctx)}
	// What a recovery can't start with, a restart can't either. The API server is not restarted.
	s.Obstacles = slices.DeleteFunc(node.Obstacles(), func(o recover.Obstacle) bool { return o.Kind == recover.UnknownKeys })
	if info, err := os.Lstat(s.File); err == nil && !info.Mode().IsRegular() {
		return s, errors.New(s.File + " is a link; put the file itself there")
	}
	unlock, err := lock(ctx, "serve", 30*time.Second)
	if err != nil {
		return s, err
	}
	defer unlock()
	if s.Job, err = loadJob(); err != nil {
		return s, err
	}
	text, err := os.ReadFile(s.File) // after the job, so that it is not older than a result
	if err != nil {
		return s, err
	}
	switch s.Manifest, s.Running = string(text), process(string(text)) != 0; {
	case r.Check != nil:
		s.Rejected = rejected(ctx, s.Manifest, r.Check)
	case r.Forget && s.Job != nil && !s.Job.running():
		s.Job, err = nil, os.Remove(jobFile)
	case r.Start == nil, s.Job != nil && s.Job.ID == r.Start.ID:
	case s.Job.running() || s.Manifest != r.Start.Before:
		return s, errors.New("something else is changing " + s.File)
	default:
		s.Job, r.Start.Answered, r.Start.Received = r.Start, s.Answers, time.Now()
		if err = writeFile(OldManifest, s.Manifest); err == nil {
			err = saveJob(s.Job)
		}
	}
	if err == nil && s.Job.running() {
		err = startWorker(ctx)
	}
	return s, err
}

func manifestOf(n *recover.Node) string { return filepath.Join(n.Kubernetes, "manifests", "etcd.yaml") }

// startWorker starts [Work], unless it runs. So a job goes on after the node was restarted.
func startWorker(ctx context.Context) error {
	unlock, err := lock(ctx, WorkArgument, 0)
	if err != nil {
		return nil
	}
	unlock()
	program, err := os.Executable()
	if err != nil {
		return err
	}
	const untilDone = `for _ in $(seq 20); do "$@" && exit; sleep 1; done`
	return nodeprogram.Detach(ctx, "restart of etcd", "/bin/sh", "-c", untilDone, "sh", program, ServeCommand, WorkArgument)
}

// Work does this node's job, if it has one that has not ended.
func Work(ctx context.Context) error {
	unlock, err := lock(ctx, WorkArgument, time.Second)
	if err != nil {
		return nil // another process does it
	}
	defer unlock()
	job, err := loadJob()
	if err != nil || !job.running() {
		return err
	}
	node, _, err := recover.Here()
	if err != nil {
		return err
	}
	return job.do(ctx, machine{
		file: manifestOf(node), every: time.Second / 2, probe: node.Probe, process: process, save: saveJob,
		lastWords: func(since time.Time) string { return lastWords("/var/log/pods", since) },
	})
}

// lock is an abstract socket, which is released when its process exits.
func lock(ctx context.Context, name string, wait time.Duration) (unlock func(), err error) {
	for began := time.Now(); ; {
		socket, err := (&net.ListenConfig{}).Listen(ctx, "unix", "@"+jobFile+"/"+name)
		if err == nil {
			return func() { _ = socket.Close() }, nil
		}
		if time.Since(began) >= wait || !etcd.Sleep(ctx, time.Second/10) {
			return nil, err
		}
	}
}

func loadJob() (*Job, error) {
	text, err := os.ReadFile(jobFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	job := &Job{}
	if err == nil {
		err = json.Unmarshal(text, job)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", jobFile, err)
	}
	if !job.running() && time.Since(job.Ended).Abs() > remembered {
		return nil, nil
	}
	return job, nil
}

func saveJob(job *Job) error {
	text, err := json.Marshal(job)
	if err != nil {
		return err
	}
	return writeFile(jobFile, string(text))
}

// writeFile replaces a file at once. The temporary file is hidden, so the kubelet ignores it.
func writeFile(path, text string) error {
	file, err := durable.Create(path, true)
	if err != nil {
		return err
	}
	defer file.Discard()
	if _, err := io.WriteString(file, text); err != nil {
		return err
	}
	return file.Commit()
}

// rejected returns what the running etcd's program says about flags that it can't parse. With --version, it does
// nothing else. If the program can't be run, the flags pass: a member that doesn't start gets its old manifest.
func rejected(ctx context.Context, manifest string, flags Flags) string {
	pid := process(manifest)
	if pid == 0 {
		return ""
	}
	try := exec.CommandContext(ctx, fmt.Sprintf("/proc/%d/exe", pid), append([]string{"--version"}, flags.Args()...)...)
	try.Env = []string{}
	out, err := try.CombinedOutput()
	if failed, ok := errors.AsType[*exec.ExitError](err); !ok || failed.ExitCode() != 2 { // as after every error in Go's flags
		return ""
	}
	line, _, _ := bytes.Cut(out, []byte("\n"))
	return strings.TrimSpace(string(line))
}
