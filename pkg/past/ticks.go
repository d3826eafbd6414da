package past

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"
)

// This part of the package dates changes while they are read. etcd stores no times, but Kubernetes writes the time into a Lease
// every few seconds. [Clock] searches the same Leases for one moment.

// These limit the memory. A Lease with more renewals keeps every second one, which happens after two days.
const (
	maxLeases = 20
	maxTicks  = 100_000
)

// tick is a renewal of a Lease.
type tick struct {
	revision int64
	at       time.Time
}

// TickLog has the renewals of Leases. Two Leases may show the time of different machines, so it answers from one. The zero
// Log takes the Lease of kube-system that was renewed most often. Several goroutines may use a Log.
type TickLog struct {
	only []byte // the key of the one Lease that counts; nil for any

	mu     sync.Mutex
	leases map[string][]tick // by their keys, in the order of revisions
}

// FollowTicks returns a Log of the Lease that [FindClock] trusts, which begins at a revision, and the time of the source's
// newest revision. Without such a Lease, all times are zero.
func FollowTicks(ctx context.Context, s Source, prefix string, from int64) (l *TickLog, now time.Time, err error) {
	clock, err := FindClock(ctx, s, prefix)
	if errors.Is(err, ErrNoClock) {
		return &TickLog{only: []byte{}}, now, nil
	}
	if err != nil {
		return nil, now, err
	}
	l = &TickLog{only: []byte(clock.Key)}
	if at, err := clock.TimeOf(ctx, from); err == nil { // or else the Lease is younger
		l.add(l.only, tick{from, at})
	}
	return l, clock.Now, nil
}

// See takes a version of any key. Versions may come in any order.
func (l *TickLog) See(key, value []byte, revision int64) {
	if l.only != nil && !bytes.Equal(key, l.only) || l.only == nil && !bytes.Contains(key, []byte("/leases/kube-system/")) {
		return
	}
	if at, ok := RenewedAt(value); ok {
		l.add(key, tick{revision, at})
	}
}

func (l *TickLog) add(key []byte, t tick) {
	l.mu.Lock()
	defer l.mu.Unlock()
	ticks, known := l.leases[string(key)]
	if !known && len(l.leases) == maxLeases {
		return
	}
	if len(ticks) == maxTicks {
		for i := range maxTicks / 2 {
			ticks[i] = ticks[2*i]
		}
		ticks = ticks[:maxTicks/2]
	}
	if l.leases == nil {
		l.leases = map[string][]tick{}
	}
	l.leases[string(key)] = slices.Insert(ticks, after(ticks, t.revision), t)
}

// after returns the index of the first tick after a revision.
func after(ticks []tick, revision int64) int {
	i, _ := slices.BinarySearchFunc(ticks, revision+1, func(t tick, revision int64) int { return cmp.Compare(t.revision, revision) })
	return i
}

// longest returns the renewals of the Lease that has the most. The caller has the lock.
func (l *TickLog) longest() (ticks []tick) {
	if l.only != nil {
		return l.leases[string(l.only)]
	}
	for _, key := range slices.Sorted(maps.Keys(l.leases)) {
		if len(l.leases[key]) > len(ticks) {
			ticks = l.leases[key]
		}
	}
	return ticks
}

// TimeOf returns the time of the last renewal up to a revision, or else of the first. It is zero if there is none.
func (l *TickLog) TimeOf(revision int64) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	ticks := l.longest()
	if len(ticks) == 0 {
		return time.Time{}
	}
	return ticks[max(after(ticks, revision)-1, 0)].at
}
