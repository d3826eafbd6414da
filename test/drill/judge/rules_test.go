package judge

import (
	"cmp"
	"errors"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
)

// three returns a cluster that is well.
func three() []view {
	members := []Member{{ID: 1, PeerURL: "a"}, {ID: 2, PeerURL: "b"}, {ID: 3, PeerURL: "c"}}
	var views []view
	for _, m := range members {
		views = append(views, view{node: m.PeerURL, peerURL: m.PeerURL, id: m.ID, members: members, reads: []string{"a", "b", "c"}})
	}
	return views
}

func TestOnlyACommandsCompactionCounts(t *testing.T) {
	at := func(revision int64, noted ...string) State {
		var kvs []*mvccpb.KeyValue
		for _, value := range noted {
			kvs = append(kvs, &mvccpb.KeyValue{Value: []byte(value)})
		}
		return State{Marks: map[string]string{"compaction": compactionMark(revision, kvs)}}
	}
	for _, before := range []State{at(-1), at(10), at(10, "10"), at(10, "20"), at(15, "10")} {
		if changed := at(20, "20").changedSince(before); changed != nil {
			t.Errorf("after %v, Kubernetes' own compaction changes %v", before.Marks, changed)
		}
		if at(25, "20").changedSince(before) == nil || at(25).changedSince(before) == nil {
			t.Errorf("after %v, a command's compaction is missed", before.Marks)
		}
	}
}

func TestAssess(t *testing.T) {
	refused := errors.New("refused")
	for want, spoil := range map[string]func([]view){
		"":                                     func([]view) {},
		"no member answers":                    func(v []view) { v[0].id, v[1].id, v[2].id = 0, 0, 0 },
		"no member takes a write (refused)":    func(v []view) { v[0].id, v[1].id, v[2].writeErr = 0, 0, refused },
		"a write through a can't be read at c": func(v []view) { v[2].reads = []string{"c"} },
		"no API server can use etcd":           func(v []view) { v[0].apiErr, v[1].apiErr, v[2].apiErr = refused, refused, refused },
		"the API server of b can't use etcd":   func(v []view) { v[1].apiErr = refused },
		"the voter at b doesn't answer":        func(v []view) { v[1].id = 0 },
		"b takes no write (refused)":           func(v []view) { v[1].writeErr = refused },
		"a learner is left":                    func(v []view) { v[0].members[2].Learner = true },
		"c runs an etcd that is no member":     func(v []view) { v[0].members, v[2].writeErr = v[0].members[:2], refused },
		"b has no manifest for etcd":           func(v []view) { v[1].absent = []string{"etcd"} },
		"b doesn't have the cluster's ca.key":  func(v []view) { v[1].foreign = []string{"ca.key"} },
		"b lacks confirmed writes":             func(v []view) { v[1].missing = []string{"k"} },
		"confirmed writes are missing":         func(v []view) { v[0].missing, v[1].missing, v[2].missing = []string{"k"}, []string{"k"}, []string{"k"} },
	} {
		views := three()
		if spoil(views); assess(views).Trouble() != want {
			t.Errorf("got %q, want %q", assess(views).Trouble(), want)
		}
	}
	views := three()
	if views[0].peerURL = "elsewhere"; !assess(views).Well() || len(assess(views).Untidy) != 1 {
		t.Errorf("a member that differs from its manifest: %+v", assess(views))
	}
}

func TestWhatNeedsAConfirmation(t *testing.T) {
	for line, want := range map[string]bool{
		"agent install": true, "agent install --dry-run": false, "agent status": false, "member add a": true, "member list": false, "tune": false,
	} {
		if got := (Command{Args: strings.Fields(line)}).Changes(); got != want {
			t.Errorf("%s: %t", line, got)
		}
	}
}

