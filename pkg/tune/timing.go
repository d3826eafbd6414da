package tune

import (
	"fmt"
	"math"
	"strconv"
	"time"
)

const (
	defaultHeartbeat = 100 * time.Millisecond
	defaultElection  = time.Second
	// maxElection is the longest election timeout that etcd accepts (server/v3 embed,
	// maxElectionMs).
	maxElection = 50 * time.Second
	// minRatio is the lowest ratio of election timeout to heartbeat interval that etcd accepts
	// (embed Config.Validate).
	minRatio = 5
	// ratio is the documented ratio: election-timeout "must be at least 10 times the round-trip
	// time" (etcd.io/docs, tuning).
	ratio = 10
)

// Timing is a pair of heartbeat-interval and election-timeout.
type Timing struct {
	Heartbeat time.Duration `json:"heartbeatInterval"`
	Election  time.Duration `json:"electionTimeout"`
}

// Validate returns an error if etcd would not start with the timing.
func (t Timing) Validate() error {
	switch {
	case t.Heartbeat < time.Millisecond || t.Election < time.Millisecond:
		return fmt.Errorf("heartbeat-interval %s and election-timeout %s must both be at least 1", flagMillis(t.Heartbeat), flagMillis(t.Election))
	case minRatio*t.Heartbeat > t.Election:
		return fmt.Errorf("election-timeout %s is less than 5 times heartbeat-interval %s", flagMillis(t.Election), flagMillis(t.Heartbeat))
	case t.Election > maxElection:
		return fmt.Errorf("election-timeout %s is more than 50000", flagMillis(t.Election))
	}
	return nil
}

// effective returns the election timeout that etcd really uses, which is a whole number of
// heartbeats (embed Config.ElectionTicks).
func (t Timing) effective() time.Duration {
	return t.Election / t.Heartbeat * t.Heartbeat
}

// recommend returns the timing for the longest round trip between voters and the slowest p99 fsync.
//
// The heartbeat interval follows the round trip ("around the maximum of average round-trip time"),
// but is at least half an fsync: a leader whose heartbeat is two intervals late counts as slow
// (etcd_server_heartbeat_send_failures_total). The election timeout is ten times the duration of a
// commit. Values below etcd's defaults would only cost CPU.
func recommend(rtt, fsync time.Duration) Timing {
	heartbeat := max(defaultHeartbeat, ceilTo(max(rtt, fsync/2), 10*time.Millisecond))
	election := ceilTo(max(defaultElection, ratio*heartbeat, ratio*(rtt+fsync)), heartbeat)
	return Timing{heartbeat, election}
}

// suits reports whether a timing is good enough to stay. The fsync counts half: etcd's histogram knows it only within a
// factor of two, and a recommended timing must still suit at the next measurement.
func (t Timing) suits(rtt, fsync time.Duration) bool {
	if t.Validate() != nil {
		return false
	}
	near := 2*t.Heartbeat >= rtt && t.Heartbeat <= max(defaultHeartbeat, rtt+rtt/2)
	return near && t.effective() >= ratio*(rtt+fsync/2)
}

// Effects are the other consequences of an election timeout.
type Effects struct {
	RequestTimeout  time.Duration `json:"requestTimeout"`  // a request that waits longer fails
	PeerDialTimeout time.Duration `json:"peerDialTimeout"` // for a connection to another member
	MinLeaseTTL     time.Duration `json:"minLeaseTTL"`     // shorter leases are extended to this
	FailoverMin     time.Duration `json:"failoverMin"`     // shortest time from the leader's last message to an election
	FailoverMax     time.Duration `json:"failoverMax"`     // longest such time; each member chooses randomly
}

// effects computes the values like etcd (server/v3 config ReqTimeout, peerDialTimeout; etcdserver
// NewServer, minTTL in whole heartbeats, then whole seconds; raft chooses each timeout between one
// and two election timeouts).
func (t Timing) effects() Effects {
	election := t.effective()
	leaseTicks := 3 * int(t.Election/t.Heartbeat) / 2
	lease := time.Duration(leaseTicks) * t.Heartbeat
	return Effects{
		RequestTimeout:  5*time.Second + 2*election,
		PeerDialTimeout: time.Second + election,
		MinLeaseTTL:     time.Duration(math.Ceil(lease.Seconds())) * time.Second,
		FailoverMin:     election, FailoverMax: 2 * election,
	}
}

// ceilTo rounds up to a multiple of step.
func ceilTo(d, step time.Duration) time.Duration { return (d + step - 1) / step * step }

// flagMillis formats a duration for etcd's flags: in milliseconds.
func flagMillis(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }

// timingOf parses the values of the two flags.
func timingOf(heartbeat, election string) (Timing, error) {
	h, err := parseMillis("heartbeat-interval", heartbeat)
	if err != nil {
		return Timing{}, err
	}
	e, err := parseMillis("election-timeout", election)
	if err != nil {
		return Timing{}, err
	}
	t := Timing{h, e}
	return t, t.Validate()
}

func parseMillis(flag, text string) (time.Duration, error) {
	n, err := strconv.ParseUint(text, 0, 31)
	if err != nil {
		return 0, fmt.Errorf("%s %q is no number of milliseconds", flag, text)
	}
	return time.Duration(n) * time.Millisecond, nil
}
