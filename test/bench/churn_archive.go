//go:build unix

package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"time"

	"filippo.io/age"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// churnSegment is the changes of ten seconds.
const churnSegment = 5000

// prepare writes the archive, unless an earlier run has left it. The key file is written last.
func (b *churnBench) prepare(ctx context.Context) (err error) {
	b.archive = filepath.Join(b.dir, "archive")
	if text, err := os.ReadFile(b.keyFile()); err == nil {
		b.identity, err = age.ParseX25519Identity(strings.TrimSpace(string(text)))
		return err
	}
	b.identity, err = age.GenerateX25519Identity()
	if err != nil {
		return err
	}
	if err := errors.Join(os.RemoveAll(b.archive), os.MkdirAll(b.archive, 0o700)); err != nil {
		return err
	}
	if err := b.writeArchive(ctx); err != nil {
		return err
	}
	return os.WriteFile(b.keyFile(), []byte(b.identity.String()+"\n"), 0o600)
}

// writeArchive writes a compacted base with keys of 1 KiB, and changes of random keys. The source is compacted after five
// sixths of them, as Kubernetes does it in half an hour, and has given its hash there.
func (b *churnBench) writeArchive(ctx context.Context) error {
	start := time.Now().Add(-time.Hour).Truncate(time.Second)
	w, err := newArchiveWriter(ctx, b.archive, b.identity.Recipient(), start)
	if err != nil {
		return err
	}
	defer w.bucket.Close() //nolint:errcheck // every object is on the disk
	path := filepath.Join(b.work, "base.db")
	base, err := writeCompacted(path, b.keys, key)
	if err != nil {
		return err
	}
	if err := w.putBase(ctx, path, store.Mark{Revision: base, Time: start, Writer: 1}); err != nil {
		return err
	}
	events := make([][]byte, b.events)
	for i := range events {
		n := rand.IntN(b.keys)
		events[i] = record(key(n), []byte(value(1024)), segment.Revision(n+2), base+1+segment.Revision(i))
	}
	hash, err := hashAfter(ctx, path, events[:b.events*5/6])
	if err != nil {
		return err
	}
	var records []segment.Record
	for i, event := range events {
		revision, seen := base+1+segment.Revision(i), start.Add(time.Duration(i)*2*time.Millisecond)
		records = append(records, segment.Change{Revision: revision, Lower: seen, Upper: seen, Events: []segment.Event{{Record: event}}})
		if i == len(events)-1 {
			records = append(records, segment.Compact{Revision: hash.Revision}, hash)
		} else if len(records) < churnSegment {
			continue
		}
		if err := w.putRecords(ctx, records); err != nil {
			return err
		}
		records = records[:0]
	}
	return os.Remove(path)
}

// hashAfter returns the hash of a member that has the database at path, and then one more revision for each event.
func hashAfter(ctx context.Context, path string, events [][]byte) (hash segment.Hash, err error) {
	file, err := os.Open(path)
	if err != nil {
		return hash, err
	}
	defer file.Close() //nolint:errcheck // only read
	info, err := file.Stat()
	if err != nil {
		return hash, err
	}
	d, err := snapshot.OpenDatabase(ctx, file, info.Size())
	if err != nil {
		return hash, err
	}
	base := segment.Revision(d.Revision)
	hash = segment.Hash{Member: 1, Revision: base + segment.Revision(len(events)), CompactRevision: base + segment.Revision(len(events)*4/5)}
	hash.Hash, err = d.HashKVWith(ctx, func(each func(key, value []byte) error) error {
		for i, event := range events {
			if err := each(segment.AppendBackendKey(nil, base+1+segment.Revision(i), 0, false), event); err != nil {
				return err
			}
		}
		return nil
	}, int64(hash.Revision), int64(hash.CompactRevision))
	return hash, err
}
