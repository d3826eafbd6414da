package durable

import (
	"os"
	"time"
)

// writeBackEvery is the time in which a fast writer produces some tens of megabytes.
const writeBackEvery = 20 * time.Millisecond

// WriteBack has the disk write a file while it still grows, so that a later sync has little left to wait for. It
// replaces no sync, and leaves errors to that. It ends when the file is closed, or with stop, which starts the writing of
// the rest and waits for nothing.
func WriteBack(file *os.File) (stop func()) {
	stopped := make(chan struct{}, 1)
	go func() {
		ticker := time.NewTicker(writeBackEvery)
		defer ticker.Stop()
		for last := false; !last; {
			select {
			case <-ticker.C:
			case <-stopped:
				last = true
			}
			last = !startWriting(file) || last
		}
	}()
	return func() {
		select {
		case stopped <- struct{}{}:
		default:
		}
	}
}
