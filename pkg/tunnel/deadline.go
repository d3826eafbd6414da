package tunnel

import (
	"sync"
	"time"
)

// connDeadline is a deadline that can be changed. It works like the one in net.Pipe (net/pipe.go
// in the standard library).
type connDeadline struct {
	onExpire func() // called when the deadline has passed; may be nil

	mu     sync.Mutex
	timer  *time.Timer
	passed chan struct{} // closed when the deadline has passed
}

func newDeadline(onExpire func()) *connDeadline {
	return &connDeadline{onExpire: onExpire, passed: make(chan struct{})}
}

// set changes the deadline. The zero time means that there is none.
func (d *connDeadline) set(t time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.timer != nil && !d.timer.Stop() {
		<-d.passed // the timer has fired: wait until it has closed the channel
	}
	d.timer = nil
	if isClosed(d.passed) {
		d.passed = make(chan struct{})
	}
	if t.IsZero() {
		return
	}
	passed := d.passed
	if wait := time.Until(t); wait > 0 {
		d.timer = time.AfterFunc(wait, func() { d.expire(passed) })
		return
	}
	d.expire(passed)
}

func (d *connDeadline) expire(passed chan struct{}) {
	close(passed)
	if d.onExpire != nil {
		d.onExpire()
	}
}

// expired returns a channel that is closed when the current deadline has passed.
func (d *connDeadline) expired() <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.passed
}

// stop stops the timer.
func (d *connDeadline) stop() { d.set(time.Time{}) }
