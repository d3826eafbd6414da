package tune

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// enoughSamples is how many samples a p50 needs to be reliable. We measured it with known, injected
// delays.
const enoughSamples = 30

// pair is two members' names, sorted.
type pair struct{ a, b string }

func pairOf(a, b string) pair {
	if a > b {
		a, b = b, a
	}
	return pair{a, b}
}

func (p pair) String() string { return p.a + " to " + p.b }

// Distance is the round trip between two voters, by the best method that worked.
type Distance struct {
	A, B string
	RTT  time.Duration
}

// network has the best known round trip between each pair of voters.
type network struct {
	pairs    map[pair]Fact[time.Duration]
	measured []Distance
	longest  Fact[time.Duration]
	farthest string   // the pair with the longest round trip
	unknown  []string // pairs that could not be measured, and why
	notes    []string
	limited  bool     // longest is only an upper limit
	doubt    []string // what upper limits say, if they don't decide the timing
}

// newNetwork chooses among the measurements. Only voters count.
func newNetwork(f Facts) network {
	n := network{pairs: map[pair]Fact[time.Duration]{}}
	voters := f.voters()
	if len(voters) == 1 {
		n.longest = Known(time.Duration(0)) // a single voter waits for no other
	}
	for i, a := range voters {
		for _, b := range voters[i+1:] {
			n.add(pairOf(a.Name, b.Name), f.RTTs)
		}
	}
	if n.longest.Value == nil {
		n.longest.Missing = "no round trip between voters is known"
		if len(n.unknown) > 0 {
			n.longest.Missing = n.unknown[0]
		}
	}
	return n
}

func (n *network) add(p pair, all []RTT) {
	found := map[Method]time.Duration{}
	missing := "it was not measured"
	for _, r := range all {
		if pairOf(r.From, r.To) != p {
			continue
		}
		if why := r.unfit(); why != "" {
			missing = why
			continue
		}
		found[r.Method] = max(found[r.Method], *r.P50.Value)
	}
	rtt := n.choose(p, found)
	if rtt.Value == nil {
		rtt.Missing = missing
		n.unknown = append(n.unknown, fmt.Sprintf("%s: %s", p, missing))
	} else if n.longest.Value == nil || *rtt.Value > *n.longest.Value {
		n.longest, n.farthest = rtt, p.String()
	}
	if rtt.Value != nil {
		n.measured = append(n.measured, Distance{p.a, p.b, *rtt.Value})
	}
	n.pairs[p] = rtt
}

// unfit returns why a measurement can't be used; empty if it can.
func (r RTT) unfit() string {
	probed := r.Method == MethodConnect || r.Method == MethodReadIndex
	switch {
	case r.P50.Value == nil:
		return r.P50.why()
	case r.Method == MethodMetric:
		return "etcd's own average includes every outage since it started"
	case probed && r.Samples < enoughSamples:
		return fmt.Sprintf("%s by %s, %d are needed", etcd.Count(r.Samples, "sample"), r.Method, enoughSamples)
	case r.Unreliable:
		return fmt.Sprintf("the measurements by %s vary too much", r.Method)
	}
	return ""
}

// choose returns the result of the best method. It adds a note if reads take at least 1.5 times as
// long as connects, because then they wait for more than the network.
func (n *network) choose(p pair, found map[Method]time.Duration) Fact[time.Duration] {
	connect, connected := found[MethodConnect]
	read, asked := found[MethodReadIndex]
	if connected && asked && read > connect+leastNoise && 2*read > 3*connect {
		n.notes = append(n.notes, fmt.Sprintf(
			"round trip %s: %s by connects, %s by reads, which wait for more than the network: etcd is busy, or a disk is slow",
			p, deadline.Latency.Format(connect), deadline.Latency.Format(read)))
	}
	for _, method := range methods {
		if rtt, ok := found[method]; ok {
			return Known(rtt)
		}
	}
	return Fact[time.Duration]{}
}

// between returns the round trip between two voters.
func (n network) between(a, b string) Fact[time.Duration] { return n.pairs[pairOf(a, b)] }

// slowestFsync returns the longest p99 of any voter, and the reasons why some are unknown.
func slowestFsync(f Facts) (longest Fact[time.Duration], unknown []string) {
	names := map[string][]string{} // by reason
	for _, m := range f.voters() {
		why := m.Fsync.why()
		switch {
		case m.Fsync.Value == nil:
			names[why] = append(names[why], m.Name)
		case longest.Value == nil || *m.Fsync.Value > *longest.Value:
			longest = m.Fsync
		}
	}
	for _, why := range slices.Sorted(maps.Keys(names)) {
		unknown = append(unknown, fmt.Sprintf("fsync of %s: %s", strings.Join(names[why], ", "), why))
	}
	if longest.Value == nil {
		longest.Missing = "no voter is known"
		if len(unknown) > 0 {
			longest.Missing = unknown[0]
		}
	}
	return longest, unknown
}
