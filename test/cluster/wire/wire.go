// Package wire delays, drops and damages packets between test nodes, for kernels without netem.
//
// A wire is one direction with its own network device. Everything that the kernel sends out of the
// device is held by the wire and later written back into the same device. tc decides which packets
// are sent there and where they go afterwards, so a wire doesn't look at their contents.
package wire

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"time"
)

// maxFrame is enough for an Ethernet frame with one or two tags. Devices without offloads get no
// larger ones.
const maxFrame = 2048

// Wires are the wires of a network namespace, by device name.
type Wires struct {
	// Open creates the device. Each Read returns a frame that was sent out of it, and each Write
	// delivers one to it. Close ends a waiting Read.
	Open func(device string) (io.ReadWriteCloser, error)
	// Sleep must be accurate to a tenth of a millisecond. time.Sleep may take a millisecond too
	// long.
	Sleep func(time.Duration)

	mu    sync.Mutex
	wires map[string]*wire
}

// Set creates a wire or changes an existing one. With the zero Setting it removes the wire and its
// device, after delivering the frames in it at once.
func (ws *Wires) Set(device string, s Setting) error {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	w, there := ws.wires[device]
	switch {
	case s == Setting{}:
		delete(ws.wires, device)
		if there {
			return w.end()
		}
		return nil
	case there && !w.dead():
		w.queue.set(s)
		return nil
	case there:
		_ = w.end() // its device was removed: create it again
	}
	w, err := ws.lay(device, s)
	if err != nil {
		return err
	}
	if ws.wires == nil {
		ws.wires = map[string]*wire{}
	}
	ws.wires[device] = w
	return nil
}

// Close removes every wire.
func (ws *Wires) Close() error {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	var all error
	for _, w := range ws.wires {
		all = errors.Join(all, w.end())
	}
	ws.wires = nil
	return all
}

func (ws *Wires) lay(device string, s Setting) (*wire, error) {
	opened, err := ws.Open(device)
	if err != nil {
		return nil, fmt.Errorf("lay wire %s: %w", device, err)
	}
	ctx, cancel := context.WithCancel(context.Background()) // ends with the wire, not with the request
	w := &wire{
		device: opened,
		queue:  newQueue(s, rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())), maxHeld),
		sleep:  ws.Sleep,
		wake:   make(chan struct{}, 1),
		cancel: cancel,
		ended:  ctx.Done(),
	}
	w.reading.Go(func() {
		defer cancel() // the wire can't work without its device
		w.take()
	})
	w.writing.Go(func() { w.give(ctx) })
	return w, nil
}

type wire struct {
	device io.ReadWriteCloser
	queue  *queue
	sleep  func(time.Duration)
	wake   chan struct{} // something is in the queue

	cancel           func()
	ended            <-chan struct{}
	reading, writing sync.WaitGroup
}

// take adds frames from the device to the queue until the device is closed or removed.
func (w *wire) take() {
	buffer := make([]byte, maxFrame)
	for {
		n, err := w.device.Read(buffer)
		if err != nil {
			return
		}
		if !w.queue.push(time.Now(), buffer[:n]) {
			continue
		}
		select {
		case w.wake <- struct{}{}:
		default: // give is already notified
		}
	}
}

// nap is the longest sleep before give checks whether the wire was removed.
const nap = 50 * time.Millisecond

// give writes each frame when it is due, and at the end all that are left.
func (w *wire) give(ctx context.Context) {
	for {
		next, ok := w.queue.front()
		if !ok {
			select {
			case <-w.wake:
				continue
			case <-ctx.Done():
				return
			}
		}
		if left := time.Until(next.due); left > 0 && ctx.Err() == nil {
			w.sleep(min(left, nap))
			continue
		}
		_, _ = w.device.Write(next.frame) // a device that is down or full loses the frame, like a real one
		w.queue.pop()
	}
}

// dead reports whether the device was removed.
func (w *wire) dead() bool {
	select {
	case <-w.ended:
		return true
	default:
		return false
	}
}

func (w *wire) end() error {
	w.cancel()
	w.writing.Wait()
	err := w.device.Close()
	w.reading.Wait()
	return err
}
