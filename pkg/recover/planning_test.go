package recover

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// change alters the nodes a and b.
type change func(a, b *Remote)

// twoNodes returns the members a and b, without a quorum, with data at these revisions.
func twoNodes(first, second int64, changes ...change) []*Remote {
	a, b := &Remote{}, &Remote{}
	a.Member, a.Revision, a.Members = "a", first, []string{"a", "b"}
	b.Member, b.Revision, b.Members = "b", second, []string{"a", "b"}
	for _, change := range changes {
		change(a, b)
	}
	return withLists([]*Remote{a, b})
}

func quorum(a, b *Remote)  { a.Quorum, b.Quorum = true, true }
func damaged(a, b *Remote) { a.Damage, b.Damage = "torn", "torn" }

// recovered gives the nodes old data, b the newest, and a recovery in that phase.
func recovered(phase Phase, undoes string) change {
	return func(a, b *Remote) {
		state := State{Phase: phase, Plan: &Plan{Undoes: undoes}}
		a.Old, a.State, b.Old, b.State = 40, state, 50, state
	}
}

// requested gives the nodes a recovery of members, for a request.
func requested(r Request, phase Phase, members ...string) change {
	return func(a, b *Remote) {
		plan := &Plan{ID: "plan", Revision: 70}
		for _, name := range members {
			plan.Members = append(plan.Members, restore.Target{Name: name})
		}
		for _, n := range []*Remote{a, b} {
			n.Request, n.State = r.ID(), State{Plan: plan, Phase: phase}
		}
	}
}

func archiveAt(base, revision segment.Revision) *archiveSource {
	a := &archiveSource{Plan: &archive.ReadPlan{Revision: revision}, Highest: 900}
	a.Plan.Chain.Base.Info.Last = base
	return a
}

func archiveIn(location string) source.Spec {
	return source.Spec{Archive: source.Archive{Location: location}}
}

var (
	newest      = Request{}
	file        = Request{File: &source.Restorable{ID: "f00"}, Options: Options{Snapshot: "on-this-machine.db"}}
	archiveTime = Request{Source: archiveIn("dir"), Time: "15m"}
	archiveOnly = Request{Source: archiveIn("dir"), IfNewer: true}
	undo        = Request{Options: Options{Back: true}}
)

