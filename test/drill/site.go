//go:build linux

package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	"mvdan.cc/sh/v3/syntax"

	"github.com/kubectl-etcd/kubectl-etcd/test/drill/judge"
	"github.com/kubectl-etcd/kubectl-etcd/test/drill/lab"
	"github.com/kubectl-etcd/kubectl-etcd/test/drill/operator"
)

// settleLimit is how long the nodes of the lab may take to react.
const settleLimit = 15 * time.Second

// Machines implements [operator.Site].
func (w *world) Machines() (machines []operator.Machine) {
	members := w.judge.Last().Members
	for _, n := range w.nodes {
		m := operator.Machine{Name: n.name, Address: n.address(), On: n.PID() != 0, Gone: n.gone, Troubled: true}
		if n.lab != nil {
			m.Member, m.Bare = n.lab.MemberName(), n.lab.Bare()
		}
		for _, member := range members {
			if member.Node == n.name || member.Node == "" && strings.Contains(member.PeerURL, "/"+m.Address+":") {
				m.Member = cmp.Or(member.Name, m.Member)
				m.ID, m.Troubled = fmt.Sprintf("%x", member.ID), member.Node == "" || member.Learner
			}
		}
		if m.Address != "" {
			m.Aliases = []string{"on " + m.Address, "and " + m.Address, ", " + m.Address}
		}
		if w.Layout != judge.Kubeadm { // where members are not named like their machines
			m.Aliases = slices.DeleteFunc([]string{m.Member, m.Address, n.oldAddress}, func(alias string) bool { return alias == "" })
		}
		if w.judge.Last().Well() || members == nil { // the judge can't tell them apart
			m.Troubled = n == w.victims[0]
		}
		machines = append(machines, m)
	}
	return machines
}

func (w *world) product() string {
	if w.lab == nil {
		return w.programs.Product
	}
	return lab.Bin + "/kubectl-etcd"
}

func (w *world) laptop(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	if cmd.Env = w.env; w.lab != nil {
		cmd.Dir = lab.Laptop
	}
	return cmd
}

// endpoints returns the flags with which the laptop reaches the members at the addresses that it has noted. It notes others
// only once the cluster runs on none of its first machines.
func (w *world) endpoints() []string {
	var urls []string
	for i := range w.Members {
		urls = append(urls, fmt.Sprintf("https://10.9.0.%d:2379", 10+i))
	}
	if members := w.judge.Last().Members; len(members) > 0 && !slices.ContainsFunc(w.nodes[:w.Members], func(n *node) bool { return !n.gone }) {
		urls = nil
		for _, m := range members {
			urls = append(urls, strings.Replace(m.PeerURL, ":2380", ":2379", 1))
		}
	}
	return []string{"--endpoints", strings.Join(urls, ","), "--cacert", "ca.crt", "--cert", "client.crt", "--key", "client.key"}
}

// Program implements [operator.Site].
func (w *world) Program(ctx context.Context, node string, args []string, watch func(string)) (string, int) {
	line := "kubectl etcd"
	for _, arg := range args {
		if strings.ContainsAny(arg, " '\"$*;&|<>()") {
			arg, _ = syntax.Quote(arg, syntax.LangPOSIX) // an argument has no null byte
		}
		line += " " + arg
	}
	if node == "" {
		return w.show("laptop", line, w.laptop(ctx, w.product(), args...), watch)
	}
	return w.show(node, line, w.node(node).Shell(ctx, line), watch)
}

// Shell implements [operator.Site].
func (w *world) Shell(ctx context.Context, node, script string) (string, int) {
	ctx, cancel := context.WithTimeout(ctx, setUpLimit)
	defer cancel()
	return w.show(node, script, w.node(node).Shell(ctx, script), func(string) {})
}

