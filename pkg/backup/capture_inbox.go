package backup

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// How much of a watch's responses may wait to be handled.
const (
	inboxMemory = 16 << 20
	inboxDisk   = 1 << 30
	inboxFile   = 16 << 20 // a file is deleted when all of it was read
	letterBytes = 128      // of memory, besides the message
)

// errFellBehind ends a watch for which the member would have to hold too much. The next one catches up.
var errFellBehind = errors.New("the watch has fallen behind")

// inbox keeps the responses of a watch until they are handled: in memory, and then in encrypted files. So the watch is always
// read at once. A member holds 128 responses for one that is not, and later builds all the rest in one piece.
type inbox struct {
	scratch func() (string, error) // as in CaptureOptions
	arrived chan struct{}

	mu           sync.Mutex
	letters      []letter
	memory, disk int
	files        []*durable.Scratch // oldest first
	ended        error              // comes after the letters
}

// letter is a response with the time at which it came, or else the time at which progress was requested.
type letter struct {
	at      time.Time
	asked   bool
	message []byte
	file    *durable.Scratch // if it is set, it has the message
	offset  int64
	size    int
}

func newInbox(scratch func() (string, error)) *inbox {
	return &inbox{scratch: scratch, arrived: make(chan struct{}, 1)}
}

// put adds a letter. It fails if the inbox has ended, and ends it if there is no room.
func (b *inbox) put(l letter) error {
	defer b.wake()
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ended != nil {
		return b.ended
	}
	if b.memory > 0 && b.memory+len(l.message) > inboxMemory {
		if err := b.spill(&l); err != nil {
			b.ended = fmt.Errorf("%w: %w", errFellBehind, err)
			return b.ended
		}
	}
	b.letters, b.memory = append(b.letters, l), b.memory+len(l.message)+letterBytes
	return nil
}

// spill moves a letter's message into a file.
func (b *inbox) spill(l *letter) error {
	tooMuch := b.disk+len(l.message) > inboxDisk || b.memory > inboxMemory+largestResponse
	if b.scratch == nil || tooMuch {
		return errors.New("too many changes wait to be handled")
	}
	if n := len(b.files); n == 0 || b.files[n-1].Size() >= inboxFile {
		if err := b.addFile(); err != nil {
			return err
		}
	}
	l.file = b.files[len(b.files)-1]
	l.offset, l.size = l.file.Size(), len(l.message)
	_, err := l.file.Write(l.message)
	l.message, b.disk = nil, b.disk+l.size
	return err
}

func (b *inbox) addFile() error {
	dir, err := b.scratch()
	if err != nil {
		return err
	}
	if err := restore.CheckFree("keeping changes", inboxFile+spareRoom, dir); err != nil {
		return err
	}
	file, err := durable.NewScratch(dir)
	if err == nil {
		b.files = append(b.files, file)
	}
	return err
}

// end says why no more letters come. The first reason counts.
func (b *inbox) end(err error) {
	defer b.wake()
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ended == nil {
		b.ended = err
	}
}

func (b *inbox) wake() {
	select {
	case b.arrived <- struct{}{}:
	default:
	}
}

// next waits for the oldest letter. After the last, it returns why the inbox has ended.
func (b *inbox) next(ctx context.Context) (letter, error) {
	for ctx.Err() == nil {
		if l, ok, err := b.poll(); ok || err != nil {
			return l, err
		}
		select {
		case <-b.arrived:
		case <-ctx.Done():
		}
	}
	return letter{}, ctx.Err()
}

func (b *inbox) poll() (l letter, ok bool, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.letters) == 0 {
		b.deleteFiles(nil)
		return l, false, b.ended
	}
	l, b.letters[0] = b.letters[0], letter{}
	b.letters, b.memory, b.disk = b.letters[1:], b.memory-len(l.message)-letterBytes, b.disk-l.size
	if l.file == nil {
		return l, true, nil
	}
	b.deleteFiles(l.file)
	l.message = make([]byte, l.size)
	if _, err := l.file.ReadAt(l.message, l.offset); err != nil {
		return l, false, fmt.Errorf("read the changes that waited: %w", err)
	}
	return l, true, nil
}

// deleteFiles deletes the files before one, or all.
func (b *inbox) deleteFiles(before *durable.Scratch) {
	for len(b.files) > 0 && b.files[0] != before {
		_ = b.files[0].Close() // it has no name, so this deletes it
		b.files = b.files[1:]
	}
}

// close drops what was not read.
func (b *inbox) close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.letters, b.ended = nil, context.Canceled
	b.deleteFiles(nil)
}
