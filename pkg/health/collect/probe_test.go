package collect

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/relay"
)

// TestConnects: every ordered pair from each member with a relay, under the members' own
// names; one without a relay, and one that can't be reached, don't hide the others.
func TestConnects(t *testing.T) {
	var members []etcd.MemberView
	// As many milliseconds as the last digit of the peer's address, and 1 at first.
	dial := func(_ context.Context, peer string, count int) ([]time.Duration, error) {
		host, _, err := net.SplitHostPort(peer)
		if err != nil || strings.HasSuffix(host, "9") {
			return nil, relay.ErrMember
		}
		last, err := strconv.Atoi(host[len(host)-1:])
		return slices.Repeat([]time.Duration{time.Duration(1+last) * time.Millisecond}, count), err
	}
	c := &connect.Cluster{Members: []*connect.Member{{Connects: dial}, {}, {Connects: dial}}}
	for i, host := range []string{"10.0.0.10", "10.0.0.11", "10.0.0.19"} {
		name := fmt.Sprintf("node%d", i)
		c.Members[i].Name = "etcd-" + name
		// The overview has an order of its own.
		members = append([]etcd.MemberView{{
			Name: name, Source: "etcd-" + name, Member: &etcd.Member{ID: etcd.ID(i + 1), PeerURLs: []string{"https://" + host + ":2380"}},
		}}, members...)
	}
	members = append(members, etcd.MemberView{Name: "stray"}) // no member
	got := map[string]string{}
	for _, rtt := range connects(t.Context(), c, members) {
		text := rtt.P50.Missing
		if rtt.P50.Value != nil {
			text = fmt.Sprint(*rtt.P50.Value, " ", *rtt.P99.Value, " ", rtt.Samples)
		}
		got[rtt.From+" to "+rtt.To] = text
	}
	want := map[string]string{
		"node0 to node1": "2ms 2ms 100", "node0 to node2": "the relay can't reach the member",
		"node2 to node0": "1ms 1ms 100", "node2 to node1": "2ms 2ms 100",
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("got  %v\nwant %v", got, want)
	}
}
