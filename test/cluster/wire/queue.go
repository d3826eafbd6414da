package wire

import (
	"math/rand/v2"
	"sync"
	"time"
)

// Setting says how a wire treats frames. The zero Setting means no wire.
type Setting struct {
	Delay  time.Duration `json:"delay"`  // of every frame
	Jitter time.Duration `json:"jitter"` // largest random difference from Delay, in both directions
	Loss   float64       `json:"loss"`   // share of the frames that are lost, 0 to 1
	Damage float64       `json:"damage"` // share of the frames with data that are changed, 0 to 1
}

// maxHeld is how many frames a wire holds before it drops new ones, like a router: 24 MB of full
// frames, or 100 ms at 2 Gbit/s.
const maxHeld = 16384

// maxHeaders is more than the headers of Ethernet, IP and TCP.
const maxHeaders = 100

// held is a delayed frame.
type held struct {
	due   time.Time
	frame []byte
}

// queue has the frames of one direction, oldest first. It is a ring that reuses its buffers, so
// that a busy wire produces no garbage. One goroutine adds frames and one removes them; the setting
// may change at any time.
type queue struct {
	mu      sync.Mutex
	setting Setting
	random  *rand.Rand
	ring    []held
	first   int
	count   int
	last    time.Time // when the newest frame is due
}

func newQueue(s Setting, random *rand.Rand, size int) *queue {
	return &queue{setting: s, random: random, ring: make([]held, size)}
}

// set changes the setting for new frames. Frames in the queue keep their time, and are not
// overtaken.
func (q *queue) set(s Setting) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.setting = s
}

// push adds a copy of frame. It returns false if the frame is lost.
func (q *queue) push(now time.Time, frame []byte) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.random.Float64() < q.setting.Loss || q.count == len(q.ring) {
		return false
	}
	due := now.Add(q.delay())
	if due.Before(q.last) { // jitter, or a shorter delay than before
		due = q.last
	}
	q.last = due
	slot := &q.ring[(q.first+q.count)%len(q.ring)]
	slot.due, slot.frame = due, append(slot.frame[:0], frame...)
	if n := len(frame); n > maxHeaders && q.setting.Damage > 0 && q.random.Float64() < q.setting.Damage {
		slot.frame[n-1], slot.frame[n-3] = frame[n-3], frame[n-1] // TCP's checksum, a sum of 16-bit words, stays right
	}
	q.count++
	return true
}

func (q *queue) delay() time.Duration {
	delay := q.setting.Delay
	if j := q.setting.Jitter; j > 0 {
		delay += time.Duration(q.random.Int64N(2*int64(j)+1)) - j
	}
	return max(delay, 0)
}

// front returns the oldest frame without removing it. The frame is valid until pop.
func (q *queue) front() (held, bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.ring[q.first], q.count > 0
}

func (q *queue) pop() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.first = (q.first + 1) % len(q.ring)
	q.count--
}
