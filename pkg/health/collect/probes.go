package collect

import (
	"math"
	"strconv"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// This part of the package derives upper limits of round trips from etcd's metric etcd_network_peer_round_trip_time_seconds.
//
// A member has two probers for each peer. Both send an HTTP request every 4 seconds, one on an open connection and one on
// a new one. Each keeps a moving average, in which a new probe has a weight of 1/8. That average is added to the histogram
// after 5 seconds, and then every 30 (server/v3 etcdserver/api/rafthttp/probing_status.go; github.com/xiang90/probing).
//
// No probe is faster than a round trip, and an outage only slows probes. So each observation is an upper limit, except:
//   - It is 0 until a probe has succeeded, and before etcd 3.7 the average then rises slowly from 0.
//   - While probes fail, the last average is repeated.
//   - It follows a network that has become slower only within about a minute.

// ProbePeriod is the time in which both probers add an observation.
const ProbePeriod = 30 * time.Second

const (
	histogram = "etcd_network_peer_round_trip_time_seconds"
	// calm is the highest limit, in seconds, that is taken from the whole history. A higher one may be from an old outage.
	calm = 0.06
	// lastEdge is where the histogram's last bucket begins, which has no upper limit.
	lastEdge = 3.2768
)

// probeLimit is what one member's probes prove about the round trip to a peer.
type probeLimit struct {
	AtMost       time.Duration // 0 if they prove nothing
	Observations int
	Pending      bool // a later reading may prove more
}

// readProbes returns the limit for a peer, from two readings of a member's metrics. They may be the same. secure says whether
// the peer's port has TLS.
func readProbes(before, now *etcd.Metrics, peer etcd.ID, secure bool) probeLimit {
	id := strconv.FormatUint(uint64(peer), 16)
	if active, _ := now.Value("etcd_network_active_peers", "Remote", id); active < 1 {
		return probeLimit{}
	}
	sum, count := now.Sum(histogram, "To", id)
	sumBefore, countBefore := before.Sum(histogram, "To", id)
	if count < countBefore { // it has restarted
		return probeLimit{}
	}
	added := int(count - countBefore)
	limit, best := probeLimit{Pending: true}, math.Inf(1)
	offer := func(seconds float64, observations int) {
		if seconds < best {
			best, limit.Observations = seconds, observations
			limit.AtMost = time.Duration(seconds / risen(now, id, count) * float64(time.Second))
		}
	}
	if slowest, _ := now.Quantile(1, nil, histogram, "To", id); slowest.Value > slowest.Least && slowest.Value < calm {
		offer(slowest.Value, int(count)) // the latest observation is one of them
	}
	if slowest, _ := now.Quantile(1, before, histogram, "To", id); slowest.Value > slowest.Least && slowest.Value < lastEdge {
		offer(slowest.Value, added)
	}
	lowest, ok := now.Quantile(1e-12, before, histogram, "To", id) // the lower edge of its bucket
	if !ok || lowest.Value < lowest.Least {                        // the first bucket has the zeros
		return limit
	}
	if lowest.Value < lastEdge {
		offer(2*lowest.Value, added)
	}
	if added%2 == 0 { // as many of one prober as of the other
		trips := 3 // two requests, and TCP's handshake
		if secure {
			trips++
		}
		offer((sum-sumBefore)/float64(trips*added/2), added)
		limit.Pending = risen(now, id, count) < 0.8
	}
	return limit
}

// risen returns the share of the true value that the averages have reached at least, if they have begun at 0.
func risen(m *etcd.Metrics, id string, count uint64) float64 {
	const perPeriod, enough = 7, 12
	probes := 1.0
	for n := uint64(4); n <= min(count, enough); n += 2 { // each further pair of observations above 0 is one more period
		if nth, _ := m.Quantile((float64(count-n)+0.5)/float64(count), nil, histogram, "To", id); nth.Value > nth.Least {
			probes += perPeriod
		}
	}
	return 1 - math.Pow(7.0/8, probes)
}
