package property

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// minutes makes the given number of changes, one a minute, with the only writer's clock off by
// the given amount.
func (s *simulated) minutes(n int, offset time.Duration) {
	s.writers[0].offset = offset
	for range n {
		s.now = s.now.Add(time.Minute)
		s.change()
	}
}

// TestStateOfATime: there is one change per minute from noon on, so revision 30 is from 12:30.
func TestStateOfATime(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it writes and syncs many files")
	year := 365 * 24 * time.Hour
	for _, test := range []struct {
		name string
		live func(s *simulated)
		want segment.Revision
		err  error
	}{
		{"right clocks", func(s *simulated) { s.minutes(100, 0) }, 30, nil},
		{"a base whose clock was two hours behind", func(s *simulated) {
			s.minutes(60, 0)
			s.writers[0].offset = -2 * time.Hour
			s.base(s.writers[0])
			s.minutes(40, 0)
		}, 30, nil},
		{"a base whose clock was two hours ahead", func(s *simulated) {
			s.minutes(20, 0)
			s.writers[0].offset = 2 * time.Hour
			s.base(s.writers[0])
			s.minutes(80, 0)
		}, 30, nil},
		{"a clock that is a year ahead from 13:00 on", func(s *simulated) {
			s.minutes(60, 0)
			s.minutes(40, year)
		}, 30, nil},
		{"a clock that was a year ahead at 12:10", func(s *simulated) {
			s.minutes(12, 0)
			s.minutes(2, year)
			s.minutes(86, 0)
		}, 30, nil},
		{"a clock that was an hour ahead at 12:12: 12:30 is after 12:12, and 13:13 is not", func(s *simulated) {
			s.minutes(12, 0)
			s.minutes(12, time.Hour)
			s.minutes(76, 0)
		}, 0, archive.ErrClocks},
		{"a clock that is two hours behind from 13:00 on", func(s *simulated) {
			s.minutes(60, 0)
			s.minutes(100, -2*time.Hour)
		}, 0, archive.ErrClocks},
		{"a clock that was two hours behind from 12:20 to 12:40", func(s *simulated) {
			s.minutes(20, 0)
			s.minutes(20, -2*time.Hour)
			s.minutes(60, 0)
		}, 0, archive.ErrClocks},
		{"a clock that is still behind", func(s *simulated) {
			s.minutes(20, 0)
			s.minutes(20, -time.Hour)
		}, 0, archive.ErrClocks},
		{"a clock that was behind from the first base on", func(s *simulated) {
			s.made = append(s.made, s.now)
			s.base(s.writers[0])
			s.minutes(45, -time.Hour)
			s.minutes(20, 0)
		}, 0, archive.ErrClocks},
		{"a clock that was behind until the end of a segment", func(s *simulated) {
			s.minutes(20, 0)
			s.minutes(24, -2*time.Hour)
			s.minutes(60, 0)
		}, 0, archive.ErrClocks},
		{"a clock that was two hours behind from 12:10 to 12:20", func(s *simulated) {
			s.minutes(10, 0)
			s.minutes(10, -2*time.Hour)
			s.minutes(60, 0)
		}, 30, nil},
		{"a clock that was wrong until 12:12, and a time before", func(s *simulated) {
			s.minutes(12, -year)
			s.minutes(88, 0)
		}, 30, nil},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := newSimulated(t, rand.New(rand.NewPCG(1, 1)), 1)
			asked := s.now.Add(30*time.Minute + time.Second)
			test.live(s)
			s.flush(s.writers[0])
			s.writers[0].offset = 0
			s.base(s.writers[0])
			plan, err := archive.Plan(t.Context(), s.archive, s.contents(), archive.When{Time: asked, Now: s.now})
			if !errors.Is(err, test.err) || err == nil && plan.Revision != test.want {
				t.Errorf("plan %+v, %v, want revision %d, %v", plan, err, test.want, test.err)
			}
		})
	}
}

