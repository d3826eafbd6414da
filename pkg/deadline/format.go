package deadline

import (
	"strings"
	"time"
)

// Precision says how much of a duration is worth showing.
type Precision int

const (
	// Setting shows all of a value that someone chose, without parts that are zero: "30m", "1h0m5s".
	Setting Precision = iota
	// Latency shows what a probe can measure: "1.2ms", "1.234s".
	Latency
	// Estimate has no false precision: "300ms", "4.3s", "12s".
	Estimate
	// Age shows seconds, and from an hour on minutes: "5m3s", "2h0m".
	Age
)

// Format writes d. Except as a Setting, it is never shown as less than its smallest step.
func (p Precision) Format(d time.Duration) string {
	step := p.stepFor(d)
	if p != Setting {
		d = max(d.Round(step), step)
	}
	text := d.String()
	if p == Setting && strings.HasSuffix(text, "m0s") || step == time.Minute {
		text = strings.TrimSuffix(text, "0s")
	}
	if p == Setting && strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}

func (p Precision) stepFor(d time.Duration) time.Duration {
	switch {
	case p == Latency && d < 10*time.Millisecond:
		return 100 * time.Microsecond
	case p == Latency:
		return time.Millisecond
	case p == Estimate && d < 10*time.Second:
		return 100 * time.Millisecond
	case p == Age && d >= time.Hour:
		return time.Minute
	}
	return time.Second
}
