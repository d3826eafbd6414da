package backup

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verify"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover/rebuild"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

const (
	shownArchive  = "s3://backups/etcd/prod/main"
	shownTimeline = "20251219T120000Z-0a1b2c3d"
	day           = 24 * time.Hour
)

func ago(d time.Duration) time.Time { return clitest.Noon.Add(-d) }

func textOf(t *testing.T, terminal render.Terminal, wide bool, view func(*render.Screen)) string {
	t.Helper()
	var out bytes.Buffer
	s := render.NewScreen(&out, terminal)
	s.Now, s.Wide = clitest.Noon, wide
	view(s)
	if err := s.Flush(); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

var usualTerminal = render.Terminal{TTY: true, Width: 80, Unicode: true}

func TestBackupScreens(t *testing.T) {
	report := backup.Report{Path: "snapshot.db", Size: 412 << 20, Duration: 3 * time.Second, Contents: &etcd.Contents{Keys: 48210}}
	file := func(s *render.Screen) {
		viewBackup(s, saved{Report: &report, Lacks: saveForPods("node1", nil)}, hint.Restore(report.Path))
	}
	clitest.Screen(t, "backup", file)
	report.Warnings = []warning.Warning{warning.Advisory(warning.State, "etcd-node1 knows no leader, so the latest writes may be missing")}
	clitest.Screen(t, "backup-doubtful", file)

	base := &backup.BaseNotice{Info: store.Info{Keys: 48210, Size: 412 << 20, StoredSize: 61 << 20, Started: ago(4 * time.Second), Finished: ago(0)}}
	pruned := &backup.Pruned{Deleted: []string{"a", "b"}, Bytes: 60 << 20, InArchive: true}
	clitest.Screen(t, "backup-archive", func(s *render.Screen) { viewBase(s, shownArchive, savedBase{BaseNotice: base, Pruned: pruned}) })
	clitest.Screen(t, "backup-follow", func(s *render.Screen) {
		viewFollowedBase(s, backup.Notice{Time: ago(time.Hour), Base: base})
		viewEvent(s, ago(time.Minute), "lost", "etcd-node1 doesn't answer")
		viewEvent(s, ago(0), "stopped", "")
	})
	outlook := &backup.Outlook{
		Base: 3 * time.Second, BaseSize: 412 << 20, BaseStored: 61 << 20, ReadsBefore: 4 * time.Millisecond, ReadsDuring: 9 * time.Millisecond,
		Growth: 2 << 20, BasesPerDay: 48 * 61 << 20, SegmentsPerDay: 700 << 20, WorstLoss: 10 * time.Second,
	}
	clitest.Screen(t, "backup-plan", func(s *render.Screen) { viewOutlook(s, outlook, 30*time.Minute, 10*time.Second) })
}

// At a terminal, what is routine gets no line, and everything else does.
func TestFollowAtATerminal(t *testing.T) {
	s, out, _ := clitest.NewSession(nil)
	defer s.EndStep()
	log := &FollowLog{terminal: s}
	log.see(backup.Notice{Segment: &backup.SegmentNotice{}})
	log.see(backup.Notice{Capture: &backup.CaptureEvent{Connected: "a"}})
	log.see(backup.Notice{Timeline: &backup.TimelineNotice{Opened: true, Timeline: store.Timeline{Reason: store.First}}})
	if out.Len() > 0 {
		t.Errorf("routine has lines:\n%s", out)
	}
	log.see(backup.Notice{Timeline: &backup.TimelineNotice{Opened: true, Timeline: store.Timeline{Reason: store.Gap}}})
	log.see(backup.Notice{Capture: &backup.CaptureEvent{Disagree: true, Warning: warning.Advisory(warning.State, "the members differ")}})
	log.see(backup.Notice{Err: backup.ErrWrite})
	for _, want := range []string{"(gap)", "critical: the members differ", "error: "} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is missing in:\n%s", want, out)
		}
	}
}

