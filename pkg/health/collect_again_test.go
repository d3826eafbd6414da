package health

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// The way to a distant member is not added to the sample.
func TestSampleOfADistantMember(t *testing.T) {
	t.Parallel()
	const second = time.Second
	for _, test := range []struct{ first, again, apart time.Duration }{{0, 0, 6 * second}, {2 * second, 2 * second, 6 * second}, {9 * second, 0, 3 * second}} {
		synctest.Test(t, func(t *testing.T) {
			delay, began := test.first, time.Now()
			source := Source{Pages: func(context.Context, string) (etcd.Page, error) {
				time.Sleep(delay)
				delay = test.again
				return etcd.Page{Status: http.StatusOK, Body: []byte("etcd_server_has_leader 1\n"), Answered: time.Now()}, nil
			}}
			m := Member{Now: source.metrics(t.Context())}
			Sources{Sample: 6 * second, Timeout: time.Minute}.sample(t.Context(), began, source, &m)
			if got := m.Now.Value.At.Sub(m.Before.Value.At); got != test.apart {
				t.Errorf("%v: the readings are %s apart", test, got)
			}
		})
	}
}
