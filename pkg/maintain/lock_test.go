package maintain

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/lock"
	"github.com/kubectl-etcd/kubectl-etcd/test/steady"
)

func lockedFor(t *testing.T, m Members) time.Duration {
	t.Helper()
	holder, _ := lock.Look(t.Context(), m, patience)
	return holder.Left
}

// While one run continues, no other can start, through any member; afterwards it can.
func TestDefragKeepsOthersAway(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 3, etcdtest.Options{Plain: true, Configure: steady.Leader})
	fragment(t, c, 64)
	m := membersOf(c)
	plan := planOf(t, m, DefragOptions{})
	ctx, cancel := context.WithCancel(t.Context())
	tried := 0
	report, err := Defrag(ctx, m, plan, DefragRun{Timeout: patience, OnEvent: func(e DefragEvent) {
		if e.Phase != PhaseBegins {
			return
		}
		tried++
		others := slices.Clone(m)
		slices.Reverse(others)
		if second, err := Defrag(t.Context(), others, plan, DefragRun{Timeout: patience}); !errors.Is(err, ErrLocked) || len(second.Members) > 0 {
			t.Errorf("a second run at step %d: %v, %+v", e.Number, err, second)
		}
		if left := lockedFor(t, m); left < time.Minute || left > 2*time.Minute {
			t.Errorf("at step %d the lock lasts %s", e.Number, left)
		}
		if e.Number == 2 {
			cancel() // the run ends after this member, and releases the lock
		}
	}})
	if tried != 2 || !errors.Is(err, context.Canceled) || len(report.Members) != 2 || report.Unlocked != "" {
		t.Errorf("%d steps, %v, %+v", tried, err, report)
	}
	if left := lockedFor(t, m); left != 0 {
		t.Errorf("the lock lasts %s after its run", left)
	}
	if report, err := Defrag(t.Context(), m, planOf(t, m, DefragOptions{}), DefragRun{Timeout: patience}); err != nil || !report.Done {
		t.Errorf("the next run: %v, %+v", err, report)
	}
}

// A run whose lock has ended starts no further step.
func TestDefragEndsWithoutItsLock(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 3, etcdtest.Options{Plain: true, Configure: steady.Leader})
	fragment(t, c, 64)
	m := membersOf(c)
	report, err := Defrag(t.Context(), m, planOf(t, m, DefragOptions{}), DefragRun{Timeout: patience, OnEvent: func(e DefragEvent) {
		if e.Phase == PhaseBegins {
			if err := m[0].Client.RevokeLease(t.Context(), lock.ID); err != nil {
				t.Error(err)
			}
		}
	}})
	if !errors.Is(err, ErrUnready) || !errors.Is(err, lock.ErrLost) || len(report.Members) != 1 {
		t.Errorf("%v, %+v", err, report)
	}
}

// With one of three members removed and one paused by a defragmentation, there would be no quorum.
func TestLockKeepsTheMembers(t *testing.T) {
	t.Parallel()
	m := membersOf(etcdtest.Start(t, 3, etcdtest.Options{Plain: true, Configure: steady.Leader}))
	l := &lock.Lock{Members: m, Work: lock.Defrag, Timeout: patience}
	if err := l.Hold(t.Context()); err != nil {
		t.Fatal(err)
	}
	plan := planRemove(look(t, m), found(t, look(t, m), "b"))
	report, err := ChangeMembers(t.Context(), m, plan, MemberRun{Timeout: patience})
	l.Release(t.Context())
	if !errors.Is(err, ErrUnready) || len(report.Done) > 0 {
		t.Fatalf("%+v: %v", report, err)
	}
	must(t, m, plan, 0)
}

// Every change of the members holds the lock while it runs, and no longer.
func TestChangeKeepsOthersAway(t *testing.T) {
	t.Parallel()
	m := membersOf(etcdtest.Start(t, 3, etcdtest.Options{Plain: true, Configure: steady.Leader}))
	plan := planMove(look(t, m), nil)
	var second error
	_, err := ChangeMembers(t.Context(), m, plan, MemberRun{Timeout: patience, OnEvent: func(e MemberEvent) {
		if !e.Done {
			_, second = Defrag(t.Context(), m, planOf(t, m, DefragOptions{Force: true}), DefragRun{Timeout: patience})
		}
	}})
	if err != nil || !errors.Is(second, ErrLocked) {
		t.Errorf("the change: %v; a defragmentation meanwhile: %v", err, second)
	}
	if left := lockedFor(t, m); left != 0 {
		t.Errorf("the lock lasts %s after its run", left)
	}
}
