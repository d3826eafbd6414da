package input

import (
	"testing"
	"time"
)

func TestParseDuration(t *testing.T) {
	const day = 24 * time.Hour
	for text, want := range map[string]time.Duration{
		"0": 0, "1h30m": 90 * time.Minute, "250us": 250 * time.Microsecond, "-1s": -time.Second, " 5m ": 5 * time.Minute,
		"1d": day, "1.5d": 36 * time.Hour, "1d12h": 36 * time.Hour, "2w": 14 * day, "-2d": -2 * day, "2H": 2 * time.Hour,
		"90 minutes": 90 * time.Minute, "1 day 2 hours": 26 * time.Hour, "1 hour, 30 minutes": 90 * time.Minute, `"1d"`: day, "5min": 5 * time.Minute,
	} {
		if got, err := ParseDuration(text); got != want || err != nil {
			t.Errorf("%q is %s, %v; want %s", text, got, err, want)
		}
	}
	for _, text := range []string{"", "5", "d", "1d2", "1M", "1y", "3 months", "1,5h", "--1d", "1e3d", "NaNd", "999999w", "1d-2h"} {
		if got, err := ParseDuration(text); err == nil {
			t.Errorf("%q is taken for %s", text, got)
		}
	}
}
