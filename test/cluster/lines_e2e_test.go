//go:build e2e && linux

package cluster

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
)

// TestLines measures the connections with ping in the networks of three nodes that are not running.
// It needs no control plane.
func TestLines(t *testing.T) {
	l := newLab(t, 3)
	n0, n1, n2 := l.nodes[0], l.nodes[1], l.nodes[2]

	t.Run("even", func(t *testing.T) {
		for _, rtt := range []time.Duration{0, 5, 20, 50, 100, 0} {
			line := Line{RTT: rtt * time.Millisecond}
			l.set(t, n0, n1, line)
			l.set(t, n1, n2, line)
			l.set(t, n2, n0, line)
			for _, pair := range [][2]*Node{{n0, n1}, {n1, n0}, {n1, n2}, {n2, n0}} {
				l.takes(t, pair[0], pair[1].IP, line.RTT)
			}
			l.takes(t, n0, podOf(n1), line.RTT)
		}
	})
	t.Run("uneven", func(t *testing.T) {
		l.set(t, n0, n1, Line{RTT: 20 * time.Millisecond})
		l.set(t, n1, n2, Line{RTT: 100 * time.Millisecond})
		l.takes(t, n0, n1.IP, 20*time.Millisecond)
		l.takes(t, n1, n2.IP, 100*time.Millisecond)
		l.takes(t, n2, n0.IP, 0)
		l.takes(t, n0, gateway, 0)
		l.set(t, n1, n2, Line{})
		l.takes(t, n0, n1.IP, 20*time.Millisecond)
		l.takes(t, n1, n2.IP, 0)
		l.set(t, n0, n1, Line{})
		l.takes(t, n0, n1.IP, 0)
	})
	t.Run("jitter", func(t *testing.T) {
		l.set(t, n0, n1, Line{RTT: 20 * time.Millisecond, Jitter: 5 * time.Millisecond})
		defer l.set(t, n0, n1, Line{})
		times := l.ping(t, n0, n1.IP, 200)
		if len(times) != 200 {
			t.Fatalf("%d of 200 pings came back", len(times))
		}
		t.Logf("200 pings: %s to %s, a tenth below %s, a half below %s, a tenth above %s", times[0], times[199], times[20], times[100], times[180])
		if times[0] < 10*time.Millisecond || times[20] > 18*time.Millisecond || times[100] > 25*time.Millisecond || times[180] < 22*time.Millisecond {
			t.Error("want round trips spread over 10 to 30 ms")
		}
	})
	t.Run("loss", func(t *testing.T) {
		l.set(t, n0, n1, Line{Loss: 30})
		defer l.set(t, n0, n1, Line{})
		came := float64(len(l.ping(t, n0, n1.IP, 1000))) / 1000
		t.Logf("of 1000 pings %.0f %% came back", 100*came)
		if want := 0.7 * 0.7; came < want-0.06 || came > want+0.06 {
			t.Errorf("%.2f of the pings came back, want about %.2f", came, want)
		}
		if got := len(l.ping(t, n0, n2.IP, 100)); got != 100 {
			t.Errorf("%d of 100 came back from a node with a plain line", got)
		}
	})
	t.Run("connections stay", l.connectionsStay)
	t.Run("with the other levers", l.withOtherLevers)
	t.Run("refused", func(t *testing.T) {
		for _, line := range []Line{{RTT: -1}, {Jitter: -1}, {Loss: -1}, {Loss: 101}} {
			if err := l.Line(t.Context(), n0, n1, line); err == nil {
				t.Errorf("%+v was accepted", line)
			}
		}
		if err := l.Line(t.Context(), n0, n0, Line{RTT: 1}); err == nil {
			t.Error("a line from a node to itself was accepted")
		}
	})
	t.Run("labwires is killed", func(t *testing.T) {
		l.set(t, n0, n1, Line{RTT: 5 * time.Millisecond})
		l.set(t, n1, n2, Line{RTT: 5 * time.Millisecond})
		l.killWires(t)
		l.set(t, n1, n2, Line{})
		l.takes(t, n1, n2.IP, 0)
		l.set(t, n0, n1, Line{RTT: 20 * time.Millisecond})
		l.takes(t, n0, n1.IP, 20*time.Millisecond)
		l.takes(t, n1, n2.IP, 0)
	})
	l.removeAll(t)
}

// connectionsStay sends numbers in both directions over one connection while its line changes.
func (l *lab) connectionsStay(t *testing.T) {
	n0, n1 := l.nodes[0], l.nodes[1]
	conn := l.echo(t, n0, n1)
	var rounds atomic.Int64
	failed := make(chan error, 1)
	stop := make(chan struct{})
	go func() { failed <- talk(conn, &rounds, stop) }()
	for _, line := range []Line{{RTT: 100 * time.Millisecond}, {RTT: 5 * time.Millisecond}, {}, {RTT: 50 * time.Millisecond, Jitter: 10 * time.Millisecond}, {RTT: 20 * time.Millisecond, Loss: 2}, {}} {
		l.set(t, n0, n1, line)
		before := rounds.Load()
		time.Sleep(time.Second)
		t.Logf("%+v: %d round trips of 8 KiB in a second", line, rounds.Load()-before)
		if rounds.Load() == before {
			t.Errorf("%+v: nothing passes", line)
		}
	}
	close(stop)
	if err := <-failed; err != nil {
		t.Error(err)
	}
}

