//go:build tools

package maintain

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/lock"
	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
	"github.com/kubectl-etcd/kubectl-etcd/test/steady"
)

// throughEtcdctl returns members that have no client.
func throughEtcdctl(t *testing.T, c *etcdtest.Cluster) (m Members) {
	t.Helper()
	dir, err := binaries.Ensure(t.Context(), io.Discard, binaries.Etcd37)
	if err != nil {
		t.Fatal(err)
	}
	for _, member := range c.Members {
		m = append(m, etcd.Source{Name: member.Name, Reader: &etcd.Ctl{Run: func(ctx context.Context, args ...string) ([]byte, error) {
			var stderr bytes.Buffer
			run := exec.CommandContext(ctx, filepath.Join(dir, "etcdctl"), append([]string{"--endpoints", member.ClientURL}, args...)...)
			run.Stderr = &stderr
			out, err := run.Output()
			if err != nil {
				err = fmt.Errorf("%w: %s", err, &stderr)
			}
			return out, err
		}}})
	}
	return m
}

func TestToolEtcdctlMakesRoom(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 3, etcdtest.Options{Plain: true, Quota: 16 << 20, Configure: steady.Leader})
	m := throughEtcdctl(t, c)
	fillUp(t, c)
	plan := planOf(t, m, DefragOptions{Compact: true})
	report, err := Defrag(t.Context(), m, plan, DefragRun{Timeout: patience})
	if err != nil || !report.Moved || len(report.Disarmed) == 0 || report.Unlocked == "" {
		t.Fatalf("got %+v, %v", report, err)
	}
	for _, r := range report.Members {
		if r.After > 2*mib {
			t.Errorf("%+v", r)
		}
	}
	etcdtest.Put(t, c.Open(0).Raw(), "/again", "12:00")
}

func TestToolEtcdctlChangesMembers(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 3, etcdtest.Options{Plain: true, Configure: steady.Leader})
	m := throughEtcdctl(t, c)
	run := MemberRun{Timeout: patience}
	added, err := ChangeMembers(t.Context(), m, PlanAdd(look(t, m), NewMember{Name: "d", PeerURLs: []string{"http://127.0.0.1:1"}}), run)
	if err != nil || added.After.Learners != 1 {
		t.Fatalf("got %+v, %v", added, err)
	}
	overview := look(t, m)
	learner, _ := find(overview, added.Added.ID)
	if removed, err := ChangeMembers(t.Context(), m, planRemove(overview, learner), run); err != nil || removed.After.Learners != 0 {
		t.Fatalf("got %+v, %v", removed, err)
	}
}

// The two forms of the lock keep each other out.
func TestToolEtcdctlSharesTheLock(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	ways := []Members{membersOf(c), throughEtcdctl(t, c)}
	for i, first := range ways {
		for j, second := range ways {
			holder := &lock.Lock{Members: first, Work: lock.Defrag, Timeout: patience}
			if err := errors.Join(holder.Hold(t.Context()), holder.Hold(t.Context())); err != nil {
				t.Fatalf("%d: %v", i, err)
			}
			if err := (&lock.Lock{Members: second, Work: lock.Change, Timeout: patience}).Hold(t.Context()); !errors.Is(err, lock.ErrHeld) {
				t.Fatalf("%d after %d: %v", j, i, err)
			}
			if j == 1 { // as if it had expired
				leases, err := c.Open(0).Raw().Leases(t.Context())
				if err != nil || len(leases.Leases) != 1 {
					t.Fatalf("%+v, %v", leases, err)
				}
				if err := c.Open(0).RevokeLease(t.Context(), int64(leases.Leases[0].ID)); err != nil {
					t.Fatal(err)
				}
				if err := holder.Hold(t.Context()); !errors.Is(err, lock.ErrLost) {
					t.Errorf("%d, after its lease has ended: %v", i, err)
				}
			}
			holder.Release(t.Context())
		}
	}
}
