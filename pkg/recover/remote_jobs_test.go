package recover

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

func peerURLsOf(name string) []string { return []string{"https://" + name + ":2380"} }

// listsOfNames returns the members of one source, as a node reads them.
func listsOfNames(source ListSource, names ...string) []MemberList {
	list := MemberList{Source: source, Binding: source == ListedByData}
	for _, name := range names {
		list.Members = append(list.Members, ListedMember{Name: name, PeerURLs: peerURLsOf(name)})
	}
	return []MemberList{list}
}

// withLists gives each node its address, and the list that its Members come from.
func withLists(nodes []*Remote) []*Remote {
	for _, n := range nodes {
		n.PeerURLs, n.Lists = peerURLsOf(n.Member), listsOfNames(ListedByData, n.Members...)
	}
	return nodes
}

func TestJobs(t *testing.T) {
	members := []restore.Target{{Name: "a"}, {Name: "b"}, {Name: "c"}}
	last, next := &Plan{ID: "last", Members: members}, &Plan{ID: "next", Members: members}
	undo := &Plan{ID: "undo", Undoes: "last", Members: members}
	backup := func(nodes []*Remote, j RemoteJob) ([]RemoteJob, error) {
		return RestoreNodes(nodes, j, &Review{SHA256: "sum", Revision: 500, Lists: listsOfNames(ListedByBackup, "a", "b", "replaced")})
	}
	resume := func(nodes []*Remote, j RemoteJob) ([]RemoteJob, error) { return Resume(nodes, j), nil }
	empty := func(n *Remote) { n.Revision, n.Members, n.Quorum, n.Term = 200, []string{n.Member}, true, 0 }
	blank := func(n *Remote) { empty(n); n.Quorum, n.Damage = false, "empty" } // as Look reports it, by the content
	for _, test := range []struct {
		name   string
		change func(a, b, c *Remote, j *RemoteJob)
		plan   func([]*Remote, RemoteJob) ([]RemoteJob, error)
		want   string
	}{
		{"the longest log", func(a, b, _ *Remote, _ *RemoteJob) { a.Revision++; b.Index++ }, rescueJobs, "b:survivor a c"},
		{"the highest term", func(_, b, c *Remote, _ *RemoteJob) { b.Index++; c.Term++ }, rescueJobs, "c:survivor b a"},
		{"a log from before a restore", func(a, b, _ *Remote, _ *RemoteJob) { a.Term = 9; b.Revision += restore.DefaultBump }, rescueJobs, "b:survivor a c"},
		{"a damaged log", func(a, _, _ *Remote, _ *RemoteJob) { a.Revision++; a.Damage = "crc" }, rescueJobs, "b:survivor c a"},
		{"an empty cluster of one is no quorum", func(a, _, _ *Remote, _ *RemoteJob) { empty(a) }, rescueJobs, "b:survivor c a"},
		{"a node revived by --force-new-cluster", func(_, b, _ *Remote, _ *RemoteJob) { empty(b); b.Revision = 1030 }, rescueJobs, "b:survivor a c"},
		{"the others have a quorum of their own", func(a, b, _ *Remote, _ *RemoteJob) { empty(b); b.Revision, a.Quorum = 1030, true }, rescueJobs, ErrQuorum.Error()},
		{"quorum", func(_, b, _ *Remote, _ *RemoteJob) { b.Quorum = true }, rescueJobs, ErrQuorum.Error()},
		{"corrupt", func(_, b, _ *Remote, _ *RemoteJob) { b.Corrupt = true }, rescueJobs, ErrCorrupt.Error()},
		{"no data", func(a, b, c *Remote, _ *RemoteJob) { blank(a); b.Revision, c.Revision = 1, 0 }, rescueJobs, ErrNoData.Error()},
		{"only a revived node has data", func(a, b, c *Remote, _ *RemoteJob) { empty(a); b.Revision, c.Revision = 1, 0 }, rescueJobs, "a:survivor b c"},
		{"another cluster", func(_, _, c *Remote, _ *RemoteJob) { c.Authority = "other" }, rescueJobs, ErrNodes.Error() + ": a and c belong to different clusters"},
		{"twice", func(_, _, c *Remote, _ *RemoteJob) { c.Member = "b" }, rescueJobs, ErrNodes.Error() + ": b is named twice"},
		{"not reached", func(_, _, c *Remote, _ *RemoteJob) { c.Member = "" }, rescueJobs, "can't reach the node of c; nothing was changed"},
		{"lost", func(_, _, c *Remote, j *RemoteJob) { c.Member, j.Lost = "", []string{"c"} }, rescueJobs, "a:survivor b"},
		{"not lost", func(_, _, _ *Remote, j *RemoteJob) { j.Lost = []string{"c"} }, rescueJobs, ErrNodes.Error() + ": c is named as lost, but is not switched off"},
		{"the nodes know the members", func(_, _, _ *Remote, _ *RemoteJob) {}, backup, "a:sum b c"},
		{"only the backup knows them", func(a, b, c *Remote, _ *RemoteJob) { empty(a); empty(b); empty(c) }, backup,
			"can't reach the node of replaced; nothing was changed"},
		{"undo", func(_, b, _ *Remote, _ *RemoteJob) { b.Old = 700 }, undoJobs, "b:back a:back c:back"},
		{"nothing to undo", func(_, _, _ *Remote, _ *RemoteJob) {}, undoJobs, ErrNoOldData.Error()},
		{"already undone", func(_, b, _ *Remote, _ *RemoteJob) { b.Old, b.State.Plan = 700, &Plan{GivenUp: true} }, undoJobs, ErrUndone.Error()},
		{"go on", func(a, b, _ *Remote, _ *RemoteJob) { a.State, b.State.Plan = State{Plan: next}, next }, resume, "a:begun b:begun c"},
		{"give up only this one", func(a, _, _ *Remote, j *RemoteJob) { a.State, j.Back = State{Plan: next}, true }, resume, "a:back"},
		{"give up with a node that has tried before", func(a, b, _ *Remote, j *RemoteJob) {
			a.State, j.Back = State{Plan: next}, true
			b.State = State{Plan: &Plan{ID: "failed", Undoes: next.ID, GivenUp: true}, Phase: Returned}
		}, resume, "a:back b"},
		{"go on with an undo", func(a, _, _ *Remote, j *RemoteJob) { a.State, j.Back = State{Plan: undo}, true }, resume, "a:begun b:back c:back"},
	} {
		var nodes []*Remote
		for _, m := range members {
			nodes = append(nodes, &Remote{Look: Look{
				Node: Node{nodecheck.Node{Member: m.Name}}, Members: []string{"a", "b", "c"}, Revision: 1000, Term: 2, Index: 1200,
				State: State{Plan: last, Phase: Done}, Undoable: last.ID,
			}})
		}
		var common RemoteJob
		test.change(nodes[0], nodes[1], nodes[2], &common)
		nodes = slices.DeleteFunc(nodes, func(n *Remote) bool { return n.Member == "" })
		order(withLists(nodes))
		jobs, err := test.plan(nodes, common)
		if wrong := CheckNodes(nodes, common.Lost); wrong != nil {
			jobs, err = nil, wrong
		}
		var words []string
		for _, j := range jobs {
			word := j.node.Member
			for what, is := range map[string]bool{"survivor": j.Survivor, "back": j.Back, "begun": j.After == "", j.Received: j.Received != ""} {
				if is {
					word += ":" + what
				}
			}
			words = append(words, word)
		}
		if err != nil {
			words = append(words, fmt.Sprint(err))
		}
		if got := strings.Join(words, " "); got != test.want {
			t.Errorf("%s: %s, want %s", test.name, got, test.want)
		}
	}
}

// A recovery that was begun with --on-node may have an earlier name for a server of k3s.
func TestResumeWithARenamedServer(t *testing.T) {
	at := func(host string) []string { return []string{"https://" + host + ":2380"} }
	plan := &Plan{ID: "plan", Members: []restore.Target{{Name: "a-00000000", PeerURLs: at("a")}, {Name: "b-00000000", PeerURLs: at("b")}}}
	a, b := new(Remote), new(Remote)
	a.Member, a.PeerURLs, a.State.Plan = "a-00000000", at("a"), plan
	b.Member, b.PeerURLs = "b-11111111", at("b")
	if err, jobs := checkReached([]*Remote{a, b}, plan, nil), Resume([]*Remote{a, b}, RemoteJob{}); err != nil || len(jobs) != 2 {
		t.Errorf("got %d jobs, %v", len(jobs), err)
	}
	b.PeerURLs = at("c")
	if checkReached([]*Remote{a, b}, plan, nil) == nil {
		t.Error("a server at another address is taken for the member")
	}
}
