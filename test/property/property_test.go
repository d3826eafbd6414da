package property

import (
	"fmt"
	"os"
	"strconv"
	"testing"
	"time"

	"go.etcd.io/etcd/server/v3/embed"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
)

// TestRandomWork calls Run alternately with one and three members. test/mutants proves that its usual seeds find faults.
func TestRandomWork(t *testing.T) {
	t.Parallel()
	seeds, first := seedsOf(t, 6)
	for i := range uint64(seeds) {
		seed := first + i
		members := 1 + 2*int(i%2)
		t.Run(fmt.Sprintf("seed %d, %d members", seed, members), func(t *testing.T) {
			t.Parallel()
			// On a busy machine, a shorter timeout causes elections, which lose writes. With a longer one, etcd would
			// extend the leases of 3 s that are meant to expire.
			cluster := etcdtest.Start(t, members, etcdtest.Options{Configure: func(c *embed.Config) { c.ElectionMs = 2000 }})
			Run(t, cluster.Clients(), seed)
		})
	}
}

// seedsOf returns SEEDS and SEED. Without SEED, the first is random only if SEEDS is set: Go's test cache may otherwise
// reuse the result.
func seedsOf(t *testing.T, usual int) (seeds int, first uint64) {
	from := 1
	if os.Getenv("SEEDS") != "" {
		from = int(time.Now().UnixNano() % 1_000_000)
	}
	return number(t, "SEEDS", usual), uint64(number(t, "SEED", from))
}

func number(t *testing.T, name string, without int) int {
	text := os.Getenv(name)
	if text == "" {
		return without
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		t.Fatalf("%s=%s: %v", name, text, err)
	}
	return n
}
