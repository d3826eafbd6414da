package tune

import (
	"strings"
	"testing"
	"time"
)

// The round trip of the best method is used.
func TestRoundTripsByMethod(t *testing.T) {
	measured := func(method Method, d time.Duration, samples int) RTT {
		return RTT{From: "m1", To: "m2", Method: method, P50: Known(d), Samples: samples}
	}
	back := measured(MethodConnect, 14*ms, 40)
	back.From, back.To = "m2", "m1"
	failed := RTT{From: "m1", To: "m2", Method: MethodConnect, P50: Unknown[time.Duration]("connection refused")}
	gone := RTT{From: "m1", To: "m9", Method: MethodConnect, P50: Known(time.Second), Samples: 40}
	for _, test := range []struct {
		name string
		rtts []RTT
		want time.Duration // 0 if unknown
		says string        // part of the reason or of a note
	}{
		{"connect first", []RTT{measured(MethodMetric, 18*ms, 10), measured(MethodConnect, 12*ms, 30)}, 12 * ms, ""},
		{"the slower direction", []RTT{measured(MethodConnect, 12*ms, 30), back}, 14 * ms, ""},
		{"reads before the metric", []RTT{measured(MethodMetric, 14*ms, 10), measured(MethodReadIndex, 10*ms, 30)}, 10 * ms, ""},
		{"reads against the metric", []RTT{measured(MethodMetric, 71*ms, 10), measured(MethodReadIndex, 22*ms, 30)}, 22 * ms, ""},
		{"reads near connects", []RTT{measured(MethodConnect, 10*ms, 30), measured(MethodReadIndex, 15*ms, 30)}, 10 * ms, ""},
		{"reads against connects", []RTT{measured(MethodConnect, 10*ms, 30), measured(MethodReadIndex, 16*ms, 30)}, 10 * ms, "16ms by reads, which wait for more"},
		{"few samples", []RTT{measured(MethodConnect, 10*ms, 29)}, 0, "29 samples by connect, 30 are needed"},
		{"few samples, then the metric", []RTT{measured(MethodReadIndex, 10*ms, 29), measured(MethodMetric, 18*ms, 4)}, 0, "includes every outage"},
		{"failed", []RTT{failed}, 0, "connection refused"},
		{"a member that is gone", []RTT{gone}, 0, "it was not measured"},
	} {
		t.Run(test.name, func(t *testing.T) {
			f := kubeadmFacts(2, 0, 6*ms)
			f.RTTs = test.rtts
			a := Advise(f, Options{})
			got := time.Duration(0)
			if a.RTT.Value != nil {
				got = *a.RTT.Value
			}
			if got != test.want {
				t.Errorf("got %s %q, want %s", got, a.RTT.Missing, test.want)
			}
			if said := a.RTT.Missing + strings.Join(a.Notes, "\n"); !strings.Contains(said, test.says) {
				t.Errorf("%q does not say %q", said, test.says)
			}
		})
	}
}

// etcd's own probes are averaged since it started, including times when a member was down.
func TestAveragesGiveNoAdvice(t *testing.T) {
	f := kubeadmFacts(3, 150*ms, 6*ms)
	f.RTTs[2].Method, f.RTTs[2].P50 = MethodMetric, Known(295*ms)
	if a := Advise(f, Options{}); *a.RTT.Value != 150*ms || a.Timing.Heartbeat != 150*ms || !strings.Contains(strings.Join(a.Notes, "\n"), "not measured: m2 to m3") {
		t.Errorf("rtt %s, %v, notes %q", *a.RTT.Value, a.Timing, a.Notes)
	}
	for i := range f.RTTs {
		f.RTTs[i].Method = MethodMetric
	}
	if a := Advise(f, Options{}); a.RTT.Value != nil || a.Timing != nil {
		t.Errorf("only averages: %s", a.Summary)
	}
}

// What was recommended stays, although no two measurements are the same.
func TestRecommendationStillSuits(t *testing.T) {
	for _, rtt := range []time.Duration{ms, 95 * ms, 150 * ms, 600 * ms} {
		for _, fsync := range []time.Duration{ms, 8 * ms, 60 * ms} {
			if set := recommend(rtt, fsync); !set.suits(rtt, 2*fsync) || !set.suits(rtt*9/10, fsync/2) {
				t.Errorf("%v for %s and %s", set, rtt, fsync)
			}
		}
	}
}

func TestLearnersDoNotCount(t *testing.T) {
	f := kubeadmFacts(4, 2*ms, 6*ms)
	f.Members[3].Learner = true
	f.Members[3].Fsync = Known(2 * time.Second)
	for i := range f.RTTs {
		if f.RTTs[i].To == "m4" {
			f.RTTs[i].P50 = Known(time.Second)
		}
	}
	a := Advise(f, Options{})
	if *a.RTT.Value != 2*ms || *a.Fsync.Value != 6*ms || *a.Timing != (Timing{100 * ms, time.Second}) {
		t.Errorf("rtt %s, fsync %s, %v", *a.RTT.Value, *a.Fsync.Value, a.Timing)
	}
}

// A pair that could not be measured may have the longest round trip, so nothing is called good.
func TestSomePairsNotMeasured(t *testing.T) {
	f := kubeadmFacts(3, 2*ms, 6*ms)
	f.RTTs[2].P50 = Unknown[time.Duration]("m2 does not answer")
	a := Advise(f, Options{})
	item := itemOf(t, a, "heartbeat-interval")
	if item.Level != LevelUnknown || item.Suggested != "" || strings.HasPrefix(a.Summary, "keep") {
		t.Errorf("%s %q: %s; %s", item.Level, item.Suggested, item.Reason, a.Summary)
	}
	if notes := strings.Join(a.Notes, "\n"); !strings.Contains(notes, "not measured: m2 to m3: m2 does not answer") {
		t.Errorf("notes %s", notes)
	}
}

func TestSlowCommits(t *testing.T) {
	f := kubeadmFacts(3, 2*ms, 6*ms)
	f.Members[1].Commit = Known(25 * ms)
	if notes := strings.Join(Advise(f, Options{}).Notes, "\n"); strings.Count(notes, "backend commit p99 of m2 is 25ms") != 1 {
		t.Errorf("notes %s", notes)
	}
}
