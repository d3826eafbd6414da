package recover

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/klauspost/compress/zstd"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// RemoteBackup is a snapshot and the changes after it. The node puts them together, so that an archive's key stays with the
// caller, and nothing that was decrypted touches the caller's disk.
type RemoteBackup struct {
	Size     int64 // of the snapshot
	Revision int64 // revision to restore; 0 takes the snapshot as it is
	Voters   int   // voting members of the cluster whose hashes are among the changes

	Snapshot io.Reader       `json:"-"`
	Changes  restore.Changes `json:"-"` // nil if there are none
}

// piece is a part of a backup in transit: first the snapshot and End, then the changes and End.
type piece struct {
	Data   []byte
	Record segment.Record
	End    bool
}

func registerRecords() {
	for _, record := range []segment.Record{segment.Change{}, segment.Hash{}, segment.Lease{}, segment.Leases{}, segment.Progress{}, segment.Compact{}} {
		gob.Register(record)
	}
}

// Send sends a backup to the node, which verifies it and keeps it until a job uses it or Discard is called.
func (n *Remote) Send(ctx context.Context, b RemoteBackup) (*Review, error) {
	r, w := io.Pipe()
	written := make(chan error, 1)
	go func() {
		written <- b.write(w)
		_ = w.Close() // without the last End, the node keeps nothing
	}()
	review, err := receiveCall.Send(ctx, n.callee(), b, r)
	_ = r.Close()                           // it never fails
	if errors.Is(err, deadline.ErrSilent) { // it may have all of it, unencrypted
		err = errors.Join(err, n.Discard(ctx))
	}
	if err := <-written; err != nil && !errors.Is(err, io.ErrClosedPipe) {
		return nil, err
	}
	if err != nil {
		return nil, backupRefusal(n.Member, err)
	}
	return review, nil
}

// Discard deletes the backup that the node has received, even if ctx has ended.
func (n *Remote) Discard(ctx context.Context) error {
	_, err := askNode(context.WithoutCancel(ctx), n, discardCall, none{})
	return err
}

func (b RemoteBackup) write(w io.Writer) (err error) {
	registerRecords()
	packed, err := zstd.NewWriter(w, zstd.WithEncoderLevel(zstd.SpeedFastest))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, packed.Close()) }()
	pieces := pieceWriter{gob.NewEncoder(packed)}
	if _, err := io.Copy(pieces, b.Snapshot); err != nil {
		return err
	}
	if err := pieces.Encode(piece{End: true}); err != nil {
		return err
	}
	for b.Changes != nil {
		record, err := b.Changes()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		if err := pieces.Encode(piece{Record: record}); err != nil {
			return err
		}
	}
	return pieces.Encode(piece{End: true})
}

type pieceWriter struct{ *gob.Encoder }

func (w pieceWriter) Write(p []byte) (int, error) { return len(p), w.Encode(piece{Data: p}) }

// read writes the snapshot of b.Revision into an empty file.
func (b RemoteBackup) read(ctx context.Context, r io.Reader, file *os.File) error {
	registerRecords()
	defer durable.WriteBack(file)()
	unpacked, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return err
	}
	defer unpacked.Close()
	pieces, p := gob.NewDecoder(unpacked), piece{}
	next := func() error {
		p = piece{}
		if err := pieces.Decode(&p); err != nil {
			return fmt.Errorf("the backup was damaged on its way: %s", err.Error()) // not wrapped: io.EOF would end the changes
		}
		return nil
	}
	for !p.End {
		if err := next(); err != nil {
			return err
		}
		if _, err := file.Write(p.Data); err != nil {
			return err
		}
	}
	p.End = false
	if b.Revision > 0 {
		err = b.apply(ctx, file, func() (segment.Record, error) {
			if !p.End {
				if err := next(); err != nil || !p.End {
					return p.Record, err
				}
			}
			return nil, io.EOF
		})
	}
	for err == nil && !p.End {
		err = next()
	}
	if err != nil {
		return err
	}
	if err := pieces.Decode(&p); !errors.Is(err, io.EOF) { // zstd compares its checksum at the end
		return errors.Join(errors.New("the backup was damaged on its way"), err)
	}
	return file.Sync()
}

func (b RemoteBackup) apply(ctx context.Context, file *os.File, changes restore.Changes) error {
	base, err := snapshot.OpenFile(ctx, file, "")
	if err != nil {
		return err
	}
	_, err = restore.Advance(ctx, base, b.Revision, changes, b.Voters)
	return err
}

// receive is the node's side of Send. The file gets its SHA-256 as its name, so that a job restores only what its user
// has confirmed.
func receive(ctx context.Context, n *Node, b RemoteBackup, r io.Reader) (*Review, error) {
	if err := errors.Join(os.RemoveAll(inbox(n)), os.MkdirAll(inbox(n), 0o700)); err != nil {
		return nil, err
	}
	if err := n.CheckFree(b.Size); err != nil { // etcd still needs its disk
		return nil, err
	}
	path := filepath.Join(inbox(n), fmt.Sprint(os.Getpid(), ".part"))
	if err := restore.NewFile(path, func(file *os.File) error { return b.read(ctx, r, file) }); err != nil {
		return nil, err
	}
	review, err := n.Review(ctx, path)
	if err != nil {
		return nil, errors.Join(err, os.Remove(path))
	}
	return review, os.Rename(path, filepath.Join(inbox(n), review.SHA256))
}

func inbox(n *Node) string { return filepath.Join(filepath.Dir(n.snapshotPath()), "received") }

// discard deletes what the node has received.
func discard(n *Node) error {
	err := os.RemoveAll(inbox(n))
	_ = os.Remove(filepath.Dir(inbox(n))) // unless it has old data
	return err
}
