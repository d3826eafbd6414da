package source

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
	"github.com/kubectl-etcd/kubectl-etcd/test/stored"
)

// A second agent adds its location to the key file, and that stays when the agent is removed.
func TestFindTakesTheArchiveThatGoesFurthest(t *testing.T) {
	needs.Unix(t, "the owners of folders")
	now := time.Now()
	archive := func(revision int64, age time.Duration) string {
		return stored.Archive{Name: "prod", Cluster: "prod", Revision: revision, Time: now.Add(-age)}.Write(t, t.TempDir())
	}
	live, recent, dead, earlier := archive(30, 0), archive(20, time.Hour), archive(10, 2*time.Hour), archive(900, 9*time.Hour)
	away := filepath.Join(t.TempDir(), "unmounted")
	for name, test := range map[string]struct {
		noted []string
		want  string // empty for a refusal
	}{
		"the last one is dead":           {[]string{recent, dead}, recent},
		"moved":                          {[]string{dead, recent}, recent},
		"moved back":                     {[]string{recent, dead, recent}, recent},
		"the first can't be read":        {[]string{away, recent}, ""},
		"the last can't be read":         {[]string{recent, away}, ""},
		"one is written right now":       {[]string{live, away}, live},
		"a restore lowered the revision": {[]string{earlier, recent}, ""},
	} {
		var noted []string
		for _, location := range test.noted {
			noted = append(noted, "prod "+location)
		}
		file, _ := keyNaming(t, noted...)
		said := ""
		a, err := FindArchive(t.Context(), Spec{Archive: Archive{Identities: []string{file}}, Warn: func(w warning.Warning) { said += w.String() }})
		if a.Location != test.want || errors.As(err, new(*SeveralFoundError)) != (test.want == "") {
			t.Errorf("%s: %q, want %q: %v", name, a.Location, test.want, err)
		}
		if err == nil && !strings.Contains(said, "also names another location") {
			t.Errorf("%s: %s", name, said)
		}
	}
}

func TestCheckClock(t *testing.T) {
	for text, dateless := range map[string]bool{"605s": true, "11:03": true, "2026-07-25T11:00:00Z": false, "17": false} {
		m, err := ParseMoment(text, noon)
		if err != nil {
			t.Fatal(err)
		}
		for ahead, differs := range map[time.Duration]bool{0: false, -50 * time.Second: false, -10 * time.Minute: true, 2 * time.Minute: true} {
			if err := m.CheckClock(ahead); errors.As(err, new(*UnclearTimeError)) != (dateless && differs) {
				t.Errorf("%s, with a clock that is %s ahead: %v", text, ahead, err)
			}
		}
	}
}
