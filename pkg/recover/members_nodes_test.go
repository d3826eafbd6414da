package recover

import (
	"net"
	"slices"
	"testing"
)

func placed(name, host string) ListedMember {
	return ListedMember{Name: name, PeerURLs: []string{"https://" + host + ":2380"}}
}

func TestMembersAndTheirNodes(t *testing.T) {
	data := MemberList{Source: ListedByData, Binding: true, Members: []ListedMember{placed("etcd1",
		"10.0.0.1"), placed("etcd2", "10.0.0.2"), placed("etcd3", "10.0.0.3")}}
	all := MemberList{Source: ListedByNodes, Members: []ListedMember{placed("a", "10.0.0.1"), placed("b", "10.0.0.2"), placed("c", "10.0.0.9")}}
	lists := []MemberList{data, hosting(all, data)}
	if got := []string{nodeName(data.Members[1], lists), nodeName(data.Members[2], lists)}; !slices.Equal(got, []string{"b", "etcd3"}) {
		t.Errorf("the nodes are %q", got)
	}
	if got := unhosted(data.Members, lists); !slices.Equal(got, []string{"etcd3"}) {
		t.Errorf("without a node: %q", got)
	}
	if got := unhosted(data.Members, []MemberList{data}); got != nil {
		t.Errorf("without any Nodes: %q", got)
	}
	if got := missingMembers(compareMembers(lists, data.Members[:1], []string{"b"}, nil)); !slices.Equal(got, []string{"etcd3"}) {
		t.Errorf("with the Node's name as lost, %q are missing", got)
	}
}

func TestOutsiders(t *testing.T) {
	server, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	_, port, _ := net.SplitHostPort(server.Addr().String())
	hosted, runs := placed("a", "10.0.0.1"), placed("b", "127.0.0.1")
	for name, test := range map[string]struct {
		members []ListedMember
		want    []string
	}{
		"without a member":            {[]ListedMember{hosted}, []string{"b"}},
		"with one":                    {[]ListedMember{hosted, runs}, nil},
		"with one on another network": {[]ListedMember{hosted, placed("etcd2", "10.1.0.2")}, nil},
	} {
		if got := outsiders(t.Context(), MemberList{Members: []ListedMember{hosted, runs}}, MemberList{Members: test.members}, port); !slices.Equal(got, test.want) {
			t.Errorf("%s: %q", name, got)
		}
	}
	twice, restored := MemberList{Members: []ListedMember{runs, placed("c", "127.0.0.1")}}, MemberList{Members: []ListedMember{placed("default", "localhost")}}
	if got := outsiders(t.Context(), twice, restored, port); got != nil {
		t.Errorf("after a restore with etcdutl's defaults: %q", got)
	}
}