// withOtherLevers checks that Cut and Unplug also work on a changed line, and don't reset it.
func (l *lab) withOtherLevers(t *testing.T) {
	n0, n1 := l.nodes[0], l.nodes[1]
	const rtt = 20 * time.Millisecond
	l.set(t, n0, n1, Line{RTT: rtt})
	for name, pull := range map[string]func(context.Context) error{
		"cut":    func(ctx context.Context) error { return n0.Cut(ctx, n1) },
		"unplug": n1.Unplug,
	} {
		if err := pull(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := len(l.ping(t, n0, n1.IP, 3)); got != 0 {
			t.Errorf("%s: %d pings came back", name, got)
		}
		if err := n1.Mend(t.Context()); err != nil {
			t.Fatal(err)
		}
		l.takes(t, n0, n1.IP, rtt)
	}

	conn := l.echo(t, n0, n1)
	if err := n0.Throttle(t.Context(), "8mbit"); err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	const size = 2 << 20
	if err := roundTrip(conn, bytes.Repeat([]byte("x"), size)); err != nil {
		t.Fatal(err)
	}
	t.Logf("2 MiB at 8 Mbit/s took %s", time.Since(began))
	if took := time.Since(began); took < 1800*time.Millisecond {
		t.Errorf("2 MiB took %s: the throttle does not hold", took)
	}
	if err := n0.Unthrottle(t.Context()); err != nil {
		t.Fatal(err)
	}
	began = time.Now()
	if err := roundTrip(conn, bytes.Repeat([]byte("x"), 64<<20)); err != nil {
		t.Fatal(err)
	}
	t.Logf("64 MiB to and fro, not throttled, took %s", time.Since(began))
	l.set(t, n0, n1, Line{})
}

// lab has the networks of a cluster, but no machines.
type lab struct {
	*Cluster
	busybox string
}

func newLab(t *testing.T, nodes int) *lab {
	if err := supported(runtime.GOOS, os.Geteuid()); err != nil {
		t.Fatal(err)
	}
	debian, err := binaries.Ensure(t.Context(), t.Output(), binaries.Debian)
	if err != nil {
		t.Fatal(err)
	}
	// Too long a path for a socket.
	dir := filepath.Join(t.TempDir(), strings.Repeat("deep", 25))
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := writeState(dir, state{Name: "lines", Nodes: nodes, Slot: 1, Boot: bootID()}); err != nil {
		t.Fatal(err)
	}
	c, err := load(dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := removeLocked(context.Background(), dir); err != nil {
			t.Error(err)
		}
	})
	if err := c.createNetworks(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, n := range c.nodes {
		if err := n.inNetwork(t.Context(), "ip addr add "+podOf(n)+"/32 dev lo"); err != nil {
			t.Fatal(err)
		}
	}
	return &lab{Cluster: c, busybox: filepath.Join(debian, "bin", "busybox")}
}

// podOf returns an address in n's pod network.
func podOf(n *Node) string { return strings.TrimSuffix(n.podSubnet(), "0/24") + "7" }

func (l *lab) set(t *testing.T, a, b *Node, line Line) {
	t.Helper()
	if err := l.Line(t.Context(), a, b, line); err != nil {
		t.Fatal(err)
	}
}

var pingTime = regexp.MustCompile(`time=([0-9.]+) ms`)

// ping returns the round trips of the pings that came back, the shortest first.
func (l *lab) ping(t *testing.T, from *Node, to string, count int) []time.Duration {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "nsenter", "--net="+from.network(),
		l.busybox, "ping", "-i", "0.01", "-c", strconv.Itoa(count), "-W", "1", to).Output()
	var exit *exec.ExitError
	if err != nil && (!errors.As(err, &exit) || exit.ExitCode() != 1) { // 1 means that some are lost
		t.Fatal(err)
	}
	var times []time.Duration
	for _, match := range pingTime.FindAllSubmatch(out, -1) {
		took, err := time.ParseDuration(string(match[1]) + "ms")
		if err != nil {
			t.Fatal(err)
		}
		times = append(times, took)
	}
	slices.Sort(times)
	return times
}

