package recover

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
)

// The files of a job.
const (
	jobDir     = node.RecoveryDir
	jobFile    = jobDir + "/job"
	logFile    = jobDir + "/log"
	resultFile = jobDir + "/result"
)

// starting keeps other processes from starting and stopping jobs.
const starting node.Lock = jobDir

// request is what a caller wants from a node.
type request struct {
	Op     string
	Backup *RemoteBackup `json:",omitempty"`
	Job    *RemoteJob    `json:",omitempty"`
	Peers  []string      `json:",omitempty"` // URLs to ask
	Skip   int           `json:",omitempty"` // lines of the log that the caller has seen

	Timeout time.Duration `json:",omitempty"` // the caller's --timeout
}

// savedJob is what jobFile contains. The job keeps its caller's timeout, also after a reboot.
type savedJob struct {
	RemoteJob
	Timeout time.Duration `json:",omitempty"`
}

const (
	opLook    = "look"
	opReceive = "receive"
	opDiscard = "discard"
	opNeeds   = "needs"
	opExamine = "examine"
	opAsk     = "ask"
	opLoss    = "loss"
	opTrail   = "trail"
	opStart   = "start"
	opWork    = "work"
	opFollow  = "follow"
	opForget  = "forget"
)

// remembered is how long after a recovery ends the same command still refers to it. After that, the command plans a new
// recovery.
const remembered = time.Hour

var errReplaced = errors.New("another command has taken over this recovery, and shows how it ends")

// result is how a job has ended.
type result struct {
	failure
	Proof *Proof
}

// event is what has happened since the previous event.
type event struct {
	Lines  []string
	Result *result
}

// Work does a node's part in a recovery. It returns a proof on the node that has to make one.
type Work func(context.Context, Options) (*Proof, error)

// ServeCaller answers one request of a caller, on a node.
func ServeCaller(ctx context.Context, text string, in io.Reader, out io.Writer, do Work) error {
	err := serve(ctx, text, in, out, do)
	if err != nil {
		_ = json.NewEncoder(out).Encode(remoteFailed(err)) // the exit code reports the failure even without this
	}
	return err
}

func serve(ctx context.Context, text string, in io.Reader, out io.Writer, do Work) error {
	var r request
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		return fmt.Errorf("read the request: %w", err)
	}
	ctx = deadline.With(ctx, r.Timeout)
	switch r.Op {
	case opWork:
		return work(ctx, do)
	case opStart:
		if r.Job != nil {
			return json.NewEncoder(out).Encode(lead(ctx, r.Job))
		}
	case opFollow:
		if err := start(ctx, r.Job); err != nil {
			return json.NewEncoder(out).Encode(event{Result: &result{failure: remoteFailed(err)}})
		}
		return follow(ctx, r.Skip, out)
	case opForget:
		if load[result](resultFile) == nil { // it is a different job
			return nil
		}
		return os.RemoveAll(jobFile) // the log stays
	}
	here, journal, err := Here()
	if err != nil {
		return err
	}
	var answer any
	switch {
	case r.Op == opLook:
		n := &Remote{Examines: true}
		ended, unfinished := os.Stat(resultFile)
		// A job that has no plan yet can't be resumed, because the other nodes have not been started.
		if job := load[RemoteJob](jobFile); job != nil && (unfinished != nil && (job.Abandon || planned(job.After)) || unfinished == nil && time.Since(ended.ModTime()).Abs() < remembered) {
			n.Request = job.Request
		}
		n.Look, err = here.Look(ctx, journal)
		n.Now, answer = time.Now(), n
	case r.Op == opReceive && r.Backup != nil:
		if answer, err = receive(ctx, here, *r.Backup, in); err != nil {
			err = errors.Join(err, discard(here))
		}
	case r.Op == opNeeds && r.Job != nil:
		answer, err = here.NeedsOf(ctx, r.Job.data(here, journal))
	case r.Op == opExamine && r.Job != nil:
		answer, err = examine(ctx, here, r.Job, in)
	case r.Op == opLoss && r.Job != nil:
		answer, err = here.Loss(ctx, r.Job.data(here, journal))
	case r.Op == opTrail:
		answer, err = here.Trail(ctx)
	case r.Op == opAsk:
		answer = AskPeers(ctx, here.Runner(), r.Peers...)
	case r.Op == opDiscard:
		err = discard(here)
	default:
		err = fmt.Errorf("%w: this one doesn't know the request %q", ErrProgram, r.Op)
	}
	if err != nil {
		return err
	}
	return json.NewEncoder(out).Encode(answer)
}