// show runs a command without a terminal, and adds it to the transcript when it has ended.
func (w *world) show(where, line string, cmd *exec.Cmd, watch func(string)) (output string, exit int) {
	began := time.Now()
	defer func() {
		w.say("%s$ %s\n%s[exit code %d after %.0fs]", where, line, output, exit, time.Since(began).Seconds())
	}()
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	printed, err := cmd.StdoutPipe()
	if cmd.Stderr = cmd.Stdout; err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return err.Error() + "\n", -1
	}
	var all strings.Builder
	lines := bufio.NewScanner(printed)
	for lines.Buffer(nil, 1<<20); lines.Scan(); {
		all.WriteString(lines.Text() + "\n")
		watch(lines.Text())
	}
	_ = cmd.Wait() // the exit code says it
	return all.String(), cmd.ProcessState.ExitCode()
}

// Settle implements [operator.Site].
func (w *world) Settle(ctx context.Context) {
	w.repeatOnOthers(ctx)
	limit := settleLimit + w.election()
	if w.lab == nil {
		limit = setUpLimit
	}
	w.judge.Await(ctx, limit, judge.State.Well)
	if w.lab == nil && w.judge.Last().Well() {
		_ = w.awaitReady(ctx) // status shows what is missing
	}
}

// Do implements [operator.Site].
func (w *world) Do(ctx context.Context, deed operator.Deed) (changed bool, err error) {
	nodes := w.nodes
	if len(deed.Nodes) > 0 && deed.Action != operator.FreeDisk { // whoever finds one disk full looks at the others
		nodes = slices.DeleteFunc(slices.Clone(nodes), func(n *node) bool { return !slices.Contains(deed.Nodes, n.name) })
	}
	var done []string
	switch deed.Action {
	case operator.Mend:
		done, err = w.mend(ctx, deed)
	case operator.Wait:
		time.Sleep(5 * time.Second)
		done = []string{"5s"}
	case operator.DeleteUnused:
		if w.unneeded && (strings.Contains(deed.Seen, "configmaps") || slices.Contains(strings.Fields(deed.Seen), "ci")) {
			w.unneeded, done = false, []string{"namespace ci"}
			err = w.writer().at(ctx, "delete", func(ctx context.Context, client *clientv3.Client) error {
				return w.judge.Delete(ctx, client, judge.Prefix+"ci/")
			})
		}
	default:
		err = each(nodes, func(n *node) error {
			did, err := w.doOn(ctx, n, deed)
			if did {
				done = append(done, n.name)
			}
			return err
		})
	}
	if len(done) == 0 {
		w.say("person: can't %s", deed.Action)
	} else {
		w.say("person: %s (%s)", deed.Action, strings.Join(done, ", "))
	}
	return len(done) > 0, err
}

