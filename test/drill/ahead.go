//go:build linux

package main

import (
	"context"
	"encoding/binary"
	"errors"
	"time"

	"go.etcd.io/bbolt"
)

// advanceDatabases gives each member a database that has got further than its log, as if an older cluster's was copied in.
// k3s then defragments again and again, for which the judge would blame a command.
func (*world) advanceDatabases(ctx context.Context, hit []*node) error {
	time.Sleep(time.Second) // the confirmed writes reach each database
	return offline(ctx, hit, func(n *node) error {
		db, err := bbolt.Open(n.lab.DataDir()+"/member/snap/db", 0o600, &bbolt.Options{Timeout: 10 * time.Second})
		if err != nil {
			return err
		}
		return errors.Join(db.Update(func(tx *bbolt.Tx) error {
			return tx.Bucket([]byte("meta")).Put([]byte("consistent_index"), binary.BigEndian.AppendUint64(nil, 1_000_000))
		}), db.Close())
	})
}
