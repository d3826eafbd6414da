package cmd

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// lateSite runs commands on an archive, some time ago.
type lateSite struct {
	t             *testing.T
	archive, etcd string
}

func newLateSite(t *testing.T) lateSite {
	t.Setenv("KUBECONFIG", needs.Missing(t))
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	etcdtest.Put(t, cluster.Open(0).Raw(), "a", "b")
	return lateSite{t, t.TempDir(), " --endpoints " + cluster.Members[0].ClientURL}
}

func (s lateSite) run(ago time.Duration, line string, exit int, says ...string) {
	s.t.Helper()
	code, out, errOut := upkeep(deadline.ShiftClock(s.t.Context(), -ago), strings.ReplaceAll(line, "@", s.archive), nil)
	if code != exit || slices.ContainsFunc(says, func(text string) bool { return !strings.Contains(out, text) }) {
		s.t.Errorf("%s: exit code %d, want %d and %q:\n%s%s", line, code, exit, says, errOut, out)
	}
}

func TestCommandsAgreeThatABackupIsLate(t *testing.T) {
	s := newLateSite(t)
	const verdicts = " -o jsonpath={.items[0].verdict},{.items[0].freshness.state},{.items[0].freshness.every}"
	backUp, health := "backup --archive @ --archive-name c --no-encryption"+s.etcd, "health --archive @ --check H57 --sample 0"+s.etcd
	s.run(0, health, cli.ExitFindings, "contains nothing")
	for hours := 6; hours > 3; hours-- {
		s.run(time.Duration(hours)*time.Hour, backUp, 0)
	}
	for _, line := range []string{"backups @", "verify @", "verify @ --deep --scratch-dir " + t.TempDir()} {
		s.run(3*time.Hour, line+verdicts, 0, "ok,ok,36")
		s.run(0, line+verdicts, cli.ExitFindings, "late,late,36")
		s.run(0, line, cli.ExitFindings, "late: the newest backup is from 4h ago", "--late-after never")
		s.run(0, line+" --late-after never", 0)
		s.run(0, line+" --late-after 5h", 0)
		s.run(0, line+" --late-after 5", cli.ExitUsage)
	}
	s.run(0, "backups @ -o jsonpath={.items[0].verified.deep} --late-after never", 0, "false") // no hash has confirmed it
	s.run(0, "verify @", cli.ExitFindings, "intact: the archive")
	s.run(0, health, cli.ExitFindings, "one is due every 1h")
	s.run(0, "export --archive @ --latest -f "+filepath.Join(t.TempDir(), "out.db"), 0)

	bases, err := filepath.Glob(filepath.Join(s.archive, "c/main/*/base-*.zst"))
	if err != nil || len(bases) != 3 {
		t.Fatal(bases, err)
	}
	s.run(0, "verify @ --timeline "+filepath.Base(filepath.Dir(bases[0])), 0, "ok: timeline")
	s.run(0, backUp, 0)
	s.run(0, health, 0)
	s.run(0, "backups @"+verdicts, 0, "ok,ok,36")
	if err := os.Truncate(bases[0], 1); err != nil {
		t.Fatal(err)
	}
	s.run(0, "backups @"+verdicts, cli.ExitDamaged, "damaged,ok")
	s.run(0, "verify @"+verdicts, cli.ExitDamaged, "damaged,ok")
	s.run(0, health, cli.ExitFindings, "is damaged")
}

func TestAFolderOfSnapshotsIsLateAndItsFileIsNot(t *testing.T) {
	s := newLateSite(t)
	file := func(hours int) string {
		return "@/etcd-main-" + time.Now().Add(-time.Duration(hours)*time.Hour).UTC().Format("20060102T150405Z") + ".db"
	}
	newest, health := file(4), "health --archive @ --check H57 --sample 0"+s.etcd
	for _, name := range []string{file(6), file(5), newest} {
		s.run(0, "backup -f "+name+s.etcd, 0)
	}
	s.run(3*time.Hour, "backups @ -o jsonpath={.items[0].verdict}", 0, "ok")
	s.run(0, "backups @", cli.ExitFindings, "late: the newest backup is from 4h ago")
	s.run(0, health, cli.ExitFindings, "the newest snapshot in")
	s.run(0, "verify "+newest+" -o jsonpath={.verdict} --scratch-dir "+t.TempDir(), 0, "ok")
	s.run(0, "backup -f "+file(0)+s.etcd, 0)
	s.run(0, health, 0)
}
