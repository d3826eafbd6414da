package main

import (
	"bytes"
	"context"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// link is the network in front of a member's peer port. It can delay everything that the port sends.
//
// A member sends its raft messages over connections that the other members open to this port
// (server/v3 etcdserver/api/rafthttp, streams). So the delay is added once to each of its round trips.
type link struct {
	listener net.Listener
	target   string
	delay    atomic.Int64 // a time.Duration
	cancel   context.CancelFunc
	running  sync.WaitGroup
}

// newLink forwards the listener's connections to target, until close.
func newLink(listener net.Listener, target string) *link {
	ctx, cancel := context.WithCancel(context.Background())
	l := &link{listener: listener, target: target, cancel: cancel}
	l.running.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			l.running.Go(func() { l.forward(ctx, conn) })
		}
	})
	return l
}

func (l *link) setDelay(delay time.Duration) { l.delay.Store(int64(delay)) }

func (l *link) close() error {
	err := l.listener.Close()
	l.cancel()
	l.running.Wait()
	return err
}

// forward copies in both directions until one side ends. It reports no errors, because to the members they
// are a broken connection, which they open again.
func (l *link) forward(ctx context.Context, peer net.Conn) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = peer.Close() })
	member, err := new(net.Dialer).DialContext(ctx, "tcp", l.target)
	if err != nil {
		return
	}
	context.AfterFunc(ctx, func() { _ = member.Close() })
	l.running.Go(func() {
		defer cancel()
		_, _ = io.Copy(member, peer)
	})
	packets := make(chan packet, 1024)
	l.running.Go(func() { l.receive(member, packets) })
	for p := range packets {
		time.Sleep(time.Until(p.due))
		if _, err := peer.Write(p.data); err != nil {
			cancel()
		}
	}
}

// packet is data on its way. Many are on their way at once, as on a long cable.
type packet struct {
	data []byte
	due  time.Time
}

func (l *link) receive(from io.Reader, packets chan<- packet) {
	defer close(packets)
	buffer := make([]byte, 32<<10)
	for {
		n, err := from.Read(buffer)
		if n > 0 {
			packets <- packet{bytes.Clone(buffer[:n]), time.Now().Add(time.Duration(l.delay.Load()))}
		}
		if err != nil {
			return
		}
	}
}
