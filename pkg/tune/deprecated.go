package tune

import (
	"fmt"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// PeerMean is the mean of etcd's own probes from one member to another, from its metric
// etcd_network_peer_round_trip_time_seconds.
type PeerMean struct {
	From, To string
	Mean     time.Duration
	Samples  int
}

// The factors by which that mean exceeds a round trip: every second probe opens a new
// connection (measured).
const (
	plainFactor  = 1.5
	secureFactor = 2.0
	leastFactor  = 1.5
	mostFactor   = 4.0
	fewestProbes = 4
)

// FromMetrics returns corrected results of etcd's own probes. The correction is the median error on
// pairs that were also measured by another method, or else a factor that depends on the protocol.
// The results are averages since etcd started, tend to be too high, and have no p99
// (etcd-io/etcd#17837).
//
// Deprecated: [Advise] ignores the results. One outage raises the averages for days.
func FromMetrics(means []PeerMean, secure bool, measured []RTT) []RTT {
	factor, how := probeFactor(means, secure, measured)
	var rtts []RTT
	for _, m := range means {
		rtt := RTT{From: m.From, To: m.To, Method: MethodMetric, Samples: m.Samples, P99: Unknown[time.Duration]("etcd's probes are averaged")}
		if m.Samples < fewestProbes {
			rtt.P50 = Unknown[time.Duration](fmt.Sprintf("etcd has probed %s since it started", etcd.Count(m.Samples, "time")))
		} else {
			rtt.P50 = Known(time.Duration(float64(m.Mean) / factor))
			rtt.Confidence = fmt.Sprintf("mean of its probes since it started %s, divided by %.1f (%s)", say(m.Mean), factor, how)
		}
		rtts = append(rtts, rtt)
	}
	return rtts
}

func probeFactor(means []PeerMean, secure bool, measured []RTT) (factor float64, how string) {
	var ratios []float64
	for _, m := range means {
		for _, r := range measured {
			known := r.Method != MethodMetric && r.unfit() == "" && *r.P50.Value >= leastNoise
			if known && m.Samples >= fewestProbes && pairOf(r.From, r.To) == pairOf(m.From, m.To) {
				ratios = append(ratios, float64(m.Mean)/float64(*r.P50.Value))
			}
		}
	}
	if len(ratios) > 0 {
		slices.Sort(ratios)
		return min(max(ratios[len(ratios)/2], leastFactor), mostFactor), "as against what was measured"
	}
	if secure {
		return secureFactor, "TLS"
	}
	return plainFactor, "no TLS"
}