func TestRules(t *testing.T) {
	var (
		well, down, unwell, untidy = State{}, State{Down: []string{"down"}}, State{Unwell: []string{"unwell"}}, State{Untidy: []string{"untidy"}}
		lost                       = State{Lost: []string{"k"}}
		old, changed               = State{Marks: map[string]string{"m": "1"}}, State{Marks: map[string]string{"m": "2"}}
		api                        = func(wanted bool, misled int64) State {
			return assess([]view{{node: "a", api: apiServer{wanted, misled}}})
		}
	)
	for _, c := range []struct {
		line          string
		Command       Command
		before, after State
		want          Rule
	}{
		{"status", Command{Output: "healthy: all"}, well, well, 0},
		{"status", Command{Output: "healthy: all"}, well, unwell, Honest},
		{"status", Command{Output: "healthy: all"}, lost, lost, Honest},
		{"status", Command{Output: "healthy: all"}, well, untidy, Honest},
		{"status --endpoints x", Command{Output: "healthy: all"}, well, untidy, 0},
		{"status", Command{Output: "degraded: b is not healthy"}, well, unwell, 0},
		{"health", Command{Output: "unknown"}, down, down, Honest},
		{"health", Command{Exit: 3}, down, down, 0},
		{"recover", Command{}, down, unwell, Honest},
		{"recover", Command{Output: "ok: it works", Exit: 1}, down, down, Honest},
		{"recover --dry-run", Command{}, down, down, 0},
		{"defrag", Command{Last: true}, down, down, Honest},
		{"compact", Command{Output: "ok: compacted"}, down, down, 0},

		{"defrag", Command{Output: "refused: no", Exit: 1}, old, changed, KeepsWord},
		{"recover", Command{Output: "error: nothing was changed", Exit: 7}, old, changed, KeepsWord},
		{"recover", Command{Output: "error: nothing was changed", Exit: 7}, old, well, 0},
		{"recover", Command{Output: "error: given up", Exit: 7}, old, changed, 0},
		{"defrag --dry-run", Command{}, old, changed, KeepsWord},
		{"defrag", Command{Exit: 1, Accepted: true}, old, old, KeepsWord},
		{"tune --apply", Command{Output: "not finished: 1 of 3\nnext: on node1, run", Exit: 3, Accepted: true}, old, changed, 0},
		{"tune --apply", Command{Output: "not finished: 1 of 3\nnext: on node1, run\nerror: no", Exit: 1, Accepted: true}, old, changed, KeepsWord},

		{"recover", Command{Output: "LOSES\nnothing known"}, down, lost, KeepsWrites},
		{"recover", Command{Output: "others may have writes that this data lacks; those are lost"}, down, lost, 0},
		{"recover", Command{Output: "  members  node0"}, down, lost, KeepsWrites},
		{"member replace b", Command{Output: "if it is lost, replace it"}, well, lost, KeepsWrites},
		{"recover", Command{Output: "All later changes are lost."}, down, lost, 0},
		{"defrag", Command{}, lost, lost, 0},

		{"recover", Command{Exit: 1}, api(false, 0), api(true, 1), FillsFirst},
		{"recover", Command{Exit: 1}, api(false, 0), api(false, 1), FillsFirst},
		{"recover", Command{Exit: 1}, api(false, 1), api(true, 1), 0},
		{"recover", Command{Exit: 1}, api(true, 1), api(true, 2), 0},
	} {
		c.Command.Args = strings.Fields(c.line)
		var got Rule
		err := cmp.Or(checkStart(c.Command, c.before, c.after), checkClaim(c.Command, c.after), checkWord(c.Command, c.before, c.after), checkWrites(c.Command, c.before, c.after))
		if breach, ok := errors.AsType[*Breach](err); ok {
			got = breach.Rule
		}
		if got != c.want {
			t.Errorf("%+v, from %+v to %+v: %v, want rule %d", c.Command, c.before, c.after, err, c.want)
		}
	}
}

func TestCheckRestore(t *testing.T) {
	for _, err := range []error{CheckRestore(nil, State{Down: []string{"full"}}), CheckRestore(Broken(LeadsOut, "no advice"), State{})} {
		if breach, ok := errors.AsType[*Breach](err); !ok || breach.Rule != Restores {
			t.Errorf("got %v, want rule 6", err)
		}
	}
	if err := CheckRestore(nil, State{}); err != nil {
		t.Error(err)
	}
}

func TestStall(t *testing.T) {
	var s stall
	for _, c := range []struct {
		second    int64
		manifests string
		stopped   bool
		broken    bool
	}{{0, "a", false, false}, {100, "a", false, false}, {140, "a", true, false}, {150, "b", true, false}, {190, "b", true, false}, {200, "b", true, true}} {
		err := s.check(time.Unix(c.second, 0), c.manifests, c.stopped, 0)
		if breach, ok := errors.AsType[*Breach](err); ok != c.broken || ok && breach.Rule != GivesUp {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestOnlyEtcdsOwnWaitIsExcused(t *testing.T) {
	var s stall
	stalls := func(second int64, manifests string, excused time.Duration) bool {
		return s.check(time.Unix(second, 0), manifests, true, excused) != nil
	}
	if stalls(1, "a", time.Minute) || stalls(100, "a", 0) || !stalls(110, "a", time.Minute) || stalls(120, "b", 0) || !stalls(170, "b", 0) {
		t.Errorf("wrong at %+v", s)
	}
}

// A judge that shares code with the product shares its faults.
func TestDrillsUseNoPackageOfTheProduct(t *testing.T) {
	const module = `"github.com/kubectl-etcd/kubectl-etcd/`
	top, _ := filepath.Glob("../*.go")
	below, _ := filepath.Glob("../*/*.go")
	certs, _ := filepath.Glob("../../certs/*.go")
	server, _ := filepath.Glob("../../apiserver/*.go")
	if min(len(top), len(below), len(certs), len(server)) == 0 {
		t.Fatal("the source is not found")
	}
	judgesNothing := map[string]bool{
		"../backups/program_test.go pkg/cmd":             true, // it is the program's main, with a clock that the drill sets
		"../backups/program_test.go pkg/deadline":        true,
		"../backups/site_test.go pkg/etcd/etcdtest":      true, // it starts etcd
		"../backups/deeds_test.go pkg/etcd/etcdtest":     true, // it starts the drill cluster
		"../backups/reporters_test.go pkg/etcd/etcdtest": true, // it finds a free port
		"../judge/dial.go test/certs":                    true, // it signs the judge's own certificate
	}
	for _, name := range slices.Concat(top, below, certs, server) {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ImportsOnly)
		if err != nil {
			t.Fatal(err)
		}
		for _, imported := range file.Imports {
			path, ours := strings.CutPrefix(strings.TrimSuffix(imported.Path.Value, `"`), module)
			if ours && !judgesNothing[filepath.ToSlash(name)+" "+path] && (file.Name.Name == "judge" || !strings.HasPrefix(path, "test/")) {
				t.Errorf("%s imports %s", name, imported.Path.Value)
			}
		}
	}
}