// doOn does a deed on one node, if there is something to do.
func (w *world) doOn(ctx context.Context, n *node, deed operator.Deed) (did bool, err error) {
	switch on, action := n.PID() != 0, deed.Action; {
	case action == operator.DeleteNode && w.Layout == judge.K3s: // elsewhere, etcd doesn't notice
		return w.deleteNode(ctx, n), nil
	case action == operator.RemoveHost && len(w.judge.Last().Members) > 0:
		return true, errors.Join(w.removeMember(ctx, n), n.SwitchOff(ctx))
	case (action == operator.Join || action == operator.RunPlaybook) && w.mayJoin(ctx, n):
		if err := errors.Join(n.SwitchOff(ctx), w.install(n)); err != nil {
			return false, err
		}
		return true, w.join(ctx, n)
	case action == operator.StartEmpty && w.mayJoin(ctx, n) && slices.Contains(deed.Flags, "--name="+n.lab.MemberName()):
		if err := errors.Join(n.SwitchOff(ctx), w.install(n)); err != nil {
			return false, err
		}
		return true, errors.Join(n.lab.Configure(n.version, w.flags(deed.Flags...)...), n.SwitchOn(ctx))
	case n.gone:
	case action == operator.Start && n.etcdPID() != 0 && w.hasMended(judge.Certificates) && (!n.reread || len(w.damaged()) == 0):
		n.reread = true // etcd reads its CA only once
		return true, n.signalEtcd(ctx, "KILL")
	case action == operator.Start:
		return n.start(ctx)
	case !on || !w.operator.Console:
	case action == operator.SwitchOff && len(deed.Nodes) > 0:
		return true, n.SwitchOff(ctx)
	case action == operator.FreeDisk && n.free != nil, action == operator.ReadLog && n.free != nil && strings.Contains(n.lab.Log(), "no space left"):
		return true, n.free()
	case action == operator.Renew && strings.HasPrefix(w.Trouble, "expired"), action == operator.ReadLog && strings.Contains(n.lab.Log(), "certificate has expired") && !w.judge.Last().Well():
		return true, errors.Join(n.lab.Renew(), n.systemctl(ctx, "restart"))
	case action == operator.Certify:
		return true, errors.Join(n.lab.Certify(), n.systemctl(ctx, "restart"))
	case action == operator.OldAddress && n.oldAddress != "":
		return true, offline(ctx, []*node{n}, func(n *node) error {
			moved := n.lab.Address
			n.lab.Address, n.oldAddress = n.oldAddress, ""
			return n.lab.Readdress(moved)
		})
	case action == operator.NewAddress && n.oldAddress != "":
		return true, errors.Join(n.lab.Readdress(n.oldAddress), n.systemctl(ctx, "restart"))
	case action == operator.MendDataDir && n.mend != nil:
		defer func() { n.mend = nil }()
		return true, errors.Join(n.mend(), n.systemctl(ctx, "restart"))
	case action == operator.AddVolume && w.Trouble == "data-dir-changed" && w.Layout == judge.Kubeadm && n.mend != nil:
		return true, lab.Edit(n.manifest(), func(etcd *corev1.Pod) {
			mounts := etcd.Spec.Containers[0].VolumeMounts
			mounts[slices.IndexFunc(mounts, func(m corev1.VolumeMount) bool { return m.Name == dataVolume })].MountPath = wrongDir
			n.mend = nil
		})
	case action == operator.SetFlag:
		return true, errors.Join(n.setFlags(deed.Flags...), n.systemctl(ctx, "restart"))
	}
	return false, nil
}

// deleteNode runs kubectl on the first server on which that works, and reports whether there was one.
func (w *world) deleteNode(ctx context.Context, n *node) bool {
	return slices.ContainsFunc(w.nodes, func(server *node) bool {
		return server != n && server.PID() != 0 && server.run(ctx, "kubectl delete node "+n.name) == nil
	})
}

// mayJoin reports whether a new machine could join in a node's place: etcd takes writes, and has no voter there.
func (w *world) mayJoin(ctx context.Context, n *node) bool {
	members := w.judge.Last().Members
	if w.Layout != judge.Kubeadm { // an earlier deed may have removed it
		members = w.judge.Look(ctx).Members
	}
	return n.lab != nil && len(members) > 0 &&
		!slices.ContainsFunc(members, func(m judge.Member) bool { return !m.Learner && (m.Node == n.name || m.PeerURL == n.lab.PeerURL()) })
}

// start starts an etcd that is merely stopped. One that crashes is restarted all the time, and one that works
// reads new certificates by itself.
func (n *node) start(ctx context.Context) (did bool, err error) {
	switch _, missing := os.Stat(n.Path(heldManifest)); {
	case n.PID() == 0:
		return true, n.SwitchOn(ctx)
	case missing == nil:
		return true, os.Rename(n.Path(heldManifest), n.manifest())
	case n.lab != nil && n.lab.Stopped():
		return true, n.systemctl(ctx, "start")
	case n.frozen:
		if n.frozen = false; n.layout == judge.K3s {
			return true, n.systemctl(ctx, "restart")
		}
		return true, n.signalEtcd(ctx, "KILL")
	}
	return false, nil
}