// TestDamageAfterTheMoment: a revision is found by time even if everything after it is damaged.
func TestDamageAfterTheMoment(t *testing.T) {
	s := newSimulated(t, rand.New(rand.NewPCG(1, 1)), 1)
	s.minutes(1, 0)
	s.base(s.writers[0])
	asked := s.now.Add(4*time.Minute + time.Second)
	s.minutes(120, 0)
	s.flush(s.writers[0])
	segments, err := filepath.Glob(filepath.Join(s.dir, "clocks", "main", string(s.line.ID), "seg-*"))
	if err != nil || len(segments) < 5 {
		t.Fatalf("segments %v, %v", segments, err)
	}
	for _, path := range segments[1:] {
		if err := os.WriteFile(path, make([]byte, 400), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	plan, err := archive.Plan(t.Context(), s.archive, s.contents(), archive.When{Time: asked, Now: s.now})
	if err != nil || plan.Revision != 5 {
		t.Errorf("%+v, %v, want revision 5", plan, err)
	}
}

// TestDamageBesideTheMoment: a segment whose name covers the time is damaged or planted. The
// revision is still found if other segments contain it; otherwise the error is about the damage.
func TestDamageBesideTheMoment(t *testing.T) {
	s := newSimulated(t, rand.New(rand.NewPCG(1, 1)), 1)
	s.minutes(1, 0)
	s.base(s.writers[0])
	asked := s.now.Add(40*time.Minute + time.Second)
	s.minutes(120, 0)
	s.flush(s.writers[0])
	planted := segment.Name{First: 1, Last: 1 << 40, Time: s.now, Writer: 9}
	folder := filepath.Join(s.dir, "clocks", "main", string(s.line.ID))
	if err := os.WriteFile(filepath.Join(folder, planted.String()), make([]byte, 400), 0o600); err != nil {
		t.Fatal(err)
	}
	plan, err := archive.Plan(t.Context(), s.archive, s.contents(), archive.When{Time: asked, Now: s.now})
	if err != nil || plan.Revision != 41 {
		t.Errorf("%+v, %v, want revision 41", plan, err)
	}
	for _, one := range s.contents().Segments {
		if one.Name != planted && one.First <= 41 && 41 <= one.Last {
			if err := os.WriteFile(filepath.Join(folder, one.String()), make([]byte, 400), 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	if plan, err := archive.Plan(t.Context(), s.archive, s.contents(), archive.When{Time: asked, Now: s.now}); !errors.Is(err, store.ErrDamaged) {
		t.Errorf("with no other segment: %+v, %v, want %v", plan, err, store.ErrDamaged)
	}
}

// TestKeepWithinAfterAWrongClock: there are a base and ten changes per day, and one clock was wrong
// once.
func TestKeepWithinAfterAWrongClock(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it writes and syncs many files")
	for _, offset := range []time.Duration{0, 365 * 24 * time.Hour, -365 * 24 * time.Hour, 8 * 24 * time.Hour, -8 * 24 * time.Hour} {
		t.Run(offset.String(), func(t *testing.T) {
			s := newSimulated(t, rand.New(rand.NewPCG(1, 1)), 1)
			for day := range 30 {
				s.writers[0].offset = 0
				s.change()
				if day == 20 {
					s.writers[0].offset = offset
				}
				s.base(s.writers[0])
				s.writers[0].offset = 0
				for range 9 {
					s.now = s.now.Add(2 * time.Hour)
					s.change()
				}
				s.flush(s.writers[0])
				s.now = s.now.Add(6 * time.Hour)
			}
			before := s.contents()
			p := store.PlanPruning([]*store.Contents{before}, store.Keep{Within: 14 * 24 * time.Hour}, s.now)[0]
			if err := s.archive.Prune(t.Context(), p); err != nil {
				t.Fatal(err)
			}
			after := s.contents()
			for i, made := range s.made {
				if _, err := after.Chain(segment.Revision(i + 1)); err != nil && s.now.Sub(made) < 14*24*time.Hour {
					t.Fatalf("revision %d of %s ago is gone: %v", i+1, s.now.Sub(made), err)
				}
			}
			if len(after.Bases) > 24 {
				t.Errorf("of %d bases %d are left: nothing was pruned", len(before.Bases), len(after.Bases))
			}
		})
	}
}

// TestPruneByAClockAhead: the writer prunes its own folder, so one wrong clock dates everything.
func TestPruneByAClockAhead(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it writes and syncs many files")
	s := newSimulated(t, rand.New(rand.NewPCG(1, 1)), 1)
	s.now = s.now.AddDate(10, 0, 0) // later than the files' own times
	for day := range 40 {
		if s.now = s.now.AddDate(0, 0, 1); day == 20 {
			s.now = s.now.AddDate(1, 0, 0)
		}
		s.change()
		s.flush(s.writers[0])
		s.base(s.writers[0])
		if err := s.archive.Prune(t.Context(), store.PlanPruning([]*store.Contents{s.contents()}, store.Keep{Within: 14 * 24 * time.Hour}, s.now)[0]); err != nil {
			t.Fatal(err)
		}
		if left := len(s.contents().Bases); left < min(day+1, 15) || left > 17 {
			t.Fatalf("on day %d, %d bases are left", day, left)
		}
	}
}

// TestSegmentThatUnpacksToTooMuch: a small segment contains more versions of one key than history keeps in memory.
func TestSegmentThatUnpacksToTooMuch(t *testing.T) {
	t.Parallel()
	needs.Time(t, "its input is large")
	s := newSimulated(t, rand.New(rand.NewPCG(1, 1)), 1)
	s.value = make([]byte, 12<<20)
	s.minutes(12, 0)
	if _, err := past.FindArchivedDeletion(t.Context(), s.archive, s.contents(), "k", false, false, nil, t.TempDir()); !errors.Is(err, past.ErrTooMany) {
		t.Errorf("%v, want %v", err, past.ErrTooMany)
	}
}

// TestIgnoredBaseKeepsItsChanges: the oldest base is dated in the future, and lies in the middle of a segment.
func TestIgnoredBaseKeepsItsChanges(t *testing.T) {
	t.Parallel()
	s := newSimulated(t, rand.New(rand.NewPCG(1, 1)), 1)
	s.floor = func(last segment.Revision) segment.Revision { return last }
	for day := range 5 {
		if s.minutes(17, 0); day == 0 {
			s.writers[0].offset = 365 * 24 * time.Hour
		}
		s.base(s.writers[0])
		s.stamp()
		s.now = s.now.AddDate(0, 0, 1)
	}
	s.flush(s.writers[0])
	s.stamp()
	s.prune(14 * 24 * time.Hour) // checks that every revision can still be restored
}
