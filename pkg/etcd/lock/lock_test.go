package lock

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/test/steady"
)

const patience = 20 * time.Second

var works = []Work{Defrag, Change, Restart, Recovery}

func start(t *testing.T, members int) (*etcdtest.Cluster, []etcd.Source) {
	t.Helper()
	t.Parallel()
	c := etcdtest.Start(t, members, etcdtest.Options{Plain: true, Configure: steady.Leader})
	return c, c.Sources()
}

func claim(t *testing.T, members []etcd.Source, w Work) *Lock {
	l := &Lock{Members: members, Work: w, Timeout: patience, Notice: func(string) {}}
	t.Cleanup(l.Leave)
	return l
}

func hold(t *testing.T, l *Lock) *Lock {
	t.Helper()
	if err := l.Hold(t.Context()); err != nil {
		t.Fatalf("%s: %v", l.Work, err)
	}
	return l
}

// impatient makes a claim that takes a holder for killed after a twentieth of a second.
func impatient(t *testing.T, members []etcd.Source, w Work) *Lock {
	l := claim(t, members, w)
	l.every = 10 * time.Millisecond
	return l
}

func wantHolder(t *testing.T, members []etcd.Source, want Work) {
	t.Helper()
	if h, err := Look(t.Context(), members, patience); err != nil || h.Work != want {
		t.Fatalf("the holder is %+v, want %q: %v", h, want, err)
	}
}

func TestEveryOrder(t *testing.T) {
	for _, first := range works {
		t.Run(first.String(), func(t *testing.T) {
			_, members := start(t, 1)
			holder := hold(t, claim(t, members, first))
			for _, second := range works {
				l := claim(t, members, second)
				switch err := l.Hold(t.Context()); {
				case first == Recovery && second == Recovery: // two nodes
					if err != nil {
						t.Errorf("another node of the recovery: %v", err)
					}
					l.Leave()
				case !errors.Is(err, ErrHeld) || !strings.Contains(err.Error(), first.String()+" (if it was killed, the lock ends in "):
					t.Errorf("%s too: %v", second, err)
				}
				l.Release(t.Context())
				hold(t, holder)
			}
			// This is how the defrag of 55795600 takes the lock.
			if err := members[0].Client.GrantLease(t.Context(), 0x6b75626563746c65, 2*time.Minute); !errors.Is(err, rpctypes.ErrLeaseExist) {
				t.Errorf("the released defrag: %v", err)
			}
			holder.Release(t.Context())
			wantHolder(t, members, 0)
		})
	}
}

func TestReleasedDefragHoldsTheLock(t *testing.T) {
	_, members := start(t, 1)
	if err := members[0].Client.GrantLease(t.Context(), 0x6b75626563746c65, 2*time.Minute); err != nil {
		t.Fatal(err)
	}
	if err := claim(t, members, Restart).Hold(t.Context()); !errors.Is(err, ErrHeld) || !strings.Contains(err.Error(), Defrag.String()) {
		t.Error(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	if impatient(t, members, Recovery).Hold(ctx) == nil {
		t.Error("a recovery took the lock over between two of its renewals")
	}
}

// What a killed command began may go on, so only the same command and a recovery take its lock over.
func TestKilledHolder(t *testing.T) {
	_, members := start(t, 1)
	for _, killed := range []Work{Change, Restart} {
		for _, next := range works {
			holder := hold(t, claim(t, members, killed))
			holder.Leave()
			holder.Release(t.Context())
			l := impatient(t, members, next)
			if err := l.Hold(t.Context()); errors.Is(err, ErrHeld) == (next == killed || next == Recovery) {
				t.Errorf("%q after a killed %q: %v", next, killed, err)
			}
			l.Leave()
			if err := members[0].Client.RevokeLease(t.Context(), ID); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// A command that was only silent neither goes on, nor releases its successor's lock.
func TestSilentHolder(t *testing.T) {
	_, members := start(t, 1)
	silent := claim(t, members, Restart)
	silent.every, silent.Longer = time.Hour, 90500*time.Millisecond
	hold(t, hold(t, silent))
	next := impatient(t, members, Restart)
	next.Longer = silent.Longer
	hold(t, next)
	silent.Release(t.Context())
	if err := silent.Hold(t.Context()); !errors.Is(err, ErrLost) {
		t.Errorf("the first command: %v", err)
	}
	hold(t, next)
}

// The next command's lease looks the same as one that expired while the machine slept.
func TestHolderThatSlept(t *testing.T) {
	_, members := start(t, 1)
	slept := claim(t, members, Defrag)
	slept.every = time.Hour
	hold(t, slept)
	if err := members[0].Client.RevokeLease(t.Context(), ID); err != nil { // like an expiry
		t.Fatal(err)
	}
	next := hold(t, claim(t, members, Defrag))
	slept.renewed = time.Now().Round(0).Add(-slept.ttl)
	if err := slept.Hold(t.Context()); !errors.Is(err, ErrLost) {
		t.Errorf("the lock that ended is held: %v", err)
	}
	slept.Release(t.Context())
	hold(t, next)
}

func TestOnlyMemberRestarts(t *testing.T) {
	c, members := start(t, 1)
	l := hold(t, impatient(t, members, Restart))
	c.Members[0].Stop()
	hold(t, l)
	c.Members[0].Start()
	wantHolder(t, c.Sources(), Restart)
	hold(t, l).Release(t.Context())
	wantHolder(t, c.Sources(), 0)
}

// A lock from before an alarm still counts, and without one the command goes on.
func TestAlarms(t *testing.T) {
	for _, alarm := range []pb.AlarmType{pb.AlarmType_NOSPACE, pb.AlarmType_CORRUPT} {
		t.Run(alarm.String(), func(t *testing.T) {
			c, members := start(t, 1)
			first := claim(t, members, Defrag)
			if alarm == pb.AlarmType_NOSPACE { // a corrupt etcd revokes no lease
				hold(t, first)
			}
			c.RaiseAlarm(c.Members[0].ID(), alarm)
			var notices []string
			l := claim(t, members, Change)
			l.Notice = func(text string) { notices = append(notices, text) }
			if err := l.Hold(t.Context()); errors.Is(err, ErrHeld) != (alarm == pb.AlarmType_NOSPACE) {
				t.Errorf("beside the first command: %v", err)
			}
			first.Release(t.Context())
			if hold(t, hold(t, l)); len(notices) != 1 {
				t.Errorf("the notices are %q", notices)
			}
		})
	}
}

// A member that hangs doesn't prevent the renewal, however long the timeout is.
func TestRenewalPastAMemberThatHangs(t *testing.T) {
	c, members := start(t, 3)
	line := etcdtest.NewLine(c.Members[0].Addr())
	endpoint := c.Members[0].Endpoint()
	endpoint.Dial = line.Dial
	members[0].Client = c.OpenWith(endpoint, etcd.Options{})
	l := claim(t, members, Defrag)
	l.Timeout, l.every = time.Hour, time.Hour
	was := hold(t, l).renewed
	line.Hold()
	defer line.Release()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := l.Hold(ctx); err != nil || ctx.Err() != nil || !l.renewed.After(was) {
		t.Errorf("not renewed: %v, %v", err, ctx.Err())
	}
}

func TestReleaseAfterAnInterrupt(t *testing.T) {
	_, members := start(t, 1)
	ctx, cancel := context.WithCancel(t.Context())
	l := claim(t, members, Defrag)
	if err := l.Hold(ctx); err != nil {
		t.Fatal(err)
	}
	cancel()
	l.Release(ctx)
	wantHolder(t, members, 0)
}
