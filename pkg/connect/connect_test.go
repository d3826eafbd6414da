package connect_test

import (
	"errors"
	"net/url"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/test/steady"
)

// Endpoints are enough to connect, and a member that does not answer doesn't hide the others.
func TestOpenEndpoints(t *testing.T) {
	cluster := etcdtest.Start(t, 2, etcdtest.Options{Plain: true, Configure: steady.Leader})
	options := connect.Options{Timeout: time.Minute}
	for _, text := range []string{cluster.Members[0].ClientURL, cluster.Members[1].ClientURL, "http://" + etcdtest.FreeAddr(t)} {
		u, err := url.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		options.Endpoints = append(options.Endpoints, u)
	}
	c, err := connect.OpenOne(t.Context(), options)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	overview, err := c.Observe(t.Context(), options.Timeout)
	if opened := c.Transport == connect.Direct && len(c.Members) == 3; err != nil || overview.Tally.Healthy != 2 || !opened {
		t.Errorf("%+v, %v", overview, err)
	}
	if reader := c.Reader(t.Context(), options.Timeout); reader == nil {
		t.Error("no member can be read")
	}
	if metrics, err := c.Members[0].Metrics(t.Context()); err != nil || metrics == nil {
		t.Errorf("metrics: %v", err)
	}
}

// A disk without etcd gives a NotFoundError.
func TestOpenNodeWithoutEtcd(t *testing.T) {
	_, err := connect.Open(t.Context(), connect.Options{NodeRoot: t.TempDir()})
	var missing *discover.NotFoundError
	if !errors.As(err, &missing) {
		t.Errorf("got %v", err)
	}
}
