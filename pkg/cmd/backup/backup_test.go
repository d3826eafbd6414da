package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

func TestBackupSources(t *testing.T) {
	down := errors.New("gone")
	c := &connect.Cluster{Members: []*connect.Member{{Source: etcd.Source{Name: "a", Err: down}}, {Source: etcd.Source{Name: "b", Quota: 5, Client: &etcd.Client{}}}}}
	sources, err := backupSources(c)
	if err != nil || len(sources) != 1 || sources[0].Name != "b" || sources[0].Quota != 5 || sources[0].Client != c.Members[1].Client {
		t.Errorf("got %+v %v", sources, err)
	}
	c.Members = c.Members[:1]
	if _, err := backupSources(c); !errors.Is(err, down) || !strings.Contains(err.Error(), "a: gone") {
		t.Errorf("got %v", err)
	}
}

// What the flags say reaches the engine.
func TestBackupFlags(t *testing.T) {
	o := &Options{Target: cli.NewTarget(&cli.Session{}), from: "a", overwrite: true, QuotaShare: 0.8}
	o.Timeout = 7 * time.Second
	down := backup.Failure{Member: "b", Err: errors.New("no relay")}
	c := &connect.Cluster{Members: []*connect.Member{{Source: etcd.Source{Name: "a"}}, {Source: etcd.Source{Name: "b", Err: down.Err}}}}
	got := o.fileJob(c, nil)
	if got.From != "a" || !got.Overwrite || got.AbortAtQuota != 0.8 || got.Timeout != 7*time.Second {
		t.Errorf("got %+v", got)
	}
	if !slices.Equal(got.Unreached, []backup.Failure{down}) {
		t.Errorf("unreached members %v, want b", got.Unreached)
	}
}

func TestBackupEvents(t *testing.T) {
	s, _, out := clitest.NewSession(nil)
	s.Format.Wide = true // each step is a line
	show := (&Options{Target: cli.NewTarget(s)}).snapshotProgress("checking")
	for _, e := range []backup.Event{
		{Source: "a"}, {Source: "a", Bytes: 50, Total: 100}, {Source: "a", Retry: errors.New("tunnel dropped")},
		{Note: "b is at its quota"}, {Source: "b"}, {Source: "b", Bytes: 100, Total: 100}, {Source: "b", Bytes: 132, Total: 100},
	} {
		show(e)
	}
	want := "reading from a\na: tunnel dropped; trying another member from the start\nb is at its quota\nreading from b\nchecking\n"
	if out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}

// A refused tunnel is the reason only if no member was left.
func TestBackupErrorIsNotHiddenByARefusal(t *testing.T) {
	s, _, _ := clitest.NewSession(nil)
	o := cli.NewTarget(s)
	*s.Kube.APIServer, o.Name, o.Timeout = clitest.APIServer(t, "etcd-operator")[1], "store/store", time.Minute
	c, err := o.ConnectOne(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Observe(t.Context(), o.Timeout); !errors.Is(err, tunnel.ErrForbidden) {
		t.Fatalf("no tunnel was refused: %v", err)
	}
	for _, err := range []error{backup.ErrWrite, backup.ErrQuota, context.Canceled} {
		if got := explainBackup(t.Context(), c, err); got != err { //nolint:errorlint // the very same
			t.Errorf("%v became %v", err, got)
		}
	}
	if got := explainBackup(t.Context(), c, backup.ErrNoMember); !errors.Is(got, tunnel.ErrForbidden) {
		t.Errorf("got %v, want the refusal", got)
	}
}

// For a snapshot that was just taken, the hint must not suggest choosing another file.
func TestBackupHintsAtTheMember(t *testing.T) {
	for reason, code := range map[error]int{snapshot.ErrDamaged: cli.ExitDamaged, snapshot.ErrNotSnapshot: cli.ExitError, snapshot.ErrNoChecksum: cli.ExitError} {
		err := errors.Join(backup.ErrNoMember, fmt.Errorf("a: inspect snapshot: %w", reason))
		f := (&cli.Session{}).Explain(explainBackup(t.Context(), &connect.Cluster{}, err), "kubectl etcd backup")
		if hints := strings.Join(f.Hints, "\n"); f.Code != code || !strings.Contains(hints, "--from") || strings.Contains(hints, "restore") {
			t.Errorf("%v: code %d, hints %q", reason, f.Code, hints)
		}
	}
}

func TestSeparateClustersLeadToOneMember(t *testing.T) {
	onNode := &connect.Cluster{Node: &discover.LocalCluster{}, Members: []*connect.Member{{Source: etcd.Source{Name: "own"}}}}
	for _, err := range []error{&etcd.TwinsError{}, fmt.Errorf("%w: a to 1, b to 2", etcd.ErrApart)} {
		for want, c := range map[string]*connect.Cluster{"--from own": onNode, "--from MEMBER": {}} {
			if f := (&cli.Session{}).Explain(explainBackup(t.Context(), c, err), "kubectl etcd backup"); !strings.Contains(strings.Join(f.Hints, "\n"), want) {
				t.Errorf("%v: hints %q, want %q", err, f.Hints, want)
			}
		}
	}
}

func TestBackupViewWarns(t *testing.T) {
	var out bytes.Buffer
	screen := render.NewScreen(&out, render.Terminal{})
	viewBackup(screen, saved{Report: &backup.Report{Path: "s.db",
		Member: "a", Warnings: []warning.Warning{warning.Advisory(warning.State, "a knows no leader")}}}, hint.Restore("s.db"))
	if err := screen.Flush(); err != nil {
		t.Fatal(err)
	}
	if text := out.String(); !strings.HasPrefix(text, "warning: snapshot in s.db: ") || !strings.Contains(text, "a knows no leader") {
		t.Errorf("got %s", text)
	}
}

func TestFollowLogWarns(t *testing.T) {
	var out bytes.Buffer
	log := &FollowLog{Out: &out}
	log.see(backup.Notice{Time: clitest.Noon, Base: &backup.BaseNotice{Warnings: []warning.Warning{warning.Advisory(warning.State,
		"b gave no snapshot: no answer")}}})
	if _, line, _ := strings.Cut(out.String(), "\n"); !strings.HasSuffix(line, "warning   b gave no snapshot: no answer\n") {
		t.Errorf("got %s", out.String())
	}
}

func TestBackupViewWide(t *testing.T) {
	report := &backup.Report{
		Path: "/srv/it's/snap 1.db", Member: "etcd-node1", MemberID: 0xabc, ClusterID: 0xdef, ServerVersion: "3.7.3",
		Size: 47395667, SHA256: strings.Repeat("ab", 32), Duration: 4321 * time.Millisecond, Tries: 2,
		Contents: &etcd.Contents{Revision: 184467, CompactRevision: 180000, Keys: 4711, Records: 5000, Hash: 0xcafe, HashKV: 99, StorageVersion: "3.7.0"},
	}
	var out bytes.Buffer
	screen := render.NewScreen(&out, render.Terminal{TTY: true, Width: 80, Unicode: true})
	screen.Wide = true
	viewBackup(screen, saved{Report: report, Lacks: saveForPods("node1", nil)}, hint.Restore(report.Path))
	if err := screen.Flush(); err != nil {
		t.Fatal(err)
	}
	clitest.Golden(t, "backup-wide.txt", out.String())
	if want := `kubectl etcd restore --from-file '/srv/it'\''s/snap 1.db' --out-dir restored`; !strings.Contains(out.String(), want) {
		t.Errorf("%s is missing in %s", want, out.String())
	}
}
