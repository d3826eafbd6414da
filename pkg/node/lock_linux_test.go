package node_test

import (
	"crypto/rand"
	"sync"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

// There are more questions than the kernel queues connections for a socket. The test runs alone: a process that another
// test starts has a copy of the socket until it executes its program.
func TestHeldSeesOnlyAHolder(t *testing.T) {
	lock := node.Lock("test/" + rand.Text())
	want := func(held bool) {
		var askers sync.WaitGroup
		for range 4 {
			askers.Go(func() {
				for range 1500 {
					if lock.Held() != held {
						t.Errorf("Held is not %t", held)
						return
					}
				}
			})
		}
		askers.Wait()
	}
	want(false)
	unlock, err := lock.Take(t.Context(), 0)
	if err != nil {
		t.Fatal(err)
	}
	want(true)
	unlock()
	want(false)
}
