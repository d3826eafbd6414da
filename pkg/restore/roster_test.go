package restore

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

func TestComplete(t *testing.T) {
	a, b := Seat{Name: "a", PeerURLs: []string{"https://10.0.0.1:2380"}}, Seat{Name: "b", PeerURLs: []string{"https://10.0.0.2:2380"}}
	member := func(name string, peers ...string) etcd.Member { return etcd.Member{Name: name, PeerURLs: peers} }
	first, second := member("a", a.PeerURLs...), member("b", b.PeerURLs...)
	for name, c := range map[string]struct {
		members, want []etcd.Member
		seats         []Seat
	}{
		"nameless":                {[]etcd.Member{first, member("", b.PeerURLs...)}, []etcd.Member{first, second}, []Seat{a, b}},
		"nameless without a seat": {[]etcd.Member{member("", b.PeerURLs...)}, []etcd.Member{member("", b.PeerURLs...)}, []Seat{a}},
		"etcdutl's defaults":      {[]etcd.Member{member("default", defaultPeer)}, []etcd.Member{first}, []Seat{a}},
		"renamed since":           {[]etcd.Member{member("b", defaultPeer)}, []etcd.Member{second}, []Seat{a, b}},
		"one of several seats":    {[]etcd.Member{member("default", defaultPeer)}, []etcd.Member{member("default", defaultPeer)}, []Seat{a, b}},
	} {
		if diff := cmp.Diff(c.want, completeSeats(c.members, c.seats)); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}
