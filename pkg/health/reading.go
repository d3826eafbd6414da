package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

const (
	// lookedOnce is the reason if a rate needs a second measurement.
	lookedOnce = "needs --sample: there was one look"
	// restarted is the reason if two measurements can't be compared, because counters start at 0
	// with the process.
	restarted = "its process restarted between the two measurements"

	processStart = "process_start_time_seconds"
)

// reading is a member with the value of a known fact.
type reading[T any] struct {
	Member
	Value T
}

// read returns the members for which fact is known. It adds the reason for the others to o. That
// includes members that didn't answer a status request, because their metrics may still be available.
func read[T any](members []Member, o *outcome, fact func(Member) Fact[T]) []reading[T] {
	var readings []reading[T]
	for _, m := range members {
		got := fact(m)
		if !got.Known() {
			o.unknown(m.Name(), got.Reason)
			continue
		}
		readings = append(readings, reading[T]{m, got.Value})
	}
	return readings
}

// page returns m's latest metrics.
func (m Member) page() Fact[*etcd.Metrics] {
	if m.Now.Known() && m.Now.Value == nil {
		return Unknown[*etcd.Metrics](cmp.Or(m.silent(), "its metrics were not read"))
	}
	return m.Now
}

// value returns the latest value of a metric, summed over all its series.
func (m Member) value(name string) Fact[float64] {
	page := m.page()
	if !page.Known() {
		return Unknown[float64](page.Reason)
	}
	value, ok := page.Value.Value(name)
	if !ok {
		return Unknown[float64](m.lacks(name))
	}
	return Known(value)
}

// lacks returns the reason if a metric is missing in this version.
func (m Member) lacks(name string) string {
	version := ""
	if m.View.Status != nil {
		version = " " + m.View.Status.Version
	}
	return fmt.Sprintf("etcd%s shows no %s", version, name)
}

// uptime returns how long m's process has been running.
func (m Member) uptime() Fact[time.Duration] {
	started := m.value(processStart)
	if !started.Known() {
		return Unknown[time.Duration](started.Reason)
	}
	return Known(m.Now.Value.Since(unix(started.Value)))
}

// running returns how long m has been running, according to its pod's container, or else to its metrics.
func (f *Facts) running(m Member) Fact[time.Duration] {
	if m.Pod != nil && !m.Pod.Started.IsZero() {
		return Known(f.At.Sub(m.Pod.Started))
	}
	return m.uptime()
}

func unix(seconds float64) time.Time { return time.Unix(int64(seconds), 0) }

// twoPages has the metrics of one process at two times.
type twoPages struct {
	before, now *etcd.Metrics
	apart       time.Duration
}

// twoPages returns m's metrics at both times. It is unknown if they were read only once, or if the
// process was restarted in between.
func (f *Facts) twoPages(m Member) Fact[twoPages] {
	page := m.page()
	switch {
	case !page.Known():
		return Unknown[twoPages](page.Reason)
	case f.Sample == 0:
		return Unknown[twoPages](lookedOnce)
	case !m.Before.Known():
		return Unknown[twoPages](m.Before.Reason)
	}
	l := twoPages{m.Before.Value, page.Value, f.Sample}
	if l.before == nil {
		return Unknown[twoPages]("its metrics were read once")
	}
	l.apart = l.now.At.Sub(l.before.At)
	if !sameProcess(l.before, l.now) {
		return Unknown[twoPages](restarted)
	}
	return Known(l)
}

// sameProcess reports whether both metrics have the same start time, or none.
func sameProcess(before, now *etcd.Metrics) bool {
	earlier, shown := before.Value(processStart)
	later, _ := now.Value(processStart)
	return !shown || earlier == later
}

// change returns the difference of a gauge between the two measurements.
func (f *Facts) change(m Member, name string) Fact[float64] {
	now := m.value(name)
	if !now.Known() {
		return now
	}
	l := f.twoPages(m)
	if !l.Known() {
		return Unknown[float64](l.Reason)
	}
	before, ok := l.Value.before.Value(name)
	if !ok {
		return Unknown[float64](m.lacks(name))
	}
	return Known(now.Value - before)
}

// increase returns the difference of a counter between the two measurements. If the counter is 0, one
// measurement is enough.
func (f *Facts) increase(m Member, name string) Fact[float64] {
	if now := m.value(name); f.Sample == 0 && now.Known() && now.Value == 0 {
		return now
	}
	n := f.change(m, name)
	if n.Value < 0 {
		return Unknown[float64](restarted)
	}
	return n
}

// rate returns the increase per second.
func (f *Facts) rate(m Member, name string) Fact[float64] {
	n := f.increase(m, name)
	if l := f.twoPages(m); n.Known() && l.Known() {
		n.Value /= l.Value.apart.Seconds()
	}
	return n
}

// increaseBy returns the increase for each value of a label. A missing series counts as 0, because it
// appears only with its first event.
func (f *Facts) increaseBy(m Member, name, label string) Fact[map[string]float64] {
	page := m.page()
	if !page.Known() {
		return Unknown[map[string]float64](page.Reason)
	}
	counts := page.Value.By(name, label)
	if f.Sample == 0 && !slices.ContainsFunc(slices.Collect(maps.Values(counts)), func(n float64) bool { return n > 0 }) {
		return Known(counts)
	}
	l := f.twoPages(m)
	if !l.Known() {
		return Unknown[map[string]float64](l.Reason)
	}
	for key, before := range l.Value.before.By(name, label) {
		counts[key] -= before
		if counts[key] < 0 {
			return Unknown[map[string]float64](restarted)
		}
	}
	return Known(counts)
}

// having returns the members for which lacks gives no reason, and reports the others as not measured.
func having(members []Member, o *outcome, lacks func(Member) string) (found []Member) {
	for _, m := range members {
		if why := lacks(m); why != "" {
			o.unknown(m.Name(), why)
			continue
		}
		found = append(found, m)
	}
	return found
}
