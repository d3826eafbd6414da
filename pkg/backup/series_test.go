package backup

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

const day = 24 * time.Hour

var start = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

func nameOf(uid string, revision int, at time.Time) string {
	return "etcd-main-" + at.Format("20060102T150405Z") + markSeries(Identity{ClusterID: 1, KubeSystemUID: uid, Revision: int64(revision)}) + ".db"
}

// write creates a file of 10 bytes, and returns its path.
func write(t *testing.T, dir, name string, at time.Time) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, make([]byte, 10), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Chtimes(path, at, at); err != nil {
		t.Fatal(err)
	}
	return path
}

func prune(t *testing.T, path string, rules store.Keep) prunedSeries {
	t.Helper()
	result, err := pruneSeries(path, rules)
	if err != nil {
		t.Error(err)
	}
	return result
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// A job runs every six hours, 20 times. The last run is at 06:00.
func TestRules(t *testing.T) {
	for rules, want := range map[store.Keep][]int{
		{Last: 1}:                {19},
		{Last: 3}:                {17, 18, 19},
		{Within: 12 * time.Hour}: {16, 17, 18, 19},
		{Hourly: 2}:              {18, 19},
		{Daily: 3}:               {13, 17, 19},
		{Last: 2, Weekly: 2}:     {13, 18, 19},
		{MaxSize: 25}:            {18, 19},
		{Last: 5, MaxSize: 1}:    {19},
	} {
		dir := t.TempDir()
		var paths []string
		for i := range 20 {
			at := start.Add(time.Duration(i) * 6 * time.Hour)
			paths = append(paths, write(t, dir, nameOf("a", 5+i, at), at))
			prune(t, paths[i], rules)
		}
		var left []int
		for i, path := range paths {
			if exists(path) {
				left = append(left, i)
			}
		}
		if !slices.Equal(left, want) {
			t.Errorf("%+v keeps %v, want %v", rules, left, want)
		}
	}
}

func TestOnlyItsOwnFilesAreDeleted(t *testing.T) {
	dir, now := t.TempDir(), start.Add(9*day)
	old := nameOf("a", 1, start)
	goes := []string{old, old + ".age"}
	later := []string{nameOf("a", 99, start), nameOf("a", 2, now.Add(day))}
	others := []string{nameOf("b", 1, start), "etcd-main-20260101T120000Z.db"}
	stays := slices.Concat(later, others, []string{
		"snapshot.db", old + ".gz", "copy-" + old, "etcd-events" + old[len("etcd-main"):], "." + old + ".1.part",
	})
	for _, name := range slices.Concat(goes, stays) {
		write(t, dir, name, start)
	}
	link := nameOf("a", 4, start)
	if err := os.Mkdir(filepath.Join(dir, link), 0o700); err != nil {
		t.Fatal(err)
	}
	got := prune(t, write(t, dir, nameOf("a", 10, now), now), store.Keep{Last: 1})
	if want := (prunedSeries{Deleted: goes, Bytes: 20, Later: later, Others: others}); fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("got  %v\nwant %v", got, want)
	}
	for _, name := range append(stays, link) {
		if !exists(filepath.Join(dir, name)) {
			t.Errorf("%s is gone", name)
		}
	}
}

// Jobs overlap, and their clocks jump by minutes or years. The last backups stay all the same.
func TestClocksAndOverlappingJobsLoseNothing(t *testing.T) {
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 0))
		dir, rules := t.TempDir(), store.Keep{Last: 1 + random.IntN(3), Daily: random.IntN(3)}
		var paths []string
		for len(paths) < 15 {
			first := len(paths)
			for range 1 + random.IntN(3) {
				wrong := []time.Duration{0, 0, 0, time.Minute, day, 3000 * day}[random.IntN(6)] * time.Duration(1-2*random.IntN(2))
				at := start.Add(time.Duration(len(paths))*time.Hour + wrong)
				paths = append(paths, write(t, dir, nameOf("a", len(paths), at), at))
			}
			var jobs sync.WaitGroup
			for _, path := range paths[first:] {
				jobs.Go(func() { prune(t, path, rules) })
			}
			jobs.Wait()
			for _, path := range paths[max(0, len(paths)-rules.Last):] {
				if !exists(path) {
					t.Fatalf("seed %d: %+v has deleted %s", seed, rules, path)
				}
			}
		}
	}
}

func TestClockThatJumpsAheadAgesNothing(t *testing.T) {
	dir := t.TempDir()
	for i := range 10 {
		at := start.Add(time.Duration(i) * time.Hour)
		if i >= 6 {
			at = at.Add(3000 * day)
		}
		if got := prune(t, write(t, dir, nameOf("a", i, at), at), store.Keep{Within: day}); got.Deleted != nil {
			t.Errorf("backup %d has deleted %v", i, got.Deleted)
		}
	}
}

func TestBackupsAgeIfSeveralNodesTakeThemAtOnce(t *testing.T) {
	for nodes := 1; nodes <= 9; nodes++ {
		dir := t.TempDir()
		for i := range 12 * nodes {
			at := start.AddDate(0, 0, i/nodes).Add(time.Duration(i%nodes) * time.Second)
			prune(t, write(t, dir, nameOf("a", i+1, at), at), store.Keep{Within: 2 * day})
		}
		if left, _ := os.ReadDir(dir); len(left) < 2*nodes || len(left) > 5*nodes {
			t.Errorf("%d files of %d nodes are left", len(left), nodes)
		}
	}
}
