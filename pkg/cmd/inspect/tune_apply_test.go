package inspect

import (
	"context"
	"errors"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/lock"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune/rollout"
)

func TestApplyAsksWithoutTheLock(t *testing.T) {
	members := etcdtest.Start(t, 1, etcdtest.Options{Plain: true}).Sources()
	held := &lock.Lock{Members: members, Work: lock.Restart, Timeout: 20 * time.Second}
	defer held.Leave()
	wantHolder := func(when string, want lock.Work) {
		t.Helper()
		if h, err := lock.Look(t.Context(), members, held.Timeout); err != nil || h.Work != want {
			t.Errorf("%s, the holder is %q, want %q: %v", when, h.Work, want, err)
		}
	}
	if err := held.Hold(t.Context()); err != nil {
		t.Fatal(err)
	}
	s, _, _ := clitest.NewSession(nil)
	o := &tuneOptions{Target: cli.NewTarget(s)}
	clitest.CheckUsage(t, "the question", o.carryOut(t.Context(), nil, held, &applied{Kubeadm: true}), "this needs confirmation")
	wantHolder("at the question", 0)
	if err := held.Hold(t.Context()); err != nil {
		t.Error(err)
	}
	wantHolder("after the answer", lock.Restart)
}

func TestApplyLeavesTheLockWhileARestartMayGoOn(t *testing.T) {
	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	for _, test := range []struct {
		ctx  context.Context
		err  error
		want lock.Work
	}{
		{t.Context(), rollout.ErrRolledBack, 0}, {t.Context(), rollout.ErrUnreached, lock.Restart}, {interrupted, context.Canceled, lock.Restart},
	} {
		members := etcdtest.Start(t, 1, etcdtest.Options{Plain: true}).Sources()
		held := &lock.Lock{Members: members, Work: lock.Restart, Timeout: 20 * time.Second}
		if err := held.Hold(t.Context()); err != nil {
			t.Fatal(err)
		}
		s, _, _ := clitest.NewSession(nil)
		err := (&tuneOptions{Target: cli.NewTarget(s)}).stopped(test.ctx, held, test.err)
		held.Release(test.ctx)
		if h, lookErr := lock.Look(t.Context(), members, held.Timeout); !errors.Is(err, test.err) || lookErr != nil || h.Work != test.want {
			t.Errorf("after %q, the holder is %q, want %q: %v, %v", test.err, h.Work, test.want, err, lookErr)
		}
	}
}

// A full etcd is reopened although no API server works, but an upgrade would then undo the values.
func TestApplyIsIncompleteWithoutKubeadmsConfiguration(t *testing.T) {
	api := fake.NewClientset()
	api.PrependReactor("get", "configmaps", func(clienttesting.Action) (bool, runtime.Object, error) {
		return true, nil, apierrors.NewForbidden(schema.GroupResource{Resource: "configmaps"}, "kubeadm-config", errors.New("no role"))
	})
	s, _, _ := clitest.NewSession(nil)
	plan := &applied{Disarm: true, saved: rollout.Flags{"snapshot-count": "5000"}}
	err := (&tuneOptions{Target: cli.NewTarget(s)}).finish(t.Context(), &site{kubernetes: &connect.Kubernetes{Client: api}}, plan)
	if err != nil || plan.NotKept == "" || len(s.Shortfalls()) != 1 {
		t.Errorf("error %v, not kept: %q, shortfalls: %v", err, plan.NotKept, s.Shortfalls())
	}
}
