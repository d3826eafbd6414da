package collect

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// page returns the metrics of a member that has made these observations of peer 0xa, in seconds.
func page(t *testing.T, active int, seen []float64) *etcd.Metrics {
	t.Helper()
	text := fmt.Sprintf("etcd_network_active_peers{Remote=\"a\"} %d\n# TYPE H histogram\n", active)
	for edge := 0.0001; edge < 4; edge *= 2 {
		text += fmt.Sprintf("H_bucket{To=\"a\",le=\"%g\"} %d\n", edge, len(slices.DeleteFunc(slices.Clone(seen), func(s float64) bool { return s > edge })))
	}
	var sum float64
	for _, s := range seen {
		sum += s
	}
	text += fmt.Sprintf("H_sum{To=\"a\"} %g\nH_count{To=\"a\"} %d\n", sum, len(seen))
	m, err := etcd.ReadMetrics(strings.NewReader(strings.ReplaceAll(text, "H", histogram)), time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// The probers are simulated for 13 minutes, after a time without the peer, and with one probe that waits out an outage.
func TestLimitIsNeverTooLowAndEndsExact(t *testing.T) {
	for _, rtt := range []float64{0.0003, 0.004, 0.06, 0.13, 0.9} {
		for _, outage := range []float64{0, 2, 600} {
			for _, zeros := range []int{0, 40} {
				seen := make([]float64, zeros)
				var open, fresh float64
				var last probeLimit
				for second := 1; second < 800; second++ {
					if second%4 == 0 {
						open, fresh = open+(rtt-open)/8, fresh+(3*rtt-fresh)/8
					}
					if second == 100 {
						open += outage / 8
					}
					if second%30 != 5 {
						continue
					}
					before := page(t, 1, seen)
					seen = append(seen, open, fresh)
					now := page(t, 1, seen)
					last = readProbes(before, now, 0xa, true)
					for _, got := range []probeLimit{last, readProbes(now, now, 0xa, true)} {
						if got.AtMost != 0 && got.AtMost.Seconds() < rtt*0.999 {
							t.Errorf("round trip %g, outage %g, after %ds: %+v", rtt, outage, second, got)
						}
					}
				}
				if last.Pending || last.AtMost == 0 || last.AtMost.Seconds() > rtt*1.05 {
					t.Errorf("round trip %g, outage %g, at the end: %+v", rtt, outage, last)
				}
			}
		}
	}
}

func TestWhatProvesNothing(t *testing.T) {
	fast := slices.Repeat([]float64{0.001}, 20)
	if got := readProbes(page(t, 1, fast), page(t, 1, fast), 0xa, true); got.AtMost == 0 || got.AtMost > 2*time.Millisecond {
		t.Errorf("a calm history needs no second reading: %+v", got)
	}
	slowed := page(t, 1, append(slices.Clone(fast), 0.2))
	for name, readings := range map[string][2]*etcd.Metrics{
		"no metrics":            {},
		"the peer is cut off":   {page(t, 0, fast[2:]), page(t, 0, fast)},
		"no probe has answered": {page(t, 1, nil), page(t, 1, []float64{0, 0})},
		"a restart":             {page(t, 1, fast), page(t, 1, fast[:2])},
		"mostly fast":           {slowed, slowed},
	} {
		if got := readProbes(readings[0], readings[1], 0xa, true); got.AtMost != 0 {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
