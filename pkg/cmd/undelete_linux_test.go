package cmd

import (
	"bufio"
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/writer"
)

// The plan stands above the only question, although standard output goes elsewhere. The wait for a deletion follows the answer.
func TestUndeleteAsksBeforeItWaits(t *testing.T) {
	t.Parallel()
	cluster, reach := clitest.StartEtcds(t, etcdtest.Options{})
	raw := cluster.Open(cluster.Leader()).Raw()
	const key = "/registry/namespaces/shop"
	for _, deleted := range []*metav1.Time{nil, {Time: time.Now()}} {
		namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop", UID: "shop", DeletionTimestamp: deleted}}
		if _, err := raw.Put(t.Context(), key, string(registrytest.Stored(t, namespace))); err != nil {
			t.Fatal(err)
		}
	}
	inner, outer := clitest.OpenTerminal(t)
	if _, err := outer.WriteString("y\n"); err != nil {
		t.Fatal(err)
	}
	planned := make(chan struct{})
	seePlan := sync.OnceFunc(func() { close(planned) })
	go func() {
		for lines := bufio.NewScanner(outer); lines.Scan(); {
			if strings.Contains(lines.Text(), "waiting until") {
				_, _ = raw.Delete(t.Context(), key)
			}
			if strings.Contains(lines.Text(), "comes back") {
				seePlan()
			}
		}
	}()
	s, out, _ := clitest.NewSession(nil)
	s.In, s.ErrOut = inner, inner
	ctx, cancel := context.WithTimeout(t.Context(), commandLimit)
	defer cancel()
	code := s.Execute(writer.WithLimits(ctx, writer.Limits{Settle: time.Millisecond}), newRootCommand(s), slices.Concat([]string{"undelete",
		"ns/shop", "-o", "wide", "--wait", "0"}, reach))
	if code != 0 || ctx.Err() != nil {
		t.Errorf("code %d, %s", code, out)
	}
	select {
	case <-planned:
	case <-ctx.Done():
		t.Errorf("the terminal has not shown the plan: %s", out)
	}
	if got, err := raw.Get(t.Context(), key); err != nil || len(got.Kvs) != 1 || got.Kvs[0].CreateRevision <= 2 {
		t.Errorf("it was not written back: %v", err)
	}
}