// A node may have stored the ID with an earlier release.
func TestRequestID(t *testing.T) {
	for want, r := range map[string]Request{
		"newest data":                     newest,
		"undo":                            undo,
		"snapshot f00 at 0 2m":            {File: &source.Restorable{ID: "f00"}, Time: "2m"},
		"snapshot f00 at 7":               {File: &source.Restorable{ID: "f00"}, Revision: 7},
		"archive dir  at 0 15m":           archiveTime,
		"archive s3://b/p timeline at 7 ": {Source: archiveIn("s3://b/p?region=x"), Timeline: "timeline", Revision: 7},
	} {
		if got := r.ID(); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestChooseData(t *testing.T) {
	confirmed := Request{Options: undo.Options, Confirmed: true}
	preview := Request{Options: undo.Options, Confirmed: true, DryRun: true}
	for _, test := range []struct {
		name    string
		nodes   []*Remote
		request Request
		archive *archiveSource
		want    sourceKind
		err     error
	}{
		{"no backup", twoNodes(100, 90), newest, nil, nodeData, nil},
		{"a file, although the nodes have newer data", twoNodes(100, 90), file, nil, snapshotFile, nil},
		{"a moment, although the nodes have newer data", twoNodes(100, 90, quorum), archiveTime, archiveAt(10, 50), archiveState, nil},
		{"an older archive", twoNodes(100, 90), archiveOnly, archiveAt(10, 99), nodeData, nil},
		{"an archive that is as new", twoNodes(100, 90), archiveOnly, archiveAt(10, 100), nodeData, nil},
		{"a newer archive", twoNodes(100, 90), archiveOnly, archiveAt(10, 101), archiveState, nil},
		{"a newer archive of a running etcd", twoNodes(100, 90, quorum), archiveOnly, archiveAt(10, 101), nodeData, nil},
		{"an older archive, and damaged data", twoNodes(100, 90, damaged), archiveOnly, archiveAt(10, 50), archiveState, nil},
		{"undo", twoNodes(100, 90, recovered(Done, "")), confirmed, nil, oldData, nil},
		{"undo after giving up", twoNodes(100, 90, recovered(Returned, "")), undo, nil, olderData, nil},
		{"the same, confirmed in advance", twoNodes(100, 90, recovered(Returned, "")), confirmed, nil, 0, ErrGivenUp},
		{"the same, as a dry run", twoNodes(100, 90, recovered(Returned, "")), preview, nil, olderData, nil},
		{"undo after an undo was given up", twoNodes(100, 90, recovered(Returned, "x")), confirmed, nil, oldData, nil},
	} {
		if got, err := chooseData(test.nodes, test.request, test.archive); got != test.want || !errors.Is(err, test.err) {
			t.Errorf("%s: %d, %v; want %d, %v", test.name, got, err, test.want, test.err)
		}
	}
}

// The warnings of a plan, by their first words.
const (
	warnsOfKubelets = "don't restart kubelets"
	warnsOfPods     = "a pod that"
	warnsOfMembers  = "this node's data"
	warnsOfUndone   = "the last recovery"
)

// noteWarnings returns a Progress that keeps the first three words of each warning.
func noteWarnings(noted *[]string) Progress {
	return Progress{Warn: func(w warning.Warning) { *noted = append(*noted, strings.Join(strings.Fields(w.String())[:3], " ")) }}
}

// prepare plans with a node that answers review to a backup.
func prepare(t *testing.T, nodes []*Remote, r Request, archive *archiveSource, review *Review) (_ *ClusterPlan, warnings []string, _ error) {
	t.Helper()
	p := &ClusterPlan{Nodes: nodes}
	r.Progress = noteWarnings(&warnings)
	err := p.makeJobs(r, archive, func(to *Remote) (*Review, error) {
		if review == nil || to != nodes[0] {
			t.Fatalf("a backup is sent to %s", to.Member)
		}
		return review, nil
	})
	return p, warnings, err
}

func TestPrepare(t *testing.T) {
	a, b := dataSource{Kind: nodeData, Member: "a", Revision: 100}, dataSource{Kind: nodeData, Member: "b", Revision: 90}
	chosenA, running := dataSource{nodeData, "a", 100, true}, dataSource{Kind: runningEtcd, Revision: 100}
	moved := []string{warnsOfKubelets, warnsOfPods}
	for _, test := range []struct {
		name     string
		nodes    []*Remote
		request  Request
		archive  *archiveSource
		backup   int64 // its revision; 0 if none may be sent
		sources  []dataSource
		warnings []string
		noUndo   bool
	}{
		{name: "the newest node", nodes: twoNodes(100, 90), sources: []dataSource{chosenA, b}},
		{name: "the node with the newest log", nodes: twoNodes(100, 110), sources: []dataSource{{nodeData, "b", 110, false}, chosenA}},
		{name: "an empty etcd is no source", nodes: twoNodes(100, 1), sources: []dataSource{chosenA}},
		{
			name: "an older archive is only shown", nodes: twoNodes(100, 90), request: archiveOnly, archive: archiveAt(10, 95),
			sources: []dataSource{chosenA, {Kind: archiveState, Revision: 95}, b},
		},
		{name: "an older file", nodes: twoNodes(100, 90), request: file, backup: 99, sources: []dataSource{a, {snapshotFile, "", 99, true}, b}},
		{
			name: "a file that is as new", nodes: twoNodes(100, 90), request: file, backup: 100,
			sources: []dataSource{a, {snapshotFile, "", 100, true}, b}, warnings: moved,
		},
		{
			name: "a newer archive", nodes: twoNodes(100, 90), request: archiveOnly, archive: archiveAt(10, 120), backup: 120,
			sources: []dataSource{{archiveState, "", 120, true}, a, b}, warnings: moved,
		},
		{
			name: "an archive that was read after the running etcd", nodes: twoNodes(100, 90, quorum), request: archiveTime, archive: archiveAt(10, 120), backup: 120,
			sources: []dataSource{{archiveState, "", 120, true}, running},
		},
		{
			name: "all data is damaged or lost", nodes: twoNodes(100, 0, damaged), request: file, backup: 50,
			sources: []dataSource{{damagedData, "a", 100, false}, {snapshotFile, "", 50, true}}, noUndo: true,
		},
		{name: "undo", nodes: twoNodes(100, 90, quorum, recovered(Done, "")), request: undo, sources: []dataSource{running, {oldData, "", 50, true}}},
		{
			name: "undo after giving up", nodes: twoNodes(100, 90, recovered(Returned, "")), request: undo,
			sources: []dataSource{a, b, {olderData, "", 50, true}}, warnings: []string{warnsOfUndone},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			var review *Review
			if test.backup > 0 {
				review = &Review{SHA256: "received", Revision: test.backup}
			}
			p, warnings, err := prepare(t, test.nodes, test.request, test.archive, review)
			asWanted := slices.Equal(p.sources, test.sources) && slices.Equal(warnings, test.warnings) && p.CanUndo() != test.noUndo
			if err != nil || len(p.jobs) != 2 || !asWanted {
				t.Fatalf("%v, %d jobs, sources %v, warnings %v, undo %t", err, len(p.jobs), p.sources, warnings, p.CanUndo())
			}
			job := p.jobs[0]
			if job.Survivor != (p.chosen().Kind == nodeData) || (job.Received == "received") != (review != nil) || job.Back != test.request.Back {
				t.Errorf("%+v is shown, but the job is %+v", p.chosen(), job)
			}
			if job.Request != test.request.ID() || job.Snapshot != "" || (job.Highest == 900) != (test.archive != nil) {
				t.Errorf("the job is %+v", job)
			}
		})
	}
}

func TestPrepareRefuses(t *testing.T) {
	for _, test := range []struct {
		nodes   []*Remote
		request Request
		archive *archiveSource
		want    error
	}{
		{twoNodes(100, 90, quorum), newest, nil, ErrQuorum},
		{twoNodes(100, 90, quorum), archiveOnly, archiveAt(10, 120), ErrQuorum},
		{twoNodes(1, 0), newest, nil, ErrNoData},
		{twoNodes(100, 90), undo, nil, ErrNoOldData},
		{twoNodes(100, 90, recovered(Returned, "")), Request{Options: undo.Options, Confirmed: true}, nil, ErrUndone},
	} {
		if p, _, err := prepare(t, test.nodes, test.request, test.archive, nil); !errors.Is(err, test.want) || p.jobs != nil || p.Close(t.Context()) != nil {
			t.Errorf("%v, jobs %v; want %v", err, p.jobs, test.want)
		}
	}
}

// The plan keeps the refused backup, so that Close removes it from the node.
func TestPrepareLeavesAManagedClusterAlone(t *testing.T) {
	review := &Review{Revision: 50, Owner: &discover.Owner{Kind: "RKE2", Managed: true}}
	for _, override := range []bool{false, true} {
		r := file
		r.OverrideOwner = override
		p, _, err := prepare(t, twoNodes(100, 90), r, nil, review)
		if _, managed := errors.AsType[*node.ManagedError](err); managed == override || (p.jobs != nil) != override || p.Backup != review {
			t.Errorf("override %t: %v, jobs %v, backup %v", override, err, p.jobs, p.Backup)
		}
	}
}

func TestPlanningNext(t *testing.T) {
	type outcome int
	const (
		starts outcome = iota
		resumes
		follows
	)
	busy, done := requested(file, Stopped, "a", "b"), requested(file, Done, "a", "b")
	busyWithC := requested(file, Stopped, "a", "b", "c")
	withoutC := Request{Options: Options{Lost: []string{"c"}}}
	for _, test := range []struct {
		name      string
		nodes     []*Remote
		request   Request
		want      outcome
		question  question
		id        string // of the resumed jobs
		err       error
		unreached error
	}{
		{name: "the first recovery", nodes: twoNodes(100, 90, quorum), request: file},
		{name: "a lost node runs", nodes: twoNodes(100, 90), request: Request{Options: Options{Lost: []string{"b"}}}, err: ErrNodes},
		{name: "the same request", nodes: twoNodes(100, 90, busy), request: file, want: resumes, id: file.ID()},
		{name: "another file", nodes: twoNodes(100, 90, busy), request: Request{File: &source.Restorable{ID: "ba5"}}, err: ErrOther},
		{name: "an archive instead", nodes: twoNodes(100, 90, busy), request: archiveOnly, err: ErrOther},
		{name: "no backup named", nodes: twoNodes(100, 90, busy), request: newest, want: resumes, question: askFinishOther, id: file.ID()},
		{name: "giving up", nodes: twoNodes(100, 90, busy), request: undo, want: resumes, id: "undo"},
		{name: "a node was lost meanwhile", nodes: twoNodes(100, 90, busyWithC), request: withoutC, want: resumes, question: askLostMeanwhile, id: file.ID()},
		{name: "a node does not answer", nodes: twoNodes(100, 90, busyWithC), request: file, want: resumes, id: file.ID(), unreached: ErrUnknown},
		{name: "finished unseen", nodes: twoNodes(100, 90, quorum, done), request: file, want: follows},
		{name: "finished unseen, on two of three", nodes: twoNodes(100, 90, quorum, requested(file, Done, "a", "b", "c")), request: file, want: follows, unreached: ErrUnknown},
		{name: "finished unseen, and broken again", nodes: twoNodes(100, 90, done), request: file},
		{name: "finished unseen, and a dry run", nodes: twoNodes(100, 90, quorum, done), request: Request{File: &source.Restorable{ID: "f00"}, DryRun: true}},
		{name: "another request has finished", nodes: twoNodes(100, 90, quorum, done), request: archiveTime},
	} {
		t.Run(test.name, func(t *testing.T) {
			e, err := nextAction(test.nodes, test.request)
			switch {
			case !errors.Is(err, test.err) || (e == nil) != (test.want == starts):
				t.Errorf("%+v, %v", e, err)
			case e == nil:
			case e.UnderWay != (test.want == resumes) || e.question != test.question || !errors.Is(e.unreached, test.unreached):
				t.Errorf("%+v", e)
			case e.UnderWay && (e.Revision != 70 || len(e.jobs) != 2 || e.jobs[0].Request != test.id || e.jobs[0].Abandon != test.request.Back):
				t.Errorf("to revision %d, with the jobs %+v", e.Revision, e.jobs)
			case !e.UnderWay && len(e.unseen) != 2:
				t.Errorf("it follows %v", e.unseen)
			}
		})
	}
}

func TestQuestionOnNode(t *testing.T) {
	journal := func(phase Phase, undoes string) *Journal {
		plan := &Plan{Members: []restore.Target{{Name: "a"}, {Name: "b"}}, Lost: []string{"c"}, Undoes: undoes}
		return &Journal{State: State{Plan: plan, Phase: phase}}
	}
	for _, test := range []struct {
		name    string
		journal *Journal
		options Options
		want    question
	}{
		{"it only takes part", nil, Options{}, noQuestion},
		{"a snapshot", nil, file.Options, askSnapshot},
		{"its own data", nil, Options{Survivor: true}, askOwnData},
		{"a snapshot can still replace the plan", journal(Joined, ""), file.Options, askSnapshot},
		{"it resumes", journal(Stopped, ""), file.Options, noQuestion},
		{"it resumes with its own data", journal(Joined, ""), Options{Survivor: true}, noQuestion},
		{"a node was lost meanwhile", journal(Stopped, ""), Options{Lost: []string{"b"}}, askLostMeanwhile},
		{"a node was lost before", journal(Stopped, ""), Options{Lost: []string{"c"}}, noQuestion},
		{"it gives up", journal(Stopped, ""), undo.Options, noQuestion},
		{"undo", journal(Done, ""), undo.Options, askUndo},
		{"undo after giving up", journal(Returned, ""), undo.Options, noQuestion},
		{"undo after an undo was given up", journal(Returned, "x"), undo.Options, askUndo},
	} {
		if got := questionOnNode(test.journal, test.options); got != test.want {
			t.Errorf("%s: question %d, want %d", test.name, got, test.want)
		}
	}
}

func TestWarningsOnNode(t *testing.T) {
	for revision, want := range map[int64][]string{99: {warnsOfMembers, warnsOfKubelets, warnsOfPods}, 100: {warnsOfKubelets, warnsOfPods}, 101: nil} {
		var got []string
		noteWarnings(&got).warnOnNode(revision, &Review{Revision: 100})
		if !slices.Equal(got, want) {
			t.Errorf("at revision %d: %q, want %q", revision, got, want)
		}
	}
}

func TestQuestionsAskToSwitchOffLostNodes(t *testing.T) {
	for q, want := range map[question]string{
		askLostMeanwhile: "The other nodes finish",
		askUndo:          "from before the recovery",
		askOwnData:       "this node's etcd",
		askSnapshot:      "when the snapshot was taken",
	} {
		if got := q.text([]string{"node1"}); !strings.Contains(got, want) || !strings.Contains(got, "node1 must be switched off") {
			t.Errorf("the question is %q, want %q", got, want)
		}
	}
}

// Two of three members could have confirmed writes that the third lacks.
func TestAPlanKnowsOfWritesThatNoNodeShows(t *testing.T) {
	ofThree := func(a, b *Remote) { a.Members = []string{"a", "b", "c"} }
	for second, want := range map[int64]bool{90: false, 0: true} {
		p, _, err := prepare(t, twoNodes(100, second, ofThree), Request{Options: Options{Lost: []string{"c"}}}, nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		p.describe(newest, 120)
		if p.Unseen != want || p.Sources[0].Revision != 120 || !strings.Contains(p.Question, "with the data of a?") {
			t.Errorf("with revision %d on b: %+v", second, p)
		}
	}
}

// recover undo gives up a recovery that is under way, but goes on with an undo, whose result then needs a proof.
func TestAbandoned(t *testing.T) {
	for undoes, want := range map[string]bool{"": true, "earlier": false} {
		n := &Remote{}
		n.State = State{Phase: Stopped, Plan: &Plan{ID: "this", Undoes: undoes}}
		if e, err := nextAction([]*Remote{n}, Request{Options: Options{Back: true}}); err != nil || e.abandoned != want {
			t.Errorf("a plan that undoes %q: %+v, %v", undoes, e, err)
		}
	}
}

// Without --yes, a person can undo the recovery before one that was given up, and must see which it is.
func TestAnUndoAfterGivingUpNamesItsData(t *testing.T) {
	p, warnings, err := prepare(t, twoNodes(100, 90, recovered(Returned, "")), undo, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	p.describe(undo, 0)
	if !slices.Contains(warnings, warnsOfUndone) || !strings.Contains(p.Question, "before an earlier recovery") {
		t.Errorf("it warns of %q, and asks %q", warnings, p.Question)
	}
}
