package backup

import (
	"context"
	"fmt"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// A watch that is read at once still falls behind if the network is slower than etcd's writes, or if this process is stopped.
// The member then holds what is missing. This file ends such a watch.

const (
	// lagWindow is after how many bytes of responses the member is asked how far ahead it is.
	lagWindow = 4 << 20
	// A process that looks at the clock every awakeEvery, and misses that by longestStop, was stopped.
	awakeEvery, longestStop = time.Second, 5 * time.Second
)

// intake counts what a watch has brought.
type intake struct {
	due chan struct{} // a lagWindow is complete

	mu     sync.Mutex
	bytes  int64            // since the window began
	before segment.Revision // the last revision before the window
	last   segment.Revision
}

func (in *intake) add(message []byte) {
	last := lastRevision(message)
	in.mu.Lock()
	defer in.mu.Unlock()
	if last == 0 {
		return
	}
	if in.before == 0 { // it is not known how many revisions the first response has
		in.before, in.last = last, last
		return
	}
	in.bytes, in.last = in.bytes+int64(len(message)), last
	if in.bytes >= lagWindow {
		select {
		case in.due <- struct{}{}:
		default:
		}
	}
}

// missing estimates the size of the changes up to head from those of a complete window, and begins the next one.
func (in *intake) missing(head segment.Revision) int64 {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.bytes < lagWindow {
		return 0
	}
	bytes := int64(head-in.last) * in.bytes / max(int64(in.last-in.before), 1)
	in.bytes, in.before = 0, in.last
	return bytes
}

// lastRevision returns the revision of the last event in a response, or 0 if it has no event.
func lastRevision(message []byte) segment.Revision {
	var last []byte
	for len(message) > 0 {
		number, _, size := protowire.ConsumeField(message)
		if size < 0 {
			return 0 // decoding reports it
		}
		if number == eventsField {
			last, _ = protowire.ConsumeBytes(message[protowire.SizeTag(number):size])
		}
		message = message[size:]
	}
	var event mvccpb.Event
	if proto.Unmarshal(last, &event) != nil {
		return 0
	}
	return segment.Revision(event.GetKv().GetModRevision())
}

// awaitLag returns errFellBehind once the member seems to hold more than the [etcd.Budget] for the watch.
func (f *feed) awaitLag(ctx context.Context, timeout time.Duration) error {
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-f.intake.due:
		}
		_, head, err := readable(ctx, f.source.Client, 0, timeout)
		if err != nil { // the watch finds a broken connection
			continue
		}
		if bytes := f.intake.missing(head); bytes > etcd.Budget {
			return fmt.Errorf("%w by about %d MiB", errFellBehind, bytes>>20)
		}
	}
}

// awaitStop returns errFellBehind when this process goes on after it was stopped, as with Ctrl-Z. The member builds what was
// missed up to 100 ms after the watch is read again, so there is no time to ask how much that is.
func awaitStop(ctx context.Context, now func() time.Time) error {
	ticker := time.NewTicker(awakeEvery)
	defer ticker.Stop()
	for awake := now(); ; {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-ticker.C:
		}
		before := awake
		awake = now()
		if stopped := awake.Sub(before); stopped > awakeEvery+longestStop {
			return fmt.Errorf("%w: this process was stopped for %s", errFellBehind, max(stopped.Round(time.Second), time.Second))
		}
	}
}
