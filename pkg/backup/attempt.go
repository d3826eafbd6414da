package backup

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

const (
	// eventEvery limits how often progress is reported.
	eventEvery = 250 * time.Millisecond
)

// attempt is one try to stream a snapshot from one member.
type attempt struct {
	candidate candidate
	options   Options
	confirmed bool  // another member has the same hash
	unknown   error // why no other's hash could be compared
	doubt     error // unknown, unless that is normal

	witnesses []candidate // whose snapshots must confirm this one, in place of their hashes
	again     bool        // they have not, so the member gets another attempt
}

// stream copies the member's snapshot to the writer that to returns, and verifies its checksum. The
// writer gets the context that ends with the attempt. No goroutine of the attempt is left when
// stream returns.
func (a *attempt) stream(ctx context.Context, to func(context.Context) io.Writer) (*Report, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	doubts := a.doubts(ctx)
	paced := &throttled{ctx, to(ctx), limiter(a.pace())}
	meter := &meter{attempt: a, w: &throttled{ctx, paced, limiter(a.options.Rate)}, began: time.Now()}
	meter.received.Store(meter.began.UnixNano())
	for _, w := range doubts {
		meter.report(Event{Note: warning.AdvisoryLine(warning.Relayed, "%s", w)})
	}
	guard := a.newGuard(ctx, meter)
	guard.pace = paced.limiter
	if guard.note != "" {
		meter.report(Event{Note: guard.note})
	}
	var guarding sync.WaitGroup
	guarding.Go(func() { cancel(guard.watch(ctx)) })
	defer guarding.Wait()
	defer cancel(nil)

	report, err := a.copy(ctx, meter, doubts)
	if cause := context.Cause(ctx); err != nil && cause != nil && !errors.Is(cause, context.Canceled) {
		return nil, cause // the guard's reason, or the caller's deadline
	}
	return report, err
}

func (a *attempt) copy(ctx context.Context, meter *meter, doubts []warning.Warning) (*Report, error) {
	meter.report(Event{})
	stream, err := a.candidate.Client.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = stream.Close() }() // it only ends the call
	meter.expect(stream.Size)
	n, err := io.Copy(meter, stream)
	if err != nil {
		return nil, err
	}
	took := time.Since(meter.began)
	meter.report(Event{})
	status := a.candidate.status
	return &Report{
		Member:        a.candidate.Name,
		MemberID:      status.MemberID,
		ClusterID:     status.ClusterID,
		ServerVersion: status.Version,
		Size:          n,
		SHA256:        stream.SHA256(),
		Started:       meter.began.UTC(),
		Duration:      took,
		WithoutQuorum: a.candidate.withoutQuorum,
		Doubtful:      len(doubts) > 0,
		Warnings:      append(doubts, a.expiring()...),
	}, nil
}

// formerMembers warns of members that the snapshot has, and the cluster doesn't. etcdctl 3.4 leaves those of the old
// cluster in the database when it restores one (etcd issue 13196).
func (a *attempt) formerMembers(ctx context.Context, stored []etcd.Member) (warnings []warning.Warning) {
	ctx, cancel := context.WithTimeout(ctx, a.options.Timeout)
	defer cancel()
	live, err := a.candidate.Client.Members(ctx)
	if err != nil { // the snapshot itself is complete
		return nil
	}
	for _, m := range stored {
		if !slices.ContainsFunc(live, func(l etcd.Member) bool { return l.ID == m.ID }) {
			warnings = append(warnings, warning.Advisory(warning.State,
				"the snapshot still lists the former member %s (%s); leave it out with restore --live or recover --lost",
				m.Name, m.ID))
		}
	}
	return warnings
}

// meter counts and reports what is written to w, and knows how long the member has been silent. The
// guard reports through it too.
type meter struct {
	attempt *attempt
	w       io.Writer
	began   time.Time

	mu           sync.Mutex // guards the fields below, and keeps events in order
	bytes, total int64
	reported     time.Time

	received atomic.Int64 // when the last bytes came, in Unix nanoseconds; 0 during a Write to w
}

func (m *meter) Write(p []byte) (int, error) {
	m.received.Store(0)
	n, err := m.w.Write(p)
	m.received.Store(time.Now().UnixNano())
	m.mu.Lock()
	defer m.mu.Unlock()
	m.bytes += int64(n)
	if err != nil {
		return n, err
	}
	if time.Since(m.reported) >= eventEvery {
		m.reportLocked(Event{})
	}
	return n, nil
}

// expect sets how many bytes will come; 0 means unknown.
func (m *meter) expect(total int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.total = total
}

// report adds the member's name and the progress to an event and passes it on.
func (m *meter) report(e Event) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.reportLocked(e)
}

// reportLocked is report with mu held.
func (m *meter) reportLocked(e Event) {
	m.reported = time.Now()
	e.Source, e.Bytes, e.Total = m.attempt.candidate.Name, m.bytes, m.total
	m.attempt.options.OnEvent(e)
}

// silence returns for how long the member has sent nothing. It is 0 during a write: then the
// receiver is slow, not the member.
func (m *meter) silence() time.Duration {
	received := m.received.Load()
	if received == 0 {
		return 0
	}
	return time.Since(time.Unix(0, received))
}

// expiring returns a warning for each certificate of the connection that expires soon.
func (a *attempt) expiring() (warnings []warning.Warning) {
	for _, text := range etcd.Expiring(a.candidate.Name, a.candidate.Client.Certificates(), time.Now()) {
		warnings = append(warnings, warning.Advisory(warning.State, "%s", text))
	}
	return warnings
}
