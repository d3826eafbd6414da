package backup

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
)

func TestACopyWithRulesPassesOnThoseOfItsSource(t *testing.T) {
	j := newJob(t)
	j.backUp("--no-encryption", 0)
	j.must(os.RemoveAll(filepath.Join(j.dir, "archive/c/main/records"))) // so that backup is from before the record
	j.backUp("--no-encryption --keep-daily 2 --keep-monthly 12", 0)
	j.run("copy @/archive @/copy", 0)
	j.must(os.RemoveAll(filepath.Join(j.dir, "archive", "c")))
	j.run("copy @/copy @/archive --keep-daily 2", 0)
	j.backUp("--no-encryption --keep-daily 2", 0)
	j.run("backups @/archive -o wide", 0, "--keep-monthly 12", "no writer deletes the backups up to")
	j.run("prune @/archive --keep-daily 2 --yes", cli.ExitUsage, "--keep-monthly 12")
}
