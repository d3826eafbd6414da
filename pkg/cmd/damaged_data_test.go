package cmd

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
)

// The disk of the only member has zeroed a page inside a value, so every checksum of its backups is right.
func TestDamagedDataIsRestoredOnlyOnRequest(t *testing.T) {
	site := startFileSite(t)
	member := site.Members[0]
	etcdtest.Put(t, site.Open(0).Raw(), "large", strings.Repeat("v", 5*4096))
	member.Stop()
	path := filepath.Join(member.Dir, "member", "snap", "db")
	database, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for block := 0; block < len(database); block += 4096 {
		if bytes.HasPrefix(database[block:], bytes.Repeat([]byte("v"), 3*4096)) {
			clear(database[block+4096:][:4096])
		}
	}
	if err := os.WriteFile(path, database, 0o600); err != nil {
		t.Fatal(err)
	}
	member.Start()
	t.Chdir(t.TempDir())
	ends(t, cli.ExitError, slices.Concat([]string{"backup", "-f", "s.db"}, site.reach), "page of zeros")
	ends(t, cli.ExitError, slices.Concat(strings.Fields("backup --archive nas --archive-name a --no-encryption --scratch-dir ."), site.reach), "page of zeros")
	member.Stop()

	ends(t, cli.ExitDamaged, []string{"verify", "s.db", "--scratch-dir", "."}, "may have lost data")
	for _, line := range []string{
		"restore s.db --out-dir out",
		"restore s.db --dry-run --out-dir out",
		"restore --from-data-dir " + member.Dir + " --out-dir out",
		"restore --archive nas --latest --out-dir out",
		"export --from-file s.db -f out",
		"export --archive nas --latest -f out",
	} {
		output := ends(t, cli.ExitDamaged, strings.Fields(line), "1 value, such as large", "--overrule damaged-data")
		if _, err := os.Stat("out"); err == nil {
			t.Errorf("%s has written its result", line)
		}
		ends(t, cli.ExitOK, hinted(output))
		if err := os.RemoveAll("out"); err != nil {
			t.Fatal(err)
		}
	}
}