// start replaces the node's job, unless job is nil or the node already has it.
func start(ctx context.Context, job *RemoteJob) error {
	unlock, err := starting.Take(ctx, 30*time.Second)
	if err != nil {
		return err
	}
	defer unlock()
	if has := load[RemoteJob](jobFile); job == nil || has != nil && has.ID == job.ID {
		return nil
	}
	if job.leads() && planned(job.After) { // planned while the user was being prompted
		return ErrOther
	}
	here, _, err := Here()
	if err != nil {
		return err
	}
	if err := node.Recovery().Stop(ctx); err != nil {
		return err
	}
	if job.Received != "" {
		job.Snapshot = here.SnapshotPath()
		if err := os.Rename(filepath.Join(inbox(here), filepath.Base(job.Received)), job.Snapshot); err != nil {
			return err
		}
		_ = os.Remove(inbox(here)) // it is empty now
	}
	saved := &savedJob{*job, deadline.Timeout(ctx)}
	if err := errors.Join(os.RemoveAll(jobDir), os.Mkdir(jobDir, 0o700), durable.SyncDir(Home), node.Save(jobFile, saved)); err != nil {
		return err
	}
	return launch(ctx)
}

// leadAnswer is the answer to opStart. It carries the error, so that the caller can tell it from a lost connection.
type leadAnswer struct {
	failure      // why the job doesn't run
	Ended   bool // it has failed before it made a plan
}

// lead starts the job that supplies the data, and returns when it has made the plan, or has ended.
func lead(ctx context.Context, job *RemoteJob) leadAnswer {
	err := start(ctx, job)
	if err == nil {
		err = revive(ctx) // the node may have been restarted since it got the job
	}
	for ; err == nil && !planned(job.After); err = ctx.Err() {
		if ended := load[result](resultFile); ended != nil {
			return leadAnswer{Ended: ended.Error != ""}
		}
		_ = deadline.Sleep(ctx, time.Second/10)
	}
	if err != nil {
		return leadAnswer{failure: remoteFailed(err)}
	}
	return leadAnswer{}
}

// planned reports whether the journal has a plan other than the one with this ID.
func planned(after string) bool {
	journal, _ := ReadJournal(nodecheck.Kubernetes) // the job reports why it can't be read
	return journal != nil && journal.State.Plan != nil && journal.State.Plan.ID != after
}

// launch starts the worker, unless it runs or has saved its result.
func launch(ctx context.Context) error {
	return node.Recovery().Start(ctx, "../"+node.Program, func() bool { return load[result](resultFile) != nil })
}

// work does the job, and saves its result. It returns an error only if it should be started again.
func work(ctx context.Context, do Work) error {
	job := load[savedJob](jobFile)
	if job == nil {
		return fmt.Errorf("can't read %s", jobFile)
	}
	ctx = deadline.With(ctx, job.Timeout)
	log, err := os.OpenFile(logFile, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer log.Close() //nolint:errcheck // a recovery goes on without its log
	job.Notice = func(text command.Text) { _, _ = fmt.Fprintln(log, text) }
	var r result
	if job.Node, _, err = Here(); err == nil {
		r.Proof, err = do(ctx, job.Options)
	}
	if ctx.Err() != nil { // the machine may be shutting down
		return ctx.Err()
	}
	if err != nil {
		r.failure = remoteFailed(err)
	}
	if journal, _ := ReadJournal(nodecheck.Kubernetes); err != nil && job.Node != nil && !journal.UnderWay() {
		_ = os.Remove(job.Node.SnapshotPath()) // a refusal leaves nothing behind
		_ = os.Remove(filepath.Dir(job.Node.SnapshotPath()))
	}
	return node.Save(resultFile, &r)
}

// follow writes events until the job has ended. It starts the job again if the machine was restarted.
func follow(ctx context.Context, skip int, out io.Writer) error {
	job := load[RemoteJob](jobFile)
	for wrote := (time.Time{}); ctx.Err() == nil; _ = deadline.Sleep(ctx, time.Second/10) {
		due := time.Since(wrote) > heartbeat
		if due {
			if err := revive(ctx); err != nil {
				return err
			}
		}
		e := event{Result: load[result](resultFile)}
		if now := load[RemoteJob](jobFile); now == nil || job == nil || now.ID != job.ID {
			return json.NewEncoder(out).Encode(event{Result: &result{failure: remoteFailed(errReplaced)}})
		}
		log, _ := os.ReadFile(logFile) // there is none at first
		if lines := strings.Split(string(log), "\n"); len(lines)-1 > skip {
			e.Lines, skip = lines[skip:len(lines)-1], len(lines)-1
		}
		if due || e.Result != nil || e.Lines != nil {
			if err := json.NewEncoder(out).Encode(e); err != nil || e.Result != nil {
				return err
			}
			wrote = time.Now()
		}
	}
	return ctx.Err()
}

// revive starts a job again that has neither a process nor a result.
func revive(ctx context.Context) error {
	unlock, err := starting.Take(ctx, 30*time.Second)
	if err != nil {
		return err
	}
	defer unlock()
	if load[RemoteJob](jobFile) == nil {
		return nil
	}
	return launch(ctx)
}

// load returns a job's file, or nil if it is missing or damaged.
func load[T any](path string) *T {
	value, _ := node.Load(path, new(T))
	return value
}
