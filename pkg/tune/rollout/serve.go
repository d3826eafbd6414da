package rollout

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
)

// ServeCommand is the hidden command that runs [Serve], with WorkArgument [Work], and with TunnelArgument [Tunnel].
const (
	ServeCommand   = "rollout"
	WorkArgument   = "work"
	TunnelArgument = "tunnel"
)

const (
	// oldManifest is where a node keeps etcd's manifest from before its last job, for a person.
	oldManifest = node.Home + "/etcd.yaml.before"

	jobFile = node.Home + "/rollout.json"
	// serving is held while a request is answered.
	serving node.Lock = jobFile + "/serve"
	// remembered is how long a run that was interrupted is continued.
	remembered = 24 * time.Hour
)

// request is what a caller wants from a node. The answer is always its State.
type request struct {
	Check  Flags `json:",omitempty"`
	Start  *Job  `json:",omitempty"`
	Forget bool  `json:",omitempty"`
	// Remember are flags for kubeadm's configuration; with DryRun, it is not changed.
	Remember Flags `json:",omitempty"`
	DryRun   bool  `json:",omitempty"`
}

// State is what a node reports.
type State struct {
	nodecheck.Probe
	Member         string
	Host           string // where the other members reach it
	File, Manifest string // of etcd
	Running        bool   // etcd's process has the arguments in Manifest
	Obstacles      []nodecheck.Obstacle
	Job            *Job   // the last one; nil if there is none
	Rejected       string // what etcd says about the flags to check, if it doesn't accept them
	Remembered     remembrance
}

var call = node.Call[request, State]{Args: []string{ServeCommand}}

// Serve answers one request, on a node.
func Serve(ctx context.Context, in io.Reader, out io.Writer, recovers nodecheck.RecoveryTest) error {
	return call.Serve(ctx, in, out, func(ctx context.Context, r request) (State, error) { return serve(ctx, r, recovers) })
}

var errRecovery = errors.New("a recovery is under way; run this again when it has ended")

// readIdle reads this node, unless a recovery is under way. That may have moved its manifests away.
func readIdle(recovers nodecheck.RecoveryTest) (*nodecheck.Node, error) {
	underWay, err := recovers(nodecheck.Kubernetes)
	if err != nil {
		return nil, err
	}
	if underWay || recovering.Held() {
		return nil, errRecovery
	}
	return nodecheck.ReadNode("/")
}

func serve(ctx context.Context, r request, recovers nodecheck.RecoveryTest) (s State, err error) {
	here, err := readIdle(recovers)
	if err != nil {
		return s, errors.New(strings.TrimPrefix(err.Error(), nodecheck.ErrUnsupported.Error()+": "))
	}
	if !here.Runner().Pod(node.Etcd) {
		return s, errors.New("no static pod runs its etcd")
	}
	host := hostOf(here)
	s = State{Member: here.Member, Host: here.Host, File: host.Config(node.Etcd), Probe: here.Probe(ctx)}
	// What a recovery can't start with, a restart can't either. The API server is not restarted, and Job shows a restart.
	others := here.Own(nodecheck.Credentials(host)...)
	s.Obstacles = slices.DeleteFunc(here.Obstacles(), func(o nodecheck.Obstacle) bool {
		return o.Kind == nodecheck.EncryptionKind || o.Kind == nodecheck.RestartKind || slices.Contains(others, o)
	})
	if info, err := os.Lstat(s.File); err == nil && !info.Mode().IsRegular() {
		return s, errors.New(s.File + " is a link; put the file itself there")
	}
	unlock, err := serving.Take(ctx, 30*time.Second)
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
	switch s.Manifest, s.Running = string(text), host.EtcdProcess(string(text)) != 0; {
	case r.Check != nil:
		if pid := host.EtcdProcess(s.Manifest); pid != 0 {
			s.Rejected = rejected(ctx, fmt.Sprintf("/proc/%d/exe", pid), s.Manifest, r.Check)
		}
	case r.Remember != nil:
		s.Remembered = rememberHere(ctx, here, r.Remember, r.DryRun)
	case r.Forget && s.Job != nil && !s.Job.running():
		s.Job, err = nil, os.Remove(jobFile)
	case r.Start == nil, s.Job != nil && s.Job.ID == r.Start.ID:
	case s.Job.running() || s.Manifest != r.Start.Before:
		return s, errors.New("something else is changing " + s.File)
	default:
		s.Job, r.Start.Answered, r.Start.Received = r.Start, s.Answers, time.Now()
		if err = node.WriteFile(oldManifest, s.Manifest); err == nil {
			err = saveJob(s.Job)
		}
	}
	if err == nil && s.Job.running() {
		err = startWorker(ctx)
	}
	return s, err
}

// Tunnel connects in and out to this node's etcd.
func Tunnel(ctx context.Context, in io.Reader, out io.Writer) error {
	return node.Tunnel(ctx, node.StaticPods{Kubernetes: nodecheck.Kubernetes}, in, out)
}

// hostOf returns how a node runs etcd. The caller plans changes to a manifest, so only static pods will do.
func hostOf(n *nodecheck.Node) node.Host { return node.StaticPods{Kubernetes: n.Kubernetes} }

func machineOf(n *nodecheck.Node) machine {
	return machine{Host: hostOf(n), every: time.Second / 2, probe: n.Probe, save: saveJob}
}

// worker returns the process that runs [Work].
func worker() node.Job {
	return node.Job{Description: "restart of etcd", Dir: node.Home + "/rollout", Args: []string{ServeCommand, WorkArgument}}
}

// startWorker starts [Work], unless it runs. So a job goes on after the node was restarted.
func startWorker(ctx context.Context) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	return worker().Start(ctx, program, func() bool {
		job, _ := loadJob() // the next request reports a damaged one
		return !job.running()
	})
}

// Work does this node's job, if it has one that has not ended, and no recovery is under way.
func Work(ctx context.Context, recovers nodecheck.RecoveryTest) error {
	unlock, err := node.Restarting.Take(ctx, time.Second)
	if err != nil {
		return nil // another process does it
	}
	defer unlock()
	job, err := loadJob()
	if err != nil || !job.running() {
		return err
	}
	here, err := readIdle(recovers)
	if errors.Is(err, errRecovery) {
		return nil
	}
	if err != nil {
		return err
	}
	return job.do(ctx, machineOf(here))
}

// loadJob returns the last job, or nil if there is none, or it has ended long ago.
func loadJob() (*Job, error) {
	job, err := node.Load(jobFile, &Job{})
	if job == nil || !job.running() && time.Since(job.Ended).Abs() > remembered {
		return nil, err
	}
	return job, nil
}

func saveJob(job *Job) error { return node.Save(jobFile, job) }
