package hashes

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
)

const patience = time.Minute

func TestVote(t *testing.T) {
	t.Parallel()
	ballot := func(hash uint32, compacted int64, version string) Ballot {
		return Ballot{etcd.Hash{Hash: hash, HashRevision: 9, CompactRevision: compacted}, version}
	}
	good, bad := ballot(1, 5, "3.6.1"), ballot(2, 5, "3.6.4")
	for name, test := range map[string]struct {
		ballots []Ballot
		want    string
	}{
		"all agree":             {[]Ballot{good, good, good}, "[{ 3} { 3} { 3}]"},
		"one differs":           {[]Ballot{bad, good, good}, "[{outvoted 1} { 2} { 2}]"},
		"two disagree":          {[]Ballot{bad, good}, "[{disputed 1} {disputed 1}]"},
		"another compaction":    {[]Ballot{ballot(2, 9, "3.6.1"), good, good}, "[{ 1} { 2} { 2}]"},
		"another minor version": {[]Ballot{ballot(2, 5, "3.5.12"), good, good}, "[{ 1} { 2} { 2}]"},
		"which agrees":          {[]Ballot{ballot(1, 5, "3.5.12"), good, bad}, "[{ 2} { 2} {outvoted 1}]"},
	} {
		if got := fmt.Sprint(Vote(test.ballots, 2)); got != test.want {
			t.Errorf("%s: %s, want %s", name, got, test.want)
		}
	}
}

func compact(t *testing.T, c *etcdtest.Cluster) {
	t.Helper()
	status, err := c.Open(c.Leader()).Status(t.Context())
	if err == nil {
		err = c.Open(c.Leader()).Compact(t.Context(), status.Revision, true)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// A hash of the current revision leaves out a value from before the compaction, once that is deleted.
func TestHistoryCoversDeletedValues(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 3, etcdtest.Options{Plain: true})
	odd, client := c.Follower(), c.Open(c.Leader()).Raw()
	for _, writesBefore := range []int{0, 3} {
		good, bad := fmt.Sprint("as it was written ", writesBefore), fmt.Sprint("as the disk left! ", writesBefore)
		etcdtest.Put(t, client, "/order", good)
		c.Fill(1, 1)
		compact(t, c)
		c.Damage(c.Members[odd], good, bad)
		c.Fill(writesBefore, 1)
		if _, err := client.Delete(t.Context(), "/order"); err != nil {
			t.Fatal(err)
		}
		c.Fill(2, 1)
		for i := range c.Members {
			if v := Confirm(t.Context(), c.Sources(), i, Current, patience); !v.Confirmed {
				t.Errorf("the objects of member %d: %+v", i, v)
			}
			if v := Confirm(t.Context(), c.Sources(), i, History, patience); v.Confirmed == (i == odd) || (v.Agreement == etcd.Outvoted) != (i == odd) {
				t.Errorf("after %d writes, the history of member %d: %+v, and %d is damaged", writesBefore, i, v, odd)
			}
		}
	}
}

func TestCompactionsAndWritesAreNoDifference(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 3, etcdtest.Options{Plain: true})
	c.Fill(20, 100)
	client, sources := c.Open(c.Leader()), c.Sources()
	ctx, stop := context.WithCancel(t.Context())
	var writing sync.WaitGroup
	writing.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			if put, err := client.Raw().Put(ctx, fmt.Sprint("/fill/", i%7), "x"); err == nil && i%20 == 0 {
				_ = client.Compact(ctx, put.Header.Revision, false) // the next one follows
			}
		}
	})
	for i := range 9 {
		if v := Confirm(t.Context(), sources, i%3, Depth(i/3), patience); v.Agreement != etcd.Agrees {
			t.Errorf("round %d: %+v", i, v)
		}
	}
	stop()
	writing.Wait()
}
