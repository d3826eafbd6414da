package deadline

import (
	"testing"
	"time"
)

func TestPrecision(t *testing.T) {
	for d, want := range map[time.Duration][4]string{ // as a Setting, a Latency, an Estimate and an Age
		0:                        {"0s", "100µs", "100ms", "1s"},
		1234 * time.Microsecond:  {"1.234ms", "1.2ms", "100ms", "1s"},
		4321 * time.Millisecond:  {"4.321s", "4.321s", "4.3s", "4s"},
		12345 * time.Millisecond: {"12.345s", "12.345s", "12s", "12s"},
		30 * time.Minute:         {"30m", "30m0s", "30m0s", "30m0s"},
		2 * time.Hour:            {"2h", "2h0m0s", "2h0m0s", "2h0m"},
		3640 * time.Second:       {"1h0m40s", "1h0m40s", "1h0m40s", "1h1m"},
	} {
		if got := [4]string{Setting.Format(d), Latency.Format(d), Estimate.Format(d), Age.Format(d)}; got != want {
			t.Errorf("%s: got %q, want %q", d, got, want)
		}
	}
}
