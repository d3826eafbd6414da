//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/test/drill/judge"
	"github.com/kubectl-etcd/kubectl-etcd/test/drill/lab"
	"github.com/kubectl-etcd/kubectl-etcd/test/drill/operator"
)

// setUpLimit is how long any one step of a past or a trouble may take, on a busy machine.
const setUpLimit = 2 * time.Minute

// machine is a node of the lab or of the real cluster.
type machine interface {
	Path(inNode string) string
	PID() int
	SwitchOn(ctx context.Context) error
	SwitchOff(ctx context.Context) error
	Shell(ctx context.Context, script string) *exec.Cmd
	Filter(arriving, leaving string) error
}

// node is a machine, and what was done to it.
type node struct {
	machine
	name   string
	lab    *lab.Node // nil on the real cluster
	layout judge.Layout

	realAddress string // see [node.address]

	version    string // of its etcd
	gone       bool
	frozen     bool
	reread     bool // its etcd was restarted to read a CA
	oldAddress string
	mend       func() error // undoes a wrong edit of etcd's settings
	free       func() error // deletes what fills its disk
}

// world is the cluster of one drill.
type world struct {
	choice
	programs programs
	random   *rand.Rand
	out      io.Writer
	began    time.Time

	lab      *lab.Lab // nil on the real cluster
	env      []string // of the laptop
	nodes    []*node
	victims  []*node // all nodes, in the order in which troubles take them
	judge    *judge.Judge
	operator *operator.Operator

	quota    int64 // 0 is etcd's default
	objects  int   // written to the namespace shop
	builds   int   // large objects that were written to fill something
	unneeded bool  // the objects in the namespace ci may be deleted
	backup   backup

	generated  generated // zero if the trouble is a listed one
	wasUntidy  bool      // a past has left a reason for a warning, which the trouble may hide from the judge
	damages    []damage
	examined   []string // the nodes on which status was compared with health
	lastStatus operator.Call
	faults     []judge.Fault
	score      judge.Score // of the last look, in a drill without suspects

	printing sync.Mutex
}

// say adds a line to the transcript.
func (w *world) say(format string, args ...any) {
	w.printing.Lock()
	defer w.printing.Unlock()
	_, _ = fmt.Fprintf(w.out, "[%3.0fs] %s\n", time.Since(w.began).Seconds(), fmt.Sprintf(format, args...))
}

func (w *world) running() (nodes []judge.Node) {
	for _, n := range w.nodes {
		if n.PID() != 0 {
			nodes = append(nodes, n.judged())
		}
	}
	return nodes
}

func (n *node) judged() judge.Node {
	judged := judge.Node{Name: n.name, PID: n.PID(), Layout: n.layout}
	if n.lab != nil {
		judged.Log = n.lab.Log
	}
	return judged
}

func (n *node) address() string {
	if n.lab != nil {
		return n.lab.Address
	}
	return n.realAddress
}

func (n *node) manifest() string { return n.Path(lab.Manifest(lab.Etcd)) }

// etcdPID returns etcd's process as the node numbers it, or 0.
func (n *node) etcdPID() int { return n.pidOf(lab.Etcd) }

func (n *node) pidOf(name string) int {
	names, _ := filepath.Glob(fmt.Sprintf("/proc/%d/root/proc/[0-9]*/cmdline", n.PID())) // the pattern is valid
	for _, file := range names {
		line, _ := os.ReadFile(file) // the process may have ended
		if program, _, _ := strings.Cut(string(line), "\x00"); filepath.Base(program) == name || name == lab.Etcd && program == lab.Embedded {
			pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(file)))
			return pid
		}
	}
	return 0
}

// signalEtcd sends a signal to the node's etcd, if that runs.
func (n *node) signalEtcd(ctx context.Context, signal string) error {
	if pid := n.etcdPID(); pid != 0 {
		return n.Shell(ctx, fmt.Sprintf("kill -%s %d || test ! -e /proc/%[2]d", signal, pid)).Run()
	}
	return nil
}

// within waits for a condition that another failure may keep from coming true.
func within(limit time.Duration, holds func() bool) {
	for end := time.Now().Add(limit); !holds() && time.Now().Before(end); {
		time.Sleep(time.Second / 10)
	}
}

// retry calls try until it succeeds.
func retry(ctx context.Context, what string, try func(context.Context) error) error {
	for end := time.Now().Add(setUpLimit); ; time.Sleep(time.Second / 2) {
		short, cancel := context.WithTimeout(ctx, setUpLimit/4)
		err := try(short)
		if cancel(); err == nil {
			return nil
		}
		if time.Now().After(end) || ctx.Err() != nil {
			return fmt.Errorf("%s: %w", what, err)
		}
	}
}

// at calls do with a client of a node's etcd, until that succeeds.
func (n *node) at(ctx context.Context, what string, do func(context.Context, *clientv3.Client) error) error {
	return retry(ctx, what+" at "+n.name, func(ctx context.Context) error {
		client, err := n.judged().Client(ctx)
		if err != nil {
			return err
		}
		defer client.Close() //nolint:errcheck // no request is pending
		return do(ctx, client)
	})
}

