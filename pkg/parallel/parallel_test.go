package parallel_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
)

func TestMapRunsAllAtOnceAndKeepsTheOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, pauses := time.Now(), []time.Duration{3 * time.Second, time.Second, 2 * time.Second}
		ended := parallel.Map(pauses, func(pause time.Duration) time.Duration {
			time.Sleep(pause)
			return time.Since(began)
		})
		if !slices.Equal(ended, pauses) {
			t.Errorf("the calls ended after %v, want %v", ended, pauses)
		}
	})
}
