//go:build unix

package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"os"
	"time"

	"filippo.io/age"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// archiveWriter writes an encrypted archive without an etcd, which would need much longer.
type archiveWriter struct {
	bucket   *store.Bucket // the caller closes it
	to       *store.Archive
	timeline store.Timeline
}

func newArchiveWriter(ctx context.Context, dir string, recipient age.Recipient, start time.Time) (b *archiveWriter, err error) {
	b = &archiveWriter{timeline: store.Timeline{
		ID: store.NewTimelineID(start, 1), Opened: start, Reason: store.First,
		Identity: store.NewIdentity(segment.Identity{KubeSystemUID: "kube-system", Cluster: 1, Members: []segment.ID{1}}),
	}}
	b.bucket, err = store.OpenBucket(ctx, dir, true)
	if err != nil {
		return nil, err
	}
	b.to, err = store.NewArchive(b.bucket, store.ArchiveID{Name: "bench", Etcd: "main"}, store.Keys{Recipients: []age.Recipient{recipient}})
	if err == nil {
		err = b.to.OpenTimeline(ctx, b.timeline)
	}
	if err != nil {
		return nil, errors.Join(err, b.bucket.Close())
	}
	return b, nil
}

func (b *archiveWriter) putBase(ctx context.Context, path string, m store.Mark) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	h := sha256.New()
	h.Write(data)
	data = h.Sum(data)
	h.Write(data[len(data)-sha256.Size:])
	info := store.Info{Last: m.Revision, Floor: m.Revision, Size: int64(len(data)), SHA256: hex.EncodeToString(h.Sum(nil)), Identity: b.timeline.Identity}
	info.StoredSize, info.StoredSHA256, err = b.to.PutBase(ctx, b.timeline.ID, m, func(w io.Writer) error { _, err := w.Write(data); return err })
	if err != nil {
		return err
	}
	return b.to.CommitBase(ctx, b.timeline.ID, m, info)
}

func (b *archiveWriter) putRecords(ctx context.Context, records []segment.Record) error {
	var body bytes.Buffer
	sealed, err := b.to.SealBody(&body)
	if err != nil {
		return err
	}
	encoder := segment.NewEncoder(sealed)
	for _, record := range records {
		if err := encoder.Encode(record); err != nil {
			return err
		}
	}
	summary, err := encoder.Close()
	if err := errors.Join(err, sealed.Close()); err != nil {
		return err
	}
	return b.to.PutSegment(ctx, b.timeline.ID, &segment.Envelope{
		Identity: b.timeline.Identity.Segment(), Timeline: string(b.timeline.ID), Writer: 1, Summary: summary,
		Body: segment.Body{Size: int64(body.Len()), SHA256: sha256.Sum256(body.Bytes())},
	}, &body)
}