// writer returns the node that troubles take last.
func (w *world) writer() *node { return w.victims[len(w.victims)-1] }

// awaitWell waits until the judge is content.
func (w *world) awaitWell(ctx context.Context) error {
	if s := w.judge.Await(ctx, setUpLimit, judge.State.Well); !s.Well() {
		return errors.New(s.Trouble())
	}
	return nil
}

// configMap returns the key and the value of an object with this much data.
func (w *world) configMap(namespace, name string, size int) (key, value string) {
	data := make([]byte, size)
	for i := 0; i < size; i += 16 { // it can be compressed, but not to nothing
		data[i] = byte(w.random.Uint32())
	}
	return judge.Prefix + namespace + "/" + name, lab.Encode(&corev1.ConfigMap{ObjectMeta: lab.Meta(namespace, name), BinaryData: map[string][]byte{"data": data}})
}

// work writes as users do between two events: it creates a few objects, changes one and deletes one.
func (w *world) work(ctx context.Context) error {
	return w.writer().at(ctx, "write", func(ctx context.Context, client *clientv3.Client) error {
		for _, number := range []int{w.objects, w.objects + 1, w.objects + 2, w.objects + 3, 1} {
			key, value := w.configMap("shop", fmt.Sprintf("order-%04d", number), 200)
			if _, err := w.judge.Put(ctx, client, key, value); err != nil {
				return err
			}
		}
		w.objects += 4
		return w.judge.Delete(ctx, client, fmt.Sprintf("%sshop/order-%04d", judge.Prefix, w.objects-2))
	})
}

// setFlags changes etcd's settings.
func (n *node) setFlags(flags ...string) error {
	if n.lab != nil {
		return n.lab.SetFlags(flags...)
	}
	return lab.Edit(n.manifest(), func(etcd *corev1.Pod) { lab.SetFlags(etcd, flags...) })
}

// systemctl starts, stops or restarts the node's service, and doesn't wait until it is ready. A static pod needs none of that.
func (n *node) systemctl(ctx context.Context, verb string) error {
	if n.layout.Unit() == "" {
		return nil
	}
	if verb != "stop" {
		verb += " --no-block"
	}
	return n.run(ctx, "systemctl "+verb+" "+n.layout.Unit())
}

func (n *node) run(ctx context.Context, script string) error {
	ctx, cancel := context.WithTimeout(ctx, setUpLimit)
	defer cancel()
	cmd := n.Shell(ctx, script)
	cmd.WaitDelay = time.Second
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s on %s: %w: %s", script, n.name, err, out[max(0, len(out)-400):])
	}
	return nil
}

// edit changes etcd's settings, and waits until the old process has ended.
func (n *node) edit(ctx context.Context, change func() error) error {
	old := n.etcdPID()
	if err := errors.Join(change(), n.systemctl(ctx, "restart")); err != nil {
		return err
	}
	return retry(ctx, "restart etcd on "+n.name, func(context.Context) error {
		if old != 0 && n.etcdPID() == old {
			return errors.New("it still runs")
		}
		return nil
	})
}

// setQuota changes the quota, one member after the other.
func (w *world) setQuota(ctx context.Context, bytes int64) error {
	w.quota = bytes
	for _, n := range w.nodes {
		if err := n.edit(ctx, func() error { return n.setFlags(w.flags()...) }); err != nil {
			return err
		}
		if err := w.awaitWell(ctx); err != nil {
			return err
		}
	}
	return nil
}

// flags returns the cluster's own settings of etcd.
func (w *world) flags(more ...string) []string {
	if w.quota != 0 {
		return append(more, fmt.Sprint("--quota-backend-bytes=", w.quota))
	}
	return more
}

// lead makes a node's member the leader, so that a seed doesn't depend on who has won an election.
func (w *world) lead(ctx context.Context, leader *node) error {
	members := w.judge.Await(ctx, setUpLimit, judge.State.Well).Members
	at := slices.IndexFunc(members, func(m judge.Member) bool { return m.Node == leader.name })
	if at < 0 {
		return fmt.Errorf("%s is no member", leader.name)
	}
	return retry(ctx, "move the leadership", func(ctx context.Context) error {
		var all error
		for _, n := range w.running() {
			client, err := n.Client(ctx)
			if err == nil {
				_, err = client.MoveLeader(ctx, members[at].ID) // only the leader accepts it
				_ = client.Close()                              // no request is pending
			}
			if all = errors.Join(all, err); err == nil {
				return nil
			}
		}
		return all
	})
}

// each calls do for some nodes, one after the other.
func each(nodes []*node, do func(*node) error) error {
	for _, n := range nodes {
		if err := do(n); err != nil {
			return err
		}
	}
	return nil
}

// inOrder calls funcs until one fails.
func inOrder(ctx context.Context, steps ...func(context.Context) error) error {
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// offline changes nodes while all of them are switched off.
func offline(ctx context.Context, nodes []*node, change func(*node) error) error {
	return errors.Join(
		each(nodes, func(n *node) error { return n.SwitchOff(ctx) }), each(nodes, change), each(nodes, func(n *node) error { return n.SwitchOn(ctx) }),
	)
}
