// Package slowctl gives tests a member that runs, but whose etcdctl is too slow to ask it.
package slowctl

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// Err returns what [etcd.Observe] puts into the Err of such a member's view.
func Err(t *testing.T) (err error) {
	t.Helper()
	ctl := &etcd.Ctl{
		Run: func(ctx context.Context, _ ...string) ([]byte, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		},
		MetricsPage: func(context.Context, string) (etcd.Page, error) { return etcd.Page{Status: http.StatusOK}, nil },
	}
	synctest.Test(t, func(t *testing.T) {
		err = etcd.Observe(t.Context(), []etcd.Source{{Name: "slow", Reader: ctl}}, time.Second).Members[0].Err
	})
	return err
}