// takes fails the test unless a round trip takes rtt, within 1 ms or 5 %. A busy machine only
// delays pings, so the shortest one counts, and none may come too early.
func (l *lab) takes(t *testing.T, from *Node, to string, rtt time.Duration) {
	t.Helper()
	l.ping(t, from, to, 1) // triggers the lookup of the MAC address
	const count = 40
	times := l.ping(t, from, to, count)
	if len(times) < count {
		t.Fatalf("%s to %s: %d of %d pings came back", from.Name, to, len(times), count)
	}
	t.Logf("%s to %-12s want %-5s median %-9s (%s to %s)", from.Name, to, rtt, times[count/2], times[0], times[count-1])
	if off := times[0] - rtt; off < 0 || off > max(time.Millisecond, rtt/20) {
		t.Errorf("%s to %s: the shortest round trip takes %s, want %s", from.Name, to, times[0], rtt)
	}
}

// within calls do in the node's network. Connections opened by do remain in that network.
func (l *lab) within(t *testing.T, n *Node, do func() error) {
	t.Helper()
	failed := make(chan error)
	go func() {
		runtime.LockOSThread()
		failed <- visit(n.network(), do)
	}()
	if err := <-failed; err != nil {
		t.Fatal(err)
	}
}

// visit calls do in the network namespace that file pins, and switches back
// afterwards, because the thread may be the main thread, which represents the whole
// process.
func visit(file string, do func() error) error {
	home, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	defer home.Close()
	pin, err := os.Open(file)
	if err != nil {
		return err
	}
	defer pin.Close()
	if err := unix.Setns(int(pin.Fd()), unix.CLONE_NEWNET); err != nil {
		return err
	}
	return errors.Join(do(), unix.Setns(int(home.Fd()), unix.CLONE_NEWNET))
}

// echo returns a connection to another node that sends everything back.
func (l *lab) echo(t *testing.T, from, to *Node) net.Conn {
	t.Helper()
	var listener net.Listener
	l.within(t, to, func() (err error) {
		listener, err = net.Listen("tcp4", net.JoinHostPort(to.IP, "0"))
		return err
	})
	go func() {
		defer listener.Close()
		if conn, err := listener.Accept(); err == nil {
			_, _ = io.Copy(conn, conn) // the sender notices missing data
			conn.Close()
		}
	}()
	var conn net.Conn
	l.within(t, from, func() (err error) {
		conn, err = net.Dial("tcp4", listener.Addr().String())
		return err
	})
	t.Cleanup(func() { conn.Close() })
	return conn
}

// talk makes round trips until stop.
func talk(conn net.Conn, rounds *atomic.Int64, stop <-chan struct{}) error {
	sent := make([]byte, 8<<10)
	for {
		select {
		case <-stop:
			return nil
		default:
		}
		n := rounds.Add(1)
		for i := range sent {
			sent[i] = byte(n + int64(i)*7)
		}
		if err := roundTrip(conn, sent); err != nil {
			return err
		}
	}
}

func roundTrip(conn net.Conn, sent []byte) error {
	if err := conn.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		return err
	}
	written := make(chan error, 1)
	go func() {
		_, err := conn.Write(sent)
		written <- err
	}()
	got := make([]byte, len(sent))
	if _, err := io.ReadFull(conn, got); err != nil {
		return errors.Join(err, conn.Close(), <-written)
	}
	if !bytes.Equal(got, sent) {
		return errors.New("something else came back")
	}
	return <-written
}

func (l *lab) wiresPids(t *testing.T) []int {
	t.Helper()
	pids, err := networkProcesses(l.lab())
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(pids, func(pid int) bool { return programName(pid) != "labwires" })
}

func (l *lab) killWires(t *testing.T) {
	t.Helper()
	pids := l.wiresPids(t)
	if len(pids) != 1 {
		t.Fatalf("labwires runs as %v, want one process", pids)
	}
	if err := syscall.Kill(pids[0], syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	err := eventually(t.Context(), time.Minute, 10*time.Millisecond, "labwires has gone", func() (bool, error) {
		conn, err := l.dialWires(t.Context())
		if err == nil {
			err = conn.Close()
		}
		return noWires(err), err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// removeAll takes the cluster down as if after a crash, with lines still set, and looks
// for what might be left.
func (l *lab) removeAll(t *testing.T) {
	l.set(t, l.nodes[0], l.nodes[1], Line{RTT: time.Minute})
	l.ping(t, l.nodes[0], l.nodes[1].IP, 3) // labwires holds them
	pids := l.wiresPids(t)
	if len(pids) != 1 {
		t.Fatalf("labwires runs as %v, want one process", pids)
	}
	if err := removeLocked(t.Context(), l.dir); err != nil {
		t.Fatal(err)
	}
	if args := arguments(pids[0]); len(args) > 0 {
		t.Errorf("process %d is left: %q", pids[0], args)
	}
	if _, err := os.Stat(l.dir); !os.IsNotExist(err) {
		t.Errorf("%s is left (%v)", l.dir, err)
	}
	links, err := exec.CommandContext(t.Context(), "ip", "-o", "link").Output()
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(string(links), "line0-1") {
		t.Errorf("devices are left:\n%s", links)
	}
	mounts, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(string(mounts), l.dir) {
		t.Errorf("mounts are left in %s", l.dir)
	}
}
