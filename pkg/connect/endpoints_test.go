package connect

import (
	"net/url"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
)

func TestAllMembers(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 3, etcdtest.Options{Plain: true})
	for all, want := range map[bool]int{false: 1, true: 3} {
		c, err := OpenOne(t.Context(), Options{Endpoints: []*url.URL{{Scheme: "http", Host: cluster.Members[1].Addr()}}, AllMembers: all, Timeout: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		ids := map[string]bool{}
		for _, m := range c.Members {
			if status, err := m.Client.Status(t.Context()); err == nil {
				ids[status.MemberID.String()] = true
			}
		}
		if err := c.Close(); err != nil || len(c.Members) != want || len(ids) != want {
			t.Errorf("%d members with the IDs %v, want %d: %v", len(c.Members), ids, want, err)
		}
	}
}
