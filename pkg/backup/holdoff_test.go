package backup

import (
	"slices"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

func TestHoldOffIsShort(t *testing.T) {
	for unfinished, want := range map[int]time.Duration{0: 0, 1: time.Minute, 100: 4 * time.Minute} {
		contents := &store.Contents{UncommittedMarks: slices.Repeat([]store.Mark{{Time: time.Now()}}, unfinished)}
		s := &session{options: ArchiveOptions{Every: 24 * time.Hour}.withDefaults(), tip: &tip{contents: contents}}
		if got := s.holdOff(); got != want {
			t.Errorf("after %d unfinished bases it waits %s, want %s", unfinished, got, want)
		}
	}
}

func TestFirstRestartIsNoCrash(t *testing.T) {
	for _, test := range []struct {
		restarts  int
		age, want time.Duration
	}{{1, 0, 0}, {1, time.Minute, time.Minute}, {2, 0, time.Minute}} {
		s := newSession(ArchiveOptions{Every: time.Hour, ScratchDir: t.TempDir(), Random: func() uint32 { return 1 }})
		s.restarts, s.tip = test.restarts, &tip{contents: &store.Contents{UncommittedMarks: []store.Mark{{Time: time.Now().Add(-test.age)}}}}
		if got := s.holdOff(); got != test.want {
			t.Errorf("%+v: it waits %s", test, got)
		}
	}
}
