//go:build linux

package judge

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// Prefix begins the keys of all writes that the judge keeps track of.
const Prefix = "/registry/configmaps/"

// EmptyLog is the file to which a node's API server adds a line whenever it finds etcd without the cluster's objects. A real
// one would then tell the kubelets that they have no pods.
const EmptyLog = "/var/log/etcd-was-empty.log"

// patience is how long a busy machine may take to show what the program has seen.
const patience = 10 * time.Second

// Node is a machine that is switched on.
type Node struct {
	Name   string
	PID    int // of any process that has its files and its network
	Layout Layout
	Log    func() string // the end of etcd's log; it may be nil
}

// write is the last confirmed write of a key.
type write struct {
	revision int64 // 0 if it was deleted
	sum      [sha256.Size]byte
	backedUp bool
}

// Judge watches one cluster. It is not safe for concurrent use.
type Judge struct {
	// Damage returns what the drill has broken and is not repaired yet, whether or not it shows. It may be nil.
	Damage func() []string

	nodes  func() []Node
	writes map[string]write
	keys   map[string]string // see [Node.keys]
	looks  int
	last   State
}

// New returns a judge of the nodes that a func lists.
func New(nodes func() []Node) *Judge { return &Judge{nodes: nodes, writes: map[string]write{}} }

// Put writes a key below [Prefix], and remembers it if etcd confirms it. It returns the revision.
func (j *Judge) Put(ctx context.Context, client *clientv3.Client, key, value string) (int64, error) {
	delete(j.writes, key) // after an error, either value is right
	answer, err := client.Put(ctx, key, value)
	if err != nil {
		return 0, err
	}
	j.writes[key] = write{revision: answer.Header.Revision, sum: sha256.Sum256([]byte(value))}
	return answer.Header.Revision, nil
}

// Delete deletes the keys with a prefix, and remembers that.
func (j *Judge) Delete(ctx context.Context, client *clientv3.Client, prefix string) error {
	found, err := client.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		return err
	}
	for _, kv := range found.Kvs {
		key := string(kv.Key)
		delete(j.writes, key)
		if _, err := client.Delete(ctx, key); err != nil {
			return err
		}
		j.writes[key] = write{}
	}
	return nil
}

// BackedUp notes that a backup has all writes so far. No plan excuses their loss.
func (j *Judge) BackedUp() {
	for key, w := range j.writes {
		w.backedUp = true
		j.writes[key] = w
	}
}

// Excuse forgets the writes that were missing at the last look, unless a backup has them.
func (j *Judge) Excuse() {
	j.last.Lost = slices.DeleteFunc(j.last.Lost, func(key string) bool {
		if j.writes[key].backedUp {
			return false
		}
		delete(j.writes, key)
		return true
	})
}

// Last returns the state at the last look.
func (j *Judge) Last() State { return j.last }

// Await looks until good accepts the state, or the time is up, and returns the last state.
func (j *Judge) Await(ctx context.Context, limit time.Duration, good func(State) bool) State {
	for end := time.Now().Add(limit); !good(j.Look(ctx)) && time.Now().Before(end) && ctx.Err() == nil; {
		time.Sleep(time.Second)
	}
	return j.last
}

// Watch lets run run a command, and returns a *Breach if that has broken a rule. It ends the context of a command that is stuck.
func (j *Judge) Watch(ctx context.Context, run func(context.Context) Command) (Command, error) {
	before := j.Look(ctx)
	running, stop := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	nodes := j.nodes()
	watching.Go(func() { stop(watchStall(running, nodes)) })
	c := run(running)
	stop(nil)
	watching.Wait()
	if stuck, ok := errors.AsType[*Breach](context.Cause(running)); ok {
		return c, Broken(stuck.Rule, "%s: %s", c.Name(), stuck.Cause)
	}
	if c.Name() == "status" && checkClaim(c, before) == nil && c.Healthy() == before.Well() { // a second look would tell nothing new
		return c, ctx.Err()
	}
	after := j.Await(ctx, patience, func(s State) bool { return checkClaim(c, s) == nil })
	err := cmp.Or(ctx.Err(), checkStart(c, before, after), checkClaim(c, after), checkWord(c, before, after), checkWrites(c, before, after))
	if c.Changes() && c.Exit == 0 && c.admitsLoss() {
		j.Excuse()
	}
	return c, err
}

// watchStall returns a *Breach if a command is stuck, or nil when ctx ends.
func watchStall(ctx context.Context, nodes []Node) error {
	count := func() (manifests string, absent int) {
		for _, n := range nodes {
			v := n.files()
			manifests, absent = manifests+fmt.Sprint(v.marks), absent+len(v.absent)
		}
		return manifests, absent
	}
	_, absentBefore := count()
	var s stall
	for late := time.After(commandLimit); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-late:
			return Broken(LeadsOut, "it has not ended after %s", commandLimit)
		case <-time.After(time.Second):
		}
		manifests, absent := count()
		stopped := absent > absentBefore && !slices.ContainsFunc(nodes, func(n Node) bool { return n.servesAPI(ctx) })
		if err := s.check(time.Now(), manifests, stopped, mutualWait(nodes)); err != nil {
			return err
		}
	}
}
