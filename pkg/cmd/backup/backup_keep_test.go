package backup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// A daily job without --follow prunes its archive, except just after etcd was replaced.
func TestOneBackupPrunesTheArchive(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	job := func(c *etcdtest.Cluster, day int) (bases int, output string) {
		etcdtest.Put(t, c.Open(0).Raw(), "/registry/namespaces/kube-system", `{"metadata":{"uid":"11111111-1111-1111-1111-111111111111"}}`)
		s, out, _ := clitest.NewSession(nil)
		o := &Options{Target: cli.NewTarget(s), AbortAtQuota: "90%", Now: func() time.Time { return time.Now().AddDate(0, 0, day) }}
		flags := pflag.NewFlagSet("backup", pflag.ContinueOnError)
		o.AddArchiveFlags(flags)
		o.AddFlags(flags)
		err := flags.Parse([]string{
			"--archive", dir, "--archive-name", "a", "--no-encryption", "--keep-last", "2", "--scratch-dir", t.TempDir(), "--endpoints", c.Members[0].ClientURL,
		})
		if err := errors.Join(err, s.Complete(), o.Complete(nil), o.run(t.Context())); err != nil {
			t.Fatal(err)
		}
		infos, _ := filepath.Glob(filepath.Join(dir, "a/main/*/*.info"))
		return len(infos), out.String()
	}
	original := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	for day, want := range []int{1, 2, 2, 2, 2} {
		bases, output := job(original, day)
		if bases != want || !strings.HasPrefix(output, "ok") || strings.Contains(output, "deleted   nothing") != (day < 2) {
			t.Errorf("day %d: %d bases, want %d\n%s", day, bases, want, output)
		}
	}
	if bases, output := job(etcdtest.Start(t, 1, etcdtest.Options{Plain: true}), 5); bases != 3 || !strings.Contains(output, "rules were not applied") {
		t.Errorf("after a restore: %d bases\n%s", bases, output)
	}
}

func TestDoubtfulSnapshotReplacesNoOther(t *testing.T) {
	dir, day := t.TempDir(), 0
	o := &Options{archiving: archiving{Keep: keepFlags{Rules: store.Keep{Last: 2}}}}
	job := func(doubtful bool, id backup.Identity) (string, *pruned) {
		day++
		path := filepath.Join(dir, fmt.Sprintf("etcd-main-2026010%dT120000Z-00000000-r%[1]d.db", day))
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		report := &backup.Report{Path: path, Doubtful: doubtful, Contents: &etcd.Contents{Revision: int64(day)}}
		p := o.pruneFiles(report, id, nil)
		if _, err := os.Stat(report.Path); err != nil || p.err != nil {
			t.Fatal(err, p.err)
		}
		return report.Path, p
	}
	oldest, _ := job(false, backup.Identity{})
	job(false, backup.Identity{})
	for id, doubtful := range map[backup.Identity]bool{{}: true, {ClusterID: 2}: false, {Revision: 99}: false} {
		if path, p := job(doubtful, id); !strings.HasSuffix(path, "-doubtful.db") || len(p.Deleted) > 0 || p.warnings == nil {
			t.Errorf("%+v: %s, %+v", id, path, p)
		}
	}
	if p := o.pruneFiles(&backup.Report{Path: oldest}, backup.Identity{}, backup.ErrNoMember); len(p.Deleted) > 0 || p.warnings == nil {
		t.Errorf("of an unknown cluster: %+v", p)
	}
	if _, p := job(false, backup.Identity{}); !slices.Equal(p.Deleted, []string{filepath.Base(oldest)}) || len(p.Notes) != 1 {
		t.Errorf("the next good one: %+v, want only the oldest deleted, and a note about the doubtful ones", p)
	}
}

func TestFailedPruningIsNoUsageError(t *testing.T) {
	s, _, _ := clitest.NewSession(nil)
	_, err := (&Options{}).finishPruning(&pruned{err: cli.Usagef("it is signed").Hint("pass the key")})
	if f := s.Explain(err, "kubectl etcd backup"); errors.As(err, new(*cli.UsageError)) || !slices.Contains(f.Hints, "pass the key") {
		t.Errorf("%v, with the hints %q", err, f.Hints)
	}
}
