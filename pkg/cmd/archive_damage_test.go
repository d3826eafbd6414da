package cmd

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Whichever object of the newer timeline is lost, --latest doesn't silently give the older one.
func TestLatestBesideALostObject(t *testing.T) {
	for _, pattern := range []string{"timeline.json", "*.info", "*.zst"} {
		for how, lose := range map[string]func(string) error{"missing": os.Remove, "empty": func(path string) error { return os.Truncate(path, 0) }} {
			a, ids := twoHistories(t)
			paths, _ := filepath.Glob(filepath.Join(a.Location(), string(ids[1]), pattern))
			if err := lose(paths[0]); err != nil {
				t.Fatal(err)
			}
			s, _, stderr := testSession(nil)
			f := archiveFlags{location: strings.TrimSuffix(a.Location(), "/c/main")}
			source, err := f.openSource(t.Context(), s, "", restore.When{Latest: true})
			var usage *usageError
			var told bool
			switch {
			case pattern == "timeline.json":
				told = errors.As(err, &usage) && strings.Contains(err.Error(), string(ids[1]))
			case pattern == "*.info" && how == "missing": // like an upload that is still running
				told = err == nil && source.close() == nil && strings.Contains(stderr.String(), "warning: timeline "+string(ids[1]))
			default:
				told = errors.Is(err, store.ErrDamaged)
			}
			if !told {
				t.Errorf("%s is %s: %v\n%s", pattern, how, err, stderr)
			}
		}
	}
}

func TestLatestBesideAnEmptyTimeline(t *testing.T) {
	for opened, warns := range map[time.Duration]bool{time.Hour: true, -time.Hour: false} {
		a, ids := twoHistories(t)
		if err := os.RemoveAll(filepath.Join(a.Location(), string(ids[1]))); err != nil {
			t.Fatal(err)
		}
		f := archiveFlags{location: strings.TrimSuffix(a.Location(), "/c/main")}
		older, _, err := f.history(t.Context(), a)
		if err != nil {
			t.Fatal(err)
		}
		_, at := older.Latest()
		empty := store.Timeline{ID: ids[1], Opened: at.Add(opened), Reason: store.Fork, Parent: ids[0], Identity: older.Timeline.Identity}
		if err := a.OpenTimeline(t.Context(), empty); err != nil {
			t.Fatal(err)
		}
		s, _, stderr := testSession(nil)
		source, err := f.openSource(t.Context(), s, "", restore.When{Latest: true})
		if err != nil || source.close() != nil || strings.Contains(stderr.String(), "warning: timeline "+string(ids[1])) != warns {
			t.Errorf("opened %s after the newest state: %v\n%s", opened, err, stderr)
		}
	}
}