// dailyAndRecent has a full backup for each of 12 days, and then the changes of two days, but for 17 minutes.
func dailyAndRecent() listing {
	h := history{
		Timeline: store.Timeline{ID: shownTimeline, Reason: store.First}, Bytes: 5632 << 20,
		Verified: &store.Verified{At: ago(6 * time.Hour), Deep: true}, live: true,
	}
	add := func(from, to time.Duration) {
		first := segment.Revision(1000 * (len(h.Spans) + 1))
		h.Spans = append(h.Spans, store.Span{First: first, Last: first + 500, To: ago(to)})
		h.Bases = append(h.Bases, baseRow{Revision: int64(first + 100), Time: ago(from), Sealed: true})
		h.Last, h.LastTime = int64(first+500), ago(to)
	}
	for age := 14 * day; age > 2*day; age -= day {
		add(age, age)
	}
	add(2*day, 22*time.Hour)
	add(22*time.Hour-17*time.Minute, 4*time.Second)
	h.Gaps = gapsOf(h.Spans, []store.Hole{{First: 1, Last: 13000}})
	return listing{location: shownArchive, timelines: []history{h}, nodes: make([]nodeRow, 3), whole: outcome{Verdict: verdict.OK}}
}

func TestBackupsScreens(t *testing.T) {
	l := dailyAndRecent()
	clitest.Screen(t, "backups", l.view)
	clitest.GoldenScreen(t, "backups-ascii", textOf(t, render.Terminal{TTY: true, Width: 80}, false, l.view))
	clitest.Golden(t, "backups-pipe.txt", textOf(t, render.Terminal{}, false, l.view))
	if wide := textOf(t, usualTerminal, true, l.view); !strings.Contains(strings.Join(strings.Fields(wide), " "), "--to-revision 1100 --timeline "+shownTimeline) {
		t.Errorf("-o wide doesn't say what restores the oldest backup:\n%s", wide)
	}

	h := &l.timelines[0]
	h.Spans, h.Gaps, h.LastTime, l.nodes = h.Spans[:12], gapsOf(h.Spans[:12], nil), ago(3*day), nil
	l.whole = (&lateFlag{limits: store.DefaultLateLimits()}).outcomeOf(store.Backup{Newest: h.LastTime, Every: day}, clitest.Noon)
	clitest.Screen(t, "backups-late", l.view)
}

func TestLossScreens(t *testing.T) {
	lost := verdict.Loss{Bases: 12, From: ago(14 * day), To: ago(3 * day)}
	l := dailyAndRecent()
	h := &l.timelines[0]
	h.Spans, h.Bases, h.Bytes = h.Spans[12:], h.Bases[12:], 4900<<20
	h.Gaps = gapsOf(h.Spans, nil)
	l.whole = judge(verdict.Facts{Listing: &verdict.Listing{Lost: lost}})
	clitest.Screen(t, "backups-lost", l.view)
	plan := &store.Acceptance{Left: 96, Lost: store.Lost{Bases: make([]time.Time, lost.Bases)}}
	clitest.Screen(t, "prune-accept-loss", func(s *render.Screen) { viewAcceptance(s, shownArchive, plan, lost) })
}

func TestMissedChanges(t *testing.T) {
	hours := func(from, to time.Duration, timeline store.TimelineID) stretch {
		return stretch{from: ago(from * time.Hour), to: ago(to * time.Hour), timeline: timeline}
	}
	for name, test := range map[string]struct {
		all  []stretch
		want int
	}{
		"single backups":         {[]stretch{hours(9, 9, "a"), hours(8, 8, "a")}, 0},
		"a pause":                {[]stretch{hours(9, 8, "a"), hours(7, 0, "a")}, 1},
		"changes end early":      {[]stretch{hours(9, 8, "a"), hours(7, 7, "a")}, 1},
		"between timelines":      {[]stretch{hours(9, 8, "a"), hours(7, 0, "b")}, 1},
		"a pruned timeline":      {[]stretch{hours(9, 9, "a"), hours(7, 0, "b")}, 0},
		"another one has it all": {[]stretch{hours(9, 0, "a"), hours(8, 7, "b"), hours(6, 5, "b")}, 0},
	} {
		if got := missedIn(test.all); len(got) != test.want {
			t.Errorf("%s: %v, want %d gaps", name, got, test.want)
		}
	}
}

