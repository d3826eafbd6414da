package maintain

import "time"

// humanPause formats an estimated time without false precision.
func humanPause(d time.Duration) string {
	if d < 10*time.Second {
		return max(d.Round(100*time.Millisecond), 100*time.Millisecond).String()
	}
	return d.Round(time.Second).String()
}
