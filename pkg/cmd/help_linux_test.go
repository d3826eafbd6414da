package cmd

import (
	"io"
	"strings"
	"testing"
	"unicode/utf8"

	"golang.org/x/sys/unix"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// at80Columns returns what a command line shows on a terminal.
func at80Columns(t *testing.T, line string) string {
	inner, outer := clitest.OpenTerminal(t)
	if err := unix.IoctlSetWinsize(int(outer.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 50, Col: 80}); err != nil {
		t.Fatal(err)
	}
	s, _, _ := clitest.NewSession(map[string]string{"NO_COLOR": "1"})
	s.Out = inner
	go func() {
		defer inner.Close()
		s.Execute(t.Context(), newRootCommand(s), strings.Fields(line))
	}()
	shown, _ := io.ReadAll(outer) // it ends with an error when the other end is closed
	return strings.ReplaceAll(string(shown), "\r", "")
}

func TestHelpFitsTwoScreensOf80Columns(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it shows each page of the help on a terminal")
	lines := []string{"options"}
	for path := range allCommands() {
		lines = append(lines, "help"+strings.TrimPrefix(path, "etcd"))
	}
	for i := 0; i < len(lines); i++ {
		page, rows := at80Columns(t, lines[i]), 0
		for line := range strings.SplitSeq(strings.TrimSuffix(page, "\n"), "\n") {
			rows += max(1, (utf8.RuneCountInString(line)+79)/80)
		}
		if rows < 3 || rows > 100 {
			t.Errorf("%s has %d rows:\n%s", lines[i], rows, page)
		}
		if next := nextPart.FindStringSubmatch(page); next != nil {
			lines = append(lines, next[1])
		}
	}
}
