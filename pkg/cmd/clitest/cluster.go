package clitest

import (
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/test/steady"
)

// StartEtcds starts three real members, and returns the flags that reach them.
func StartEtcds(t *testing.T, options etcdtest.Options) (*etcdtest.Cluster, []string) {
	t.Helper()
	options.Plain = true
	if options.Configure == nil {
		options.Configure = steady.Leader
	}
	c := etcdtest.Start(t, 3, options)
	var endpoints []string
	for _, m := range c.Members {
		endpoints = append(endpoints, m.ClientURL)
	}
	return c, []string{"--endpoints", strings.Join(endpoints, ",")}
}

// LeaseOf returns a Lease as Kubernetes stores it in etcd.
func LeaseOf(t *testing.T, renewed time.Time) string {
	t.Helper()
	at := metav1.NewMicroTime(renewed)
	lease := coordinationv1.Lease{Spec: coordinationv1.LeaseSpec{RenewTime: &at}}
	raw, err := lease.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	envelope := runtime.Unknown{TypeMeta: runtime.TypeMeta{APIVersion: "coordination.k8s.io/v1", Kind: "Lease"}, Raw: raw}
	message, err := envelope.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	return "k8s\x00" + string(message)
}
