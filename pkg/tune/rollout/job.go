package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
)

// Job is the restart of a node's member with another manifest. The node saves it before each change.
type Job struct {
	ID            string
	Goal          Flags     // of the whole run
	RunBegan      time.Time // by the caller's clock
	Before, After string
	GiveUpAfter   time.Duration
	Full          bool // etcd takes no writes, without which an API server can't start

	Received   time.Time
	Begun      bool      // the new manifest may have been written
	Answered   bool      // the node's API server was ready before
	Failure    string    // why the member doesn't keep the new manifest
	RolledBack bool      // it has the old one again
	Ended      time.Time `json:",omitzero"`
}

func (j *Job) running() bool { return j != nil && j.Ended.IsZero() }

// machine is what a job needs of its node.
type machine struct {
	node.Host
	every time.Duration
	probe func(context.Context) nodecheck.Probe
	save  func(*Job) error
}

// steadyLooks is how often in a row the same process must be found working.
const steadyLooks = 6

// do runs the job, or goes on with it. It returns an error only if the job has not ended.
func (j *Job) do(ctx context.Context, m machine) error {
	if began := time.Now(); j.Failure == "" {
		err := j.write(m)
		if err == nil {
			err = j.await(ctx, m, j.After)
		}
		if ctx.Err() != nil { // the machine may be shutting down
			return ctx.Err()
		}
		if err != nil {
			j.Failure = err.Error()
			if words := m.LastWords(began); words != "" {
				j.Failure += "\nits log says: " + words
			}
			_ = m.save(j) // the old manifest matters more; Begun keeps a later process from writing the new one
		}
	}
	if j.Failure != "" {
		if j.rollBack(m); j.RolledBack && j.await(ctx, m, j.Before) != nil {
			j.Failure += "\nit doesn't work with the old settings either"
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	j.Ended = time.Now()
	return m.save(j)
}

// rollBack puts the old manifest back, or adds to the job's failure why it can't.
func (j *Job) rollBack(m machine) {
	err := m.replace(j.After, j.Before)
	if j.RolledBack = err == nil; err != nil {
		j.Failure += "\nthe old manifest was not put back: " + err.Error()
	}
}

// write puts the new manifest in place, but only once, and only while the caller's look at the other members is recent.
func (j *Job) write(m machine) error {
	if j.Begun {
		if text, err := os.ReadFile(m.Config(node.Etcd)); err != nil || string(text) != j.After {
			return cmp.Or(err, errors.New("its restart was interrupted"))
		}
		return nil
	}
	if time.Since(j.Received).Abs() > 3*freshFor {
		return errors.New("its restart was interrupted before it began")
	}
	j.Begun = true
	if err := m.save(j); err != nil {
		return err
	}
	return m.replace(j.Before, j.After)
}

// replace writes a manifest, unless something else has changed the file.
func (m machine) replace(from, to string) error {
	file := m.Config(node.Etcd)
	switch text, err := os.ReadFile(file); {
	case err != nil:
		return err
	case string(text) == to:
		return nil
	case string(text) != from:
		return errors.New("something else has changed " + file)
	}
	return node.WriteFile(file, to)
}

// look returns the process of the etcd with a manifest. trouble is empty if that has caught up, and the API server is
// ready if it was before.
func (j *Job) look(ctx context.Context, m machine, manifest string) (pid int, trouble string) {
	pid = m.EtcdProcess(manifest)
	switch works := m.probe(ctx); {
	case pid == 0:
		trouble = "etcd did not start with the new settings"
	case !works.Quorum:
		trouble = "etcd did not become healthy with the new settings"
	case j.Answered && !j.Full && !works.Answers:
		trouble = "the API server did not become ready with the new settings"
	}
	return pid, trouble
}

// await waits until the member works steadily with a manifest.
func (j *Job) await(ctx context.Context, m machine, manifest string) error {
	var (
		steady, last int
		why          string
	)
	for began := time.Now(); steady > 0 || time.Since(began) < j.GiveUpAfter; {
		switch pid, trouble := j.look(ctx, m, manifest); {
		case trouble != "":
			steady, last, why = 0, pid, trouble
		case pid != last:
			steady, last, why = 0, pid, "etcd kept restarting with the new settings"
		default:
			steady++
		}
		if steady == steadyLooks {
			return nil
		}
		if deadline.Sleep(ctx, m.every) != nil {
			return ctx.Err()
		}
	}
	return fmt.Errorf("%s within %s", why, j.GiveUpAfter)
}
