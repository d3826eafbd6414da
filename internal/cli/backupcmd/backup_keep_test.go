package backupcmd

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/internal/cli"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cli/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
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
	dir := t.TempDir()
	old, fresh := filepath.Join(dir, "etcd-main-20260101T120000Z-00000000-r1.db"), filepath.Join(dir, "etcd-main-20260102T120000Z-00000000-r5.db")
	if err := errors.Join(os.WriteFile(old, nil, 0o600), os.WriteFile(fresh, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	o := &Options{archiving: archiving{Keep: keepFlags{Rules: store.Keep{Last: 1}}}}
	for _, test := range []struct {
		doubtful, deletes bool
		id                backup.Identity
		unknown           error
	}{
		{doubtful: true},
		{id: backup.Identity{ClusterID: 2}},
		{id: backup.Identity{Revision: 6}},
		{unknown: backup.ErrNoMember},
		{deletes: true},
	} {
		p := o.pruneFiles(&backup.Report{Path: fresh, Doubtful: test.doubtful, Contents: &etcd.Contents{Revision: 5}}, test.id, test.unknown)
		if _, err := os.Stat(old); (err != nil) != test.deletes || (p.warnings == nil) != test.deletes {
			t.Errorf("%+v: %+v", test, p)
		}
	}
}
