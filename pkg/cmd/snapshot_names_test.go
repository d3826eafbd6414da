package cmd

import (
	"os"
	"strings"
	"testing"
)

// A name or a value may promise more than the command does.
func TestMisleadingSnapshotFlags(t *testing.T) {
	site := startFileSite(t)
	t.Chdir(t.TempDir())
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	site.backUp(t, nil, "-f", "s.db", "--recipient", site.identity.Recipient().String())
	backup := "backup " + strings.Join(site.reach, " ")
	for _, test := range []struct {
		line string
		code int
		says string
	}{
		{"export s.db -f -", 2, "can't write to standard output"},
		{backup + " --cluster-uid=", 2, "--cluster-uid is empty"},
		{backup + " --rate banana", 2, "--rate"},
		{backup + " --keep-last 0", 0, "--keep-last is no rule"},
		{backup + " cron/ --keep-last 2", 1, "cron/ is a folder"},
		{backup + " -f .", 1, ". is a folder"},
	} {
		if code, _, stderr := upkeep(t.Context(), test.line, nil); code != test.code || !strings.Contains(stderr, test.says) {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s", test.line, code, test.code, test.says, stderr)
		}
	}
	if _, err := os.Stat("-"); err == nil {
		t.Error("there is a file with the name -")
	}
}
