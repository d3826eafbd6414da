package rollout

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

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/lock"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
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
	declined := errors.New("no")
	confirm := func() error { wantHolder("at the question", 0); return declined }
	if err := (&Apply{lock: held}).Run(t.Context(), &Plan{Kubeadm: true}, confirm); !errors.Is(err, declined) {
		t.Errorf("got %v, want the answer", err)
	}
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
		{t.Context(), ErrRolledBack, 0}, {t.Context(), ErrUnreached, lock.Restart}, {interrupted, context.Canceled, lock.Restart},
	} {
		members := etcdtest.Start(t, 1, etcdtest.Options{Plain: true}).Sources()
		held := &lock.Lock{Members: members, Work: lock.Restart, Timeout: 20 * time.Second}
		if err := held.Hold(t.Context()); err != nil {
			t.Fatal(err)
		}
		apply := &Apply{lock: held}
		apply.leaveLockIfRestarting(test.ctx, test.err)
		apply.Close(test.ctx)
		if h, err := lock.Look(t.Context(), members, held.Timeout); err != nil || h.Work != test.want {
			t.Errorf("after %q, the holder is %q, want %q: %v", test.err, h.Work, test.want, err)
		}
	}
}

// A full etcd is reopened although no API server works, but an upgrade would then undo the values.
func TestApplyIsIncompleteWithoutKubeadmsConfiguration(t *testing.T) {
	api := fake.NewClientset()
	api.PrependReactor("get", "configmaps", func(clienttesting.Action) (bool, runtime.Object, error) {
		return true, nil, apierrors.NewForbidden(schema.GroupResource{Resource: "configmaps"}, "kubeadm-config", errors.New("no role"))
	})
	var heeded []warning.Warning
	apply := &Apply{Nodes: &Rollout{}, ConfigMaps: api.CoreV1(), Heed: func(w ...warning.Warning) { heeded = w }}
	plan := &Plan{Disarm: true, Saved: Flags{"snapshot-count": "5000"}}
	if err := apply.finish(t.Context(), plan); err != nil || plan.NotKept == "" {
		t.Errorf("error %v, not kept: %q", err, plan.NotKept)
	}
	if len(heeded) != 1 || !heeded[0].IsShortfall() {
		t.Errorf("warnings: %v, want a shortfall", heeded)
	}
}