// deeplyChecked is an archive that is in order.
func deeplyChecked() checked {
	read := &restore.Verification{
		Timeline: shownTimeline, Opened: true, Deep: true, Bases: 108, Segments: 17280, Bytes: 5632 << 20,
		Spans:  []store.Span{{First: 180000, Last: 184467, To: ago(4 * time.Second)}},
		Proofs: []restore.Proof{{Revision: 184000, Members: []string{"a", "b", "c"}, Voters: 3, Proven: true}},
	}
	c := checked{location: shownArchive, whole: outcome{Verdict: verdict.OK}}
	c.Timelines, c.HasBase = []verify.Timeline{{Verification: &source.Verification{Verification: read}}}, true
	c.Rebuild = &verify.Rebuild{Possible: true, Fit: &rebuild.Fit{Encrypted: 212}}
	return c
}

func TestVerifyScreens(t *testing.T) {
	c := deeplyChecked()
	read := c.Timelines[0].Verification
	clitest.Screen(t, "verify", c.view)
	c.Rebuild = &verify.Rebuild{State: verify.RebuildNoFiles}
	clitest.Screen(t, "verify-etcd-only", c.view)
	whole := read.Spans
	read.Spans = append([]store.Span{{First: 100, Last: 900, To: ago(14 * day)}}, whole...)
	c.Rebuild = &verify.Rebuild{Possible: true, Fit: &rebuild.Fit{}}
	clitest.Screen(t, "verify-pruned", c.view)
	read.Spans = whole
	read.Faults = []restore.Fault{{Object: "base of revision 179000", Error: "its checksum is wrong"}}
	c.Rebuild, c.whole = &verify.Rebuild{}, judge(verdict.Facts{Reading: &verdict.Reading{Damaged: true}})
	clitest.Screen(t, "verify-damaged", c.view)
}

func TestArchiveUpkeepScreens(t *testing.T) {
	p := &store.Pruning{Bases: make([]store.Base, 2), Kept: make([]store.Base, 2), Segments: make([]store.Segment, 1), Names: make([]string, 5), Bytes: 130 << 20}
	p.Bases[0].Time, p.Bases[1].Time, p.Segments[0].Time = ago(16*day), ago(15*day), ago(2*day)
	p.Kept[0].Time, p.Kept[1].Time = ago(14*day), ago(time.Hour)
	clitest.Screen(t, "prune-plan", func(s *render.Screen) {
		viewPruning(s, shownArchive, store.PruningPlan{Timelines: []*store.Pruning{p}})
	})
	clitest.Screen(t, "prune", func(s *render.Screen) { viewPruning(s, shownArchive, store.PruningPlan{}) })
	clitest.Screen(t, "index", func(s *render.Screen) { viewIndexed(s, shownArchive, []source.Indexed{{Added: 1200}}) })
	clitest.Screen(t, "index-incomplete", func(s *render.Screen) { viewIndexed(s, shownArchive, []source.Indexed{{Unusable: 2}}) })
	const public = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"
	clitest.GoldenScreen(t, "keygen", textOf(t, usualTerminal, false, func(s *render.Screen) {
		viewKey(s, "archive-key.txt", "recipient", public, "kubectl etcd backup --follow --recipient "+public+" --keep-within 48h --keep-daily 14")
	}))
}

func TestTailScreen(t *testing.T) {
	clitest.Screen(t, "tail", func(s *render.Screen) {
		viewChange(s, shown{Time: ago(time.Minute), Verb: "update", Revision: 184466, Before: 184465}, "deployments shop/web")
		viewChange(s, shown{Time: ago(0), Verb: "delete", Revision: 184467, Before: 184466}, "configmaps shop/settings")
	})
}
