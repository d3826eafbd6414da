package tune

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// limitedFacts are those of three members with a timing, whose round trips are all like rtt.
func limitedFacts(now Timing, fsync time.Duration, rtt RTT) (f Facts) {
	for _, name := range []string{"a", "b", "c"} {
		for _, other := range f.Members {
			rtt.From, rtt.To = other.Name, name
			f.RTTs = append(f.RTTs, rtt)
		}
		f.Members = append(f.Members, Member{Name: name, Version: "3.6.0", Fsync: Known(fsync), Settings: Settings{
			"heartbeat-interval": {Value: flagMillis(now.Heartbeat), From: FromFlag}, "election-timeout": {Value: flagMillis(now.Election), From: FromFlag},
		}})
	}
	return f
}

// However high a limit is, it changes a timeout only as the true round trip would, and keeps none that is too short.
func TestLimitsNeverMislead(t *testing.T) {
	needs.Time(t, "it tries very many cases")
	for _, now := range []Timing{{10 * ms, 50 * ms}, {100 * ms, 1000 * ms}, {160 * ms, 1600 * ms}, {500 * ms, 5000 * ms}} {
		for _, fsync := range []time.Duration{ms, 30 * ms, 250 * ms} {
			for rtt := ms; rtt < time.Second; rtt *= 3 {
				exact := Advise(limitedFacts(now, fsync, RTT{Method: MethodSimulated, P50: Known(rtt)}), Options{})
				for limit := rtt; limit < 20*time.Second; limit *= 2 {
					got := Advise(limitedFacts(now, fsync, RTT{Method: MethodMetric, AtMost: limit}), Options{})
					var right bool
					switch {
					case got.Undecided:
						right = got.Timing == nil && got.Level != LevelCritical && (limit+fsync > 100*ms || now.Election < time.Second)
					case *got.Timing == now:
						right = now.Election >= ratio*(rtt+fsync/2)
					default:
						right = *got.Timing == *exact.Timing
					}
					if !right {
						t.Errorf("%v, fsync %s, round trip %s, limit %s: %s", now, fsync, rtt, limit, got.Summary)
					}
				}
			}
		}
	}
}

func TestLimitsThatLag(t *testing.T) {
	for read, undecided := range map[time.Duration]bool{5 * ms: false, 150 * ms: true} {
		f := limitedFacts(Timing{100 * ms, 1000 * ms}, ms, RTT{Method: MethodMetric, AtMost: 2 * ms})
		f.RTTs = append(f.RTTs, RTT{From: "a", To: "b", Method: MethodReadIndex, P50: Known(read), Samples: 40})
		if got := Advise(f, Options{}); got.Undecided != undecided || *got.RTT.Value != read {
			t.Errorf("reads of %s: %+v", read, got)
		}
	}
}

// A cluster that has just started has probes of most of a second.
func TestNoTimingIsNamedFromALimit(t *testing.T) {
	got := Advise(limitedFacts(Timing{100 * ms, 1000 * ms}, ms, RTT{Method: MethodMetric, AtMost: 684 * ms}), Options{})
	text := strings.Join(slices.Concat([]string{got.Summary}, got.Reasons, got.Notes), "\n")
	if !got.Undecided || !strings.Contains(text, "at most 684ms") || strings.Contains(text, "heartbeat-interval=") || strings.Contains(text, "election-timeout=") {
		t.Errorf("got %s", text)
	}
}
