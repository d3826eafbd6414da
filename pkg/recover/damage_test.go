package recover

import (
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// intercept moves the node's port behind a proxy, which lets change edit all that the node answers.
func (n *testNode) intercept(change func([]byte)) {
	n.t.Helper()
	port := strconv.Itoa(n.port)
	listener, err := (&net.ListenConfig{}).Listen(n.t.Context(), "tcp", net.JoinHostPort(n.Host, port))
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { listener.Close() })
	n.Host += "0" // another loopback address; the other nodes still use that of its member
	forward := func(client net.Conn) {
		defer client.Close()
		server, err := (&net.Dialer{}).DialContext(n.t.Context(), "tcp", net.JoinHostPort(n.Host, port))
		if err != nil {
			return
		}
		go func() {
			_, _ = io.Copy(server, client)
			server.Close()
		}()
		for buffer := make([]byte, 1<<16); ; {
			size, err := server.Read(buffer)
			if err != nil {
				return
			}
			change(buffer[:size])
			_, _ = client.Write(buffer[:size]) // if the client is gone, the next read fails
		}
	}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go forward(client)
		}
	}()
}

// TestDamagedBetweenNodes flips bits in the snapshot on its way. No node stops anything while that lasts. Afterwards every
// fifth answer is damaged, through all steps, and the recovery still succeeds.
func TestDamagedBetweenNodes(t *testing.T) {
	t.Parallel()
	p, snapshot := rollBack(t)
	var (
		fixed   atomic.Bool
		answers atomic.Int64
	)
	p.nodes[0].intercept(func(data []byte) {
		const large = 4000 // more than a handshake or a state
		if later := fixed.Load(); !later && len(data) > large || later && answers.Add(1)%5 == 0 && len(data) < 1000 {
			data[len(data)-1] ^= 1
		}
	})
	parts := p.interrupt(nil, Options{Snapshot: snapshot}, Options{}, Options{})
	for deadline := time.Now().Add(time.Minute); !strings.Contains(parts[0].said.String(), "bad record MAC"); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("node0 does not say why it waits:\n%s\nnode1:\n%s", &parts[0].said, &parts[1].said)
		}
	}
	time.Sleep(2 * time.Second)
	p.wantNoneStopped(parts)

	fixed.Store(true)
	for i, part := range parts {
		if err := part.wait(t); err != nil {
			t.Errorf("node%d: %v", i, err)
		}
	}
	p.wantKeys(configMaps+"before", configMaps+"after")
}

// TestChangedBeforeSending replaces the snapshot after the plan was made. Neither TLS nor the file's own checksum can
// notice that.
func TestChangedBeforeSending(t *testing.T) {
	t.Parallel()
	p, snapshot := rollBack(t)
	first := p.nodes[0].recover(Options{Snapshot: snapshot})
	for deadline := time.Now().Add(time.Minute); !strings.Contains(first.said.String(), "waiting for"); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("node0 makes no plan:\n%s", &first.said)
		}
	}
	if err := os.Rename(takeSnapshot(t, p.nodes[0].open()), p.nodes[0].snapshotPath()); err != nil {
		t.Fatal(err)
	}
	parts := []*process{first, p.nodes[1].recover(Options{}), p.nodes[2].recover(Options{})}
	for i, part := range parts {
		if err := part.wait(t); err == nil || !strings.Contains(err.Error(), ErrRefused.Error()) {
			t.Errorf("node%d ends with %v", i, err)
		}
	}
	p.wantNoneStopped(parts)
}

func (p *plane) wantNoneStopped(parts []*process) {
	p.t.Helper()
	for i, part := range parts {
		if strings.Contains(part.said.String(), "stopping") {
			p.t.Fatalf("node%d has stopped its control plane:\n%s", i, &part.said)
		}
	}
	p.wantKeys(configMaps+"after", configMaps+"none")
}
