package tune

import (
	"fmt"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

// adviseWithLimits lets upper limits stand in for the round trips that were not measured, if that decides the timing: the
// current one is long enough even at the limits, or the same one follows from the limits as from no delay at all. So a
// limit, which an outage may have raised, never lengthens a timeout.
func adviseWithLimits(f Facts, o Options, measured network) Advice {
	slowest, ok := measured.atLimits(f)
	if !ok {
		return advise(f, o, measured)
	}
	fastest := slowest
	fastest.longest = measured.longest
	if measured.longest.Value == nil {
		fastest.longest = Known(time.Duration(0))
	}
	high, low := advise(f, o, slowest), advise(f, o, fastest)
	if high.Timing != nil && low.Timing != nil && (*high.Timing == *low.Timing || allRun(f, *high.Timing)) {
		return high
	}
	if slowest.limited { // no timing is named: the limit may be a hundred times too high
		measured.doubt = []string{fmt.Sprintf("%s takes %s; a start or an outage in the last minutes raises that limit too", slowest.farthest, slowest.sayLongest())}
	}
	return advise(f, o, measured)
}

// allRun reports whether every member is known to run with a timing.
func allRun(f Facts, t Timing) bool {
	now, err := (&adviser{facts: f}).timings(timingFlags())
	return err == nil && uniform(now) && now[0].Timing == t
}

// atLimits returns the network in which each unknown round trip is as long as its limit. ok is false if no limit can be used.
func (n network) atLimits(f Facts) (_ network, ok bool) {
	n.unknown = nil
	voters := f.voters()
	for i, a := range voters {
		for _, b := range voters[i+1:] {
			p := pairOf(a.Name, b.Name)
			limit, limited := lowestLimit(p, f.RTTs)
			switch rtt := n.pairs[p]; {
			case rtt.Value != nil && limited && *rtt.Value > max(2*limit.AtMost, defaultHeartbeat/2):
				return n, false // the network has just become slow, and the limits lag
			case rtt.Value != nil:
			case !limited:
				n.unknown = append(n.unknown, fmt.Sprintf("%s: %s", p, rtt.Missing))
			case n.longest.Value == nil || limit.AtMost > *n.longest.Value:
				n.longest, n.farthest, n.limited, ok = Known(limit.AtMost), p.String(), true, true
			default:
				ok = true
			}
		}
	}
	return n, ok
}

// lowestLimit returns the best upper limit of a pair. Either direction proves it, because a round trip goes both ways.
func lowestLimit(p pair, all []RTT) (lowest RTT, ok bool) {
	for _, r := range all {
		if pairOf(r.From, r.To) == p && r.AtMost > 0 && (!ok || r.AtMost < lowest.AtMost) {
			lowest, ok = r, true
		}
	}
	return lowest, ok
}

// sayLongest formats the longest round trip, which must be known.
func (n network) sayLongest() string {
	if n.limited {
		return "at most " + deadline.Latency.Format(*n.longest.Value)
	}
	return deadline.Latency.Format(*n.longest.Value)
}
