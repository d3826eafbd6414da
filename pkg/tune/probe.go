package tune

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// FromConnects returns the round trip from one member's node to another's peer port. took has the
// duration of each TCP connect, in any order. If it is empty, missing says why. A connect whose
// packet was lost is retried after a second; that affects the p99, not the p50.
func FromConnects(from, to string, took []time.Duration, missing string) RTT {
	const none = "no connect came back"
	rtt := RTT{From: from, To: to, Method: MethodConnect, Samples: len(took)}
	if len(took) == 0 {
		rtt.P50 = Unknown[time.Duration](cmp.Or(missing, none))
		rtt.P99 = rtt.P50
		return rtt
	}
	sorted := slices.Sorted(slices.Values(took))
	rtt.P50, rtt.P99 = Known(middle(sorted)), Unknown[time.Duration](fmt.Sprintf("of %s there is none", etcd.Count(len(sorted), "connect")))
	if len(sorted) >= 100 {
		rtt.P99 = Known(sorted[len(sorted)*99/100])
	}
	rtt.judge(spread(sorted))
	return rtt
}

// judge sets how far the median may be off.
func (r *RTT) judge(noise time.Duration) {
	r.Confidence = "±" + deadline.Latency.Format(max(noise, 100*time.Microsecond)) // the smallest figure that is printed
	if noise > max(*r.P50.Value*15/100, leastNoise) {
		r.Unreliable = true
		r.Confidence += ": unreliable, because the measurements vary as much"
	}
}

// Reads are the durations of small reads through one member, sorted. They were sent one after the
// other over the same connection.
type Reads struct {
	Member  string
	Leader  bool
	Missing string // why there are no reads
	// For a linearizable read, the member asks the leader, which asks a quorum. A serializable read
	// is answered by the member itself, so it shows the time of the connection to it.
	Linearizable, Serializable []time.Duration
}

// FromReads returns the round trips between the leader and each other voter.
//
// A linearizable read through a follower takes the time of the connection to it, its round trip to
// the leader, and the time in which the leader hears from a quorum. Through the leader, it takes
// the time of the connection and the same time for the quorum. So
//
//	RTT = (linearizable − serializable, through the follower) − (the same, through the leader)
//
// and the time of the connections, for example through a port-forward, cancels out.
func FromReads(all []Reads) []RTT {
	at := slices.IndexFunc(all, func(r Reads) bool { return r.Leader })
	if at < 0 {
		return nil
	}
	leader := all[at]
	var rtts []RTT
	for _, r := range all {
		if !r.Leader {
			rtts = append(rtts, fromReads(leader, r))
		}
	}
	return rtts
}

func fromReads(leader, follower Reads) RTT {
	rtt := RTT{From: leader.Member, To: follower.Member, Method: MethodReadIndex, P99: Unknown[time.Duration]("reads wait for more than the network")}
	if why := cmp.Or(follower.Missing, leader.Missing); why != "" {
		rtt.P50 = Unknown[time.Duration](why)
		return rtt
	}
	rtt.Samples = min(len(leader.Linearizable), len(leader.Serializable), len(follower.Linearizable), len(follower.Serializable))
	if rtt.Samples == 0 {
		rtt.P50 = Unknown[time.Duration]("no read came back")
		return rtt
	}
	estimate := max(follower.consensus()-leader.consensus(), 0)
	rtt.P50 = Known(estimate)
	if rtt.Samples < enoughSamples { // so few don't show how much they vary
		rtt.Unreliable, rtt.Confidence = true, "unreliable, because there are too few reads"
		return rtt
	}
	rtt.judge(together(leader.noise(), follower.noise()))
	return rtt
}

// leastNoise is the smallest difference that means anything. The promised accuracy is 15 % or 2 ms,
// whichever is larger.
const leastNoise = 2 * time.Millisecond

// consensus returns how much longer a linearizable read takes than a serializable one. It compares
// only the quickest: most others, on a Kubernetes control plane, had to wait for reads under way
// (server/v3 etcdserver asks the leader for one batch after the other), or for entries that the
// member had not written yet.
func (r Reads) consensus() time.Duration { return r.Linearizable[0] - r.Serializable[0] }

// noise returns how far consensus may be off, with a probability of 15 in 16.
func (r Reads) noise() time.Duration {
	return together(unmet(r.Linearizable), unmet(r.Serializable))
}

// unmet returns how much quicker a read without any waiting may be than the quickest measured one.
// With evenly distributed waits and 40 reads, the error of the quickest read exceeds its distance
// from the fifth quickest only one time in 16.
func unmet(sorted []time.Duration) time.Duration { return sorted[len(sorted)/10] - sorted[0] }

// spread returns how far the median of sorted may be off, with a probability of 19 in 20. Whatever
// the distribution, the true median is between the values whose ranks are √n away from the middle.
func spread(sorted []time.Duration) time.Duration {
	n := len(sorted)
	root := int(math.Ceil(math.Sqrt(float64(n))))
	return (sorted[min(n/2+root, n-1)] - sorted[max(n/2-root, 0)]) / 2
}

// together returns the combined size of independent errors.
func together(errors ...time.Duration) time.Duration {
	var squares float64
	for _, e := range errors {
		squares += float64(e) * float64(e)
	}
	return time.Duration(math.Sqrt(squares))
}

func middle(sorted []time.Duration) time.Duration { return sorted[len(sorted)/2] }
