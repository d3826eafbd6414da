//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster"
)

// advice has the fields of `tune -o json` that the tests use; times are in seconds.
type advice struct {
	Items []struct {
		Level string `json:"level"`
		Facts struct {
			RTTs    []roundTrip `json:"rtts"`
			Members []struct {
				Name   string
				Logged map[string]struct{ Value string }
			} `json:"members"`
		} `json:"facts"`
		Items []struct {
			Flag, Level, Suggested, Reason string
			Current                        []struct{ Value, From string }
		} `json:"items"`
	} `json:"items"`
}

type roundTrip struct {
	From, To, Method, Confidence string
	P50                          struct {
		Value       *float64
		NotMeasured string
	}
	Samples    int
	Unreliable bool
}

// triangle is the round trips between node0 and node1, node0 and node2, node1 and node2.
type triangle [3]time.Duration

var corners = [3][2]string{{"node0", "node1"}, {"node0", "node2"}, {"node1", "node2"}}

// distances are injected one after the other: a few, or all with DISTANCES=all.
func distances() []triangle {
	const ms = time.Millisecond
	if os.Getenv("DISTANCES") != "all" {
		return []triangle{{}, {20 * ms, 20 * ms, 20 * ms}, {5 * ms, 50 * ms, 100 * ms}}
	}
	var all []triangle
	for _, rtt := range []time.Duration{0, 5 * ms, 20 * ms, 50 * ms, 100 * ms} {
		all = append(all, triangle{rtt, rtt, rtt})
	}
	return append(all, triangle{5 * ms, 20 * ms, 50 * ms}, triangle{100 * ms, 5 * ms, 20 * ms}, triangle{50 * ms, 100 * ms, 0})
}

// TestTuneMeasuresDistances injects round trips between the nodes and compares what tune
// prints, idle and under load: measured by connects for every pair, and by reads for pairs
// with the leader. Connects must be within 10 % or 2 ms. Reads must be within 15 % or 2 ms, or
// be marked as unreliable; under load they wait for a core, so 5 ms more are allowed. That mark
// is a statistic that may be wrong one time in 16, so a pair is judged by the median of three.
func TestTuneMeasuresDistances(t *testing.T) {
	byConnects, byReads := relayFlags(t), certFlags() // through relays, tune takes too few reads to use them
	t.Cleanup(func() { setDistances(t, triangle{}) })
	for _, injected := range distances() {
		setDistances(t, injected)
		for _, loaded := range []bool{false, true} {
			t.Run(fmt.Sprintf("%v loaded=%v", injected, loaded), func(t *testing.T) {
				if loaded {
					defer underLoad(t)()
				}
				for _, fault := range measureDistances(t, injected, loaded, "connect", byConnects) {
					t.Error(fault)
				}
				faults := map[[2]string][]string{}
				for range 3 {
					for pair, fault := range measureDistances(t, injected, loaded, "readindex", byReads) {
						faults[pair] = append(faults[pair], fault)
					}
				}
				for _, off := range faults {
					if len(off) > 1 {
						t.Errorf("in %d of 3 measurements: %q", len(off), off)
					}
				}
			})
		}
	}
}

func setDistances(t *testing.T, injected triangle) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for i, ends := range corners {
		if err := shared.Line(ctx, node(t, ends[0]), node(t, ends[1]), cluster.Line{RTT: injected[i]}); err != nil {
			t.Error(err)
		}
	}
}

func measureDistances(t *testing.T, injected triangle, loaded bool, method string, flags []string) map[[2]string]string {
	t.Helper()
	faults := map[[2]string]string{}
	got := run(t, append([]string{"tune", "-o", "json", "--sample", "0"}, flags...)...)
	got.wantExit(t, 0)
	var list advice
	got.decode(t, &list)
	count := 0
	for _, rtt := range list.Items[0].Facts.RTTs {
		if rtt.Method != method || rtt.P50.Value == nil {
			continue
		}
		count++
		want, got := injected.between(rtt.From, rtt.To), time.Duration(*rtt.P50.Value*float64(time.Second))
		line := fmt.Sprintf("%s to %s: %v injected, %v by %s of %d, %s", rtt.From, rtt.To, want, got.Round(10*time.Microsecond), rtt.Method, rtt.Samples, rtt.Confidence)
		t.Log(line)
		allowed, waits := max(want*15/100, 2*time.Millisecond), time.Duration(0)
		if loaded {
			waits = 5 * time.Millisecond
		}
		off := !rtt.Unreliable && (got < want-allowed || got > want+allowed+waits)
		if method == "connect" {
			off = rtt.Unreliable || (got-want).Abs() > max(want/10, 2*time.Millisecond)
		}
		if off {
			faults[[2]string{rtt.From, rtt.To}] = "too far off: " + line
		}
	}
	if want := map[string]int{"connect": 6, "readindex": 2}[method]; count != want {
		t.Errorf("%d round trips were measured by %s, want %d", count, method, want)
	}
	for _, m := range list.Items[0].Facts.Members { // the line that each member logged when it started
		if got := m.Logged["heartbeat-interval"].Value; got != "100" {
			t.Errorf("%s logged heartbeat-interval %q", m.Name, got)
		}
	}
	return faults
}

func (d triangle) between(a, b string) time.Duration {
	for i, ends := range corners {
		if ends == [2]string{a, b} || ends == [2]string{b, a} {
			return d[i]
		}
	}
	return -1
}
