package etcd_test

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// hangingCtl returns an etcdctl of a healthy member. The first runs of one command never end. The member's page has this
// HTTP status; with 0 it never answers.
func hangingCtl(t *testing.T, command string, runs int32, page int) *etcd.Ctl {
	t.Helper()
	recorded := golden(t, "3.7.3", map[string]string{
		"endpoint status -w json":             "status.json",
		"endpoint health -w json":             "health.json",
		"member list --consistency=s -w json": "members.json",
		"alarm list -w json":                  "alarms-none.json",
	})
	var started atomic.Int32
	return &etcd.Ctl{
		Run: func(ctx context.Context, args ...string) ([]byte, error) {
			if strings.HasPrefix(strings.Join(args, " "), command) && started.Add(1) <= runs {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			return recorded.Run(ctx, args...)
		},
		MetricsPage: func(ctx context.Context, _ string) (etcd.Page, error) {
			if page == 0 {
				<-ctx.Done()
			}
			return etcd.Page{Status: page}, ctx.Err()
		},
	}
}

func TestASlowEtcdctlIsNoLostMember(t *testing.T) {
	const timeout = 5 * time.Second
	type outcome struct {
		Healthy, Hidden bool
		Error           string
		Took            time.Duration
	}
	silent := outcome{Error: "no answer in 5s", Took: timeout}
	for _, test := range []struct {
		name, command string
		runs          int32
		page          int
		want          outcome
	}{
		{"nothing is late", "endpoint status", 0, 0, outcome{Healthy: true}},
		{"the status is late once", "endpoint status", 1, http.StatusOK, outcome{Healthy: true, Took: timeout}},
		{"the read is late once", "endpoint health", 1, http.StatusOK, outcome{Healthy: true, Took: timeout}},
		{"it stays late", "endpoint status", 9, http.StatusOK,
			outcome{Hidden: true, Error: "runs, but no answer came in 10s from its pod's etcdctl", Took: 3 * timeout}},
		{"the member is frozen", "endpoint status", 9, 0, silent},
		{"the member is unhealthy", "endpoint status", 9, http.StatusServiceUnavailable, silent},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began, source := time.Now(), etcd.Source{Name: "a", Reader: hangingCtl(t, test.command, test.runs, test.page)}
				row := rowOf(t, etcd.Observe(t.Context(), []etcd.Source{source}, timeout), "a")
				if got := (outcome{row.Healthy, row.Hidden(), row.Error, time.Since(began)}); got != test.want {
					t.Errorf("got %+v, want %+v", got, test.want)
				}
			})
		})
	}
}
