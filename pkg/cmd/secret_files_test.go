package cmd

import (
	"bytes"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// filesHere returns the content of each file in the current folder.
func filesHere(t *testing.T) map[string]string {
	t.Helper()
	entries, err := os.ReadDir(".")
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for _, entry := range entries {
		content, err := os.ReadFile(entry.Name())
		if err != nil {
			t.Fatal(err)
		}
		files[entry.Name()] = string(content)
	}
	return files
}

// Whatever shows that the user expects encryption, a plain file takes --no-encryption.
func TestNoPlainFileWhereEncryptionIsExpected(t *testing.T) {
	site := startFileSite(t)
	site.setCluster(t, ownUID)
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	key, archive := site.identity.Recipient().String(), t.TempDir()
	site.backUp(t, nil, "--archive", archive, "--archive-name", "a", "--recipient", key)
	plain, _ := site.backUp(t, nil, "-f", "-")
	backup := "backup " + strings.Join(site.reach, " ")
	fromArchive := "export --latest --archive " + archive + " --identity " + site.keyFile
	fromFile := "export --from-file " + writeTemp(t, []byte(plain))
	for _, test := range []struct{ before, line string }{
		{"", backup + " -f s.db.age"},
		{"", backup + " s.AGE.tmp"},
		{"", backup + " -f s.db.gpg"},
		{"-f s.db", backup + " -f s.db --overwrite"},
		{"--keep-last 1", backup + " --keep-last 1"},
		{"", fromArchive + " -f s.age"},
		{"", fromArchive + " -f s.age --bump-revision 100"},
		{"", fromFile + " -f s.age"},
		{"", fromFile + " -f s.age --bump-revision 100"},
	} {
		for _, way := range []struct {
			flag, variable string
			refused, plain bool
		}{
			{refused: true}, {flag: "--recipient=" + key}, {variable: key}, {flag: "--no-encryption", variable: key, plain: true},
		} {
			t.Chdir(t.TempDir())
			if test.before != "" {
				site.backUp(t, nil, append(strings.Fields(test.before), "--recipient", key)...)
				site.setCluster(t, ownUID) // the next name has another revision
			}
			before := filesHere(t)
			code, _, stderr := runIn(t, map[string]string{cli.RecipientEnv: way.variable}, strings.Fields(test.line+" "+way.flag)...)
			if way.refused {
				if code != cli.ExitUsage || !maps.Equal(before, filesHere(t)) || !strings.Contains(stderr, "--no-encryption") {
					t.Errorf("%s: code %d\n%s", test.line, code, stderr)
				}
				continue
			}
			name, content := onlyFile(t, ".")
			if code != 0 || bytes.Contains(content, []byte(plainSecret)) != way.plain {
				t.Errorf("%s, %+v: code %d\n%s", test.line, way, code, stderr)
			}
			if code, _, stderr := runIn(t, nil, "verify", name, "--identity", site.keyFile); code != 0 {
				t.Errorf("%s, %+v: %s", test.line, way, stderr)
			}
		}
	}
}

func TestRedirectedSnapshotIsGuardedLikeANamedOne(t *testing.T) {
	t.Parallel()
	needs.Unix(t, "file modes")
	site := startFileSite(t)
	for name, refused := range map[string]bool{"s.db": false, "s.db.age": runtime.GOOS == "linux"} {
		out, err := os.Create(filepath.Join(t.TempDir(), name))
		if err != nil {
			t.Fatal(err)
		}
		defer out.Close()
		if err := out.Chmod(0o644); err != nil {
			t.Fatal(err)
		}
		s, _, stderr := clitest.NewSession(nil)
		s.Out = out
		code := s.Execute(t.Context(), newRootCommand(s), slices.Concat([]string{"backup", "-f", "-"}, site.reach))
		info, err := out.Stat()
		if err != nil {
			t.Fatal(err)
		}
		if (code != 0) != refused || (info.Size() == 0) != refused || info.Mode() != 0o600 {
			t.Errorf("%s: code %d, %d bytes, mode %v\n%s", name, code, info.Size(), info.Mode(), stderr)
		}
	}
}

func TestSnapshotFileKeepsToTheRate(t *testing.T) {
	t.Parallel()
	site := startFileSite(t)
	plain, _ := site.backUp(t, nil, "-f", "-")
	var report struct{ Duration float64 }
	stdout, _ := site.backUp(t, nil, "-f", filepath.Join(t.TempDir(), "s.db"), "--rate", strconv.Itoa(len(plain)/2), "-o", "json")
	if err := json.Unmarshal([]byte(stdout), &report); err != nil || report.Duration < 0.5 { // the first half needs no wait
		t.Errorf("%v: %s", err, stdout)
	}
}
