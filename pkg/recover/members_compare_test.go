package recover

import (
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// list reads members such as "a=1", "=2" without a name, "c" without an address, and "=4?" for a learner.
func list(source ListSource, binding bool, text string) MemberList {
	l := MemberList{Source: source, Binding: binding}
	for word := range strings.FieldsSeq(text) {
		word, learner := strings.CutSuffix(word, "?")
		name, host, ok := strings.Cut(word, "=")
		m := ListedMember{Name: name, Learner: learner}
		if ok {
			m.PeerURLs = []string{peer(host)}
		}
		l.Members = append(l.Members, m)
	}
	return l
}

func peer(host string) string { return "https://" + host + ":2380" }

func TestMembersCompare(t *testing.T) {
	data := func(text string) MemberList { return list(ListedByData, true, text) }
	runs := PeerAnswers{peer("2"): {Reply: PeerRuns, Members: list(ListedByEtcd, false, "b=2").Members}}
	for name, test := range map[string]struct {
		lists            []MemberList
		lost             string
		answers          PeerAnswers
		missing, leftOut string
	}{
		"all agree":                 {lists: []MemberList{data("a=1"), list(ListedByNodes, false, "a=9"), list(ListedByManifest, false, "a=1")}},
		"renamed":                   {lists: []MemberList{data("old=1")}},
		"not reached":               {lists: []MemberList{data("a=1 b=2")}, missing: "b"},
		"lost":                      {lists: []MemberList{data("a=1 b=2")}, lost: "b", leftOut: "b (2)"},
		"named by a manifest":       {lists: []MemberList{data("a=1 =2"), list(ListedByManifest, false, "b=2")}, missing: "b"},
		"named by a Node":           {lists: []MemberList{data("a=1 =2"), list(ListedByNodes, false, "a=1 b=2")}, missing: "b"},
		"a Node on another network": {lists: []MemberList{data("a=1 =2"), list(ListedByNodes, false, "a=8 b=9")}, missing: "b", leftOut: "2"},
		"named by its own answer":   {lists: []MemberList{data("a=1 =2")}, answers: runs, missing: "b"},
		"nameless and frozen":       {lists: []MemberList{data("a=1 =2")}, answers: PeerAnswers{peer("2"): {Reply: PeerRuns}}, missing: "2"},
		"lost by its address":       {lists: []MemberList{data("a=1 =2"), list(ListedByNodes, false, "a b")}, lost: "2", leftOut: "2, b"},
		"never started":             {lists: []MemberList{data("a=1 =2"), list(ListedByNodes, false, "a")}, leftOut: "2"},
		"a stuck learner":           {lists: []MemberList{data("a=1 =2?"), list(ListedByNodes, false, "a=1 b=2")}, leftOut: "b (2)"},
		"replaced since the backup": {lists: []MemberList{data("a=1"), list(ListedByBackup, false, "a=1 b=2")}, leftOut: "b (2)"},
		"but it still runs":         {lists: []MemberList{data("a=1"), list(ListedByBackup, false, "a=1 b=2")}, answers: runs, missing: "b"},
		"only the backup knows":     {lists: bindMembers([]MemberList{list(ListedByBackup, false, "a=1 b=2")}), missing: "b"},
		"moved":                     {lists: []MemberList{data("a=2")}, leftOut: "a (2)"},
		"a backup restored by hand": {lists: bindMembers([]MemberList{list(ListedByBackup, false, "default=localhost"), list(ListedByBackupNodes, false, "a b")}),
			missing: "b"},
		"the same, and newer data": {lists: []MemberList{data("a=1"), list(ListedByBackup, false, "default=localhost"), list(ListedByBackupNodes, false, "a b")},
			leftOut: "b"},
		"a Node that wasn't deleted": {lists: []MemberList{data("a=1"), list(ListedByNodes, false, "a=1 b=2")}, leftOut: "b (2)"},
	} {
		others := compareMembers(test.lists, list(ListedByData, false, "a=1").Members, strings.Fields(test.lost), test.answers)
		var leftOut []string
		for _, o := range others {
			if !o.Missing() {
				leftOut = append(leftOut, o.String())
			}
		}
		if missing := strings.Join(missingMembers(others), " "); missing != test.missing || strings.Join(leftOut, ", ") != test.leftOut {
			t.Errorf("%s: missing %q, left out %q", name, missing, leftOut)
		}
	}
}

// etcd 3.5.12 stores a voter that has joined as it was added: as a learner without a name.
func TestANamelessLearnerOf35MayBeAVoter(t *testing.T) {
	stored := []etcd.Member{{Name: "a", PeerURLs: []string{peer("1")}}, {PeerURLs: []string{peer("2")}, Learner: true}}
	for _, test := range []struct{ version, nodes, missing string }{{"3.5.0", "a=1 b=2", "b"}, {"3.5.0", "a=1", ""}, {"3.6.0", "a=1 b=2", ""}} {
		lists := []MemberList{storedMembers(ListedByData, true, stored, test.version), list(ListedByNodes, false, test.nodes)}
		if missing := strings.Join(missingMembers(compareMembers(lists, list(ListedByData, false, "a=1").Members, nil, nil)), " "); missing != test.missing {
			t.Errorf("%+v: missing %q", test, missing)
		}
	}
}

// etcd 3.5.12 stores no name for it, and its Node lacks the ending that k3s adds.
func TestAServerOfK3sThatHasMovedIsNotMissing(t *testing.T) {
	for _, test := range []struct{ stored, nodes, planned, missing string }{
		{"=2", "b=2", "b-4567cdef=7", ""},
		{"b-0123abcd=2", "b=2", "b-4567cdef=7", ""},
		{"=2", "b=2", "c-4567cdef=7", "b"},
		{"=2 b-20240115=7", "b=2 b-20240115=7", "b-20240115=7", "b"},
	} {
		lists := bindMembers([]MemberList{list(ListedByBackup, false, test.stored), list(ListedByBackupNodes, false, test.nodes)})
		if missing := strings.Join(missingMembers(compareMembers(lists, list(ListedByData, false, test.planned).Members, nil, nil)), " "); missing != test.missing {
			t.Errorf("%+v: missing %q", test, missing)
		}
	}
}

func TestChoose(t *testing.T) {
	own := list(ListedByData, false, "a=1").Members[0]
	lists := []MemberList{list(ListedByData, true, "a=localhost =2 c=3 d=4"), list(ListedByManifest, false, "b=2 c=7 old=5"), list(ListedByNodes, false,
		"a b c d e")}
	planned, unknown := choose(lists, own, []string{"d"}, nil)
	if want := list(ListedByData, false, "a=1 b=2 c=3").Members; !slices.EqualFunc(planned, want, func(a, b ListedMember) bool {
		return a.Name == b.Name && slices.Equal(a.PeerURLs, b.PeerURLs)
	}) || !slices.Equal(unknown, []string{"e"}) {
		t.Errorf("planned %v, unknown %v", planned, unknown)
	}
	renumbered := []MemberList{list(ListedByData, true, "a=8 b=9"), list(ListedByManifest, false, "a=1 b=2")}
	if planned, _ := choose(renumbered, own, nil, nil); len(planned) != 2 || planned[1].PeerURLs[0] != peer("2") {
		t.Errorf("with new addresses: %v", planned)
	}
}

func TestAsk(t *testing.T) {
	t.Parallel()
	listed, err := etcdtest.Start(t, 1, etcdtest.Options{Plain: true}).Open(0).Members(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if a := ask(t.Context(), nil, listed[0].PeerURLs[0]); a.Reply != PeerRuns {
		t.Errorf("etcd: %+v", a)
	}
	frozen, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	url := "https://" + frozen.Addr().String()
	if a := ask(t.Context(), nil, url); a.Reply != PeerRuns {
		t.Errorf("frozen: %+v", a)
	}
	if frozen.Close(); ask(t.Context(), nil, url).Reply != PeerClosed {
		t.Error("a closed port is not recognized")
	}
	other := httptest.NewTLSServer(http.NotFoundHandler())
	defer other.Close()
	if a := ask(t.Context(), &tls.Config{RootCAs: certs.NewAuthority("etcd").Pool()}, other.URL); a.Reply != PeerStranger {
		t.Errorf("another CA: %+v", a)
	}
}

func TestASlowPeerGetsTheUsersTimeout(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it waits out a limit")
	peer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		time.Sleep(askLimit + time.Second/2)
		w.Header().Set("X-Etcd-Cluster-ID", "7")
	}))
	defer peer.Close()
	if a := ask(deadline.With(t.Context(), time.Minute), nil, peer.URL); a.Cluster != "7" {
		t.Errorf("got %+v", a)
	}
}
