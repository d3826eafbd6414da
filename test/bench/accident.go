//go:build unix

package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"
)

// An accident deletes single objects, in the middle of the changes that a cluster of 100 nodes makes in five minutes.
const (
	accidentObjects = 1000
	accidentNoise   = 30 * segmentChanges
)

// accident times the listing of an accident, and its undoing, beside one read of all keys without their values.
func (b *pastBench) accident(ctx context.Context) error {
	if err := b.fillNamespace(ctx, "app", accidentObjects); err != nil {
		return err
	}
	var lists, ends, scans []time.Duration
	for range b.rounds {
		since, err := b.makeAccident(ctx)
		if err != nil {
			return err
		}
		list, _, err := b.run(ctx, nil, "undelete", "--endpoints", b.endpoint)
		if err != nil {
			return err
		}
		end, _, err := b.run(ctx, nil, "undelete", "--endpoints", b.endpoint, "--since", strconv.FormatInt(since, 10), "--yes", "--wait", "0")
		if err != nil {
			return err
		}
		back, err := b.client.Get(ctx, "/registry/configmaps/app/", clientv3.WithPrefix(), clientv3.WithCountOnly())
		if err != nil {
			return err
		}
		if back.Count != accidentObjects {
			return fmt.Errorf("%d of %d are back", back.Count, accidentObjects)
		}
		began := time.Now()
		if _, err := b.client.Get(ctx, "/registry/", clientv3.WithPrefix(), clientv3.WithKeysOnly()); err != nil {
			return err
		}
		lists, ends, scans = append(lists, list), append(ends, end), append(scans, time.Since(began))
	}
	_, err := fmt.Fprintf(os.Stdout, "accident of %d objects among %d, with %d other changes: listed after %s (goal: 2s), back after %s (goal: 5s); one read of all keys: %s (medians of %d)\n",
		accidentObjects, b.objects, accidentNoise, p(lists, 50), p(ends, 50), p(scans, 50), b.rounds)
	return err
}

// makeAccident compacts etcd as Kubernetes does, and returns a revision just before the deletions.
func (b *pastBench) makeAccident(ctx context.Context) (since int64, err error) {
	now, err := b.client.Put(ctx, "compact_rev_key", "")
	if err != nil {
		return 0, err
	}
	if _, err := b.client.Compact(ctx, now.Header.Revision, clientv3.WithCompactPhysical()); err != nil {
		return 0, err
	}
	group, all := errgroup.WithContext(ctx)
	group.SetLimit(32)
	for i := range accidentNoise + accidentObjects {
		group.Go(func() (err error) {
			switch deleted := i - accidentNoise/2; {
			case deleted >= 0 && deleted < accidentObjects:
				_, err = b.client.Delete(all, fmt.Sprintf("/registry/configmaps/app/settings-%06d", deleted))
			case i%5 == 0:
				_, err = b.client.Put(all, fmt.Sprintf("/registry/pods/other/web-%04d", i%1000), value(4000))
			default:
				_, err = b.client.Put(all, fmt.Sprintf("/registry/leases/kube-node-lease/node-%03d", i%100), value(400))
			}
			return err
		})
	}
	return now.Header.Revision + accidentNoise/2 - 100, group.Wait()
}
