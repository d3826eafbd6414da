// Package segment implements the file format of an archive's change log: what an etcd did, revision
// by revision, in the bytes that its backend stores. docs/archive-format.md describes it byte by
// byte.
//
// A segment is an Envelope, which anyone can read, followed by a body, which the archive may
// encrypt. A reader gets either every change or an error, never a wrong or incomplete history:
// revisions have no gaps, times never go back, and checksums cover everything.
//
// A writer encodes the body first (Encoder), into a temporary file, because the envelope contains
// its range, size and SHA-256. The envelope is stored in front of it, so that a small read of an
// object shows where it comes from and what it contains.
//
// An Encoder and a Decoder each need a few MB for zstd, one block plain and compressed (2 MiB, or
// twice the largest revision if that is more), and 48 bytes for each earlier block.
package segment

import (
	"fmt"
	"hash/crc32"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
)

const (
	// Version is that of a body, and of the envelope of an etcd's changes.
	Version = 1
	// SparseVersion is that of an envelope that is [Envelope.Sparse].
	SparseVersion = 2
)

const (
	// blockSize is the size limit of a block's records in bytes, uncompressed. Only a single
	// revision with its notes may be larger.
	blockSize = 1 << 20
	// maxBlock is the size limit of any block, uncompressed. It bounds the memory of a reader.
	maxBlock = 256 << 20
	// maxChange leaves room in a block for the notes that stay with a large change.
	maxChange = maxBlock / 2
)

var (
	// ErrDamaged means that these are not the bytes that a writer wrote. If they end too early,
	// io.ErrUnexpectedEOF is wrapped too.
	ErrDamaged = hint.New("segment is damaged", hint.DamagedArchive)
	// ErrVersion means that a newer version of this program wrote the segment.
	ErrVersion = hint.New("segment is of a newer format", hint.Plain.Say("update this program: kubectl krew upgrade etcd"))
	// ErrTooLarge means that a revision doesn't fit into a block, such as a delete of millions of
	// keys at once. Only a new base can capture it.
	ErrTooLarge = hint.New("revision is too large for a segment", hint.Plain.Say("take a full backup: %s", hint.TakeBase))
)

func damaged(format string, args ...any) error {
	return fmt.Errorf("%w: "+format, append([]any{ErrDamaged}, args...)...)
}

// checkVersion checks a version whose checksum is right.
func checkVersion(version, newest uint16) error {
	switch {
	case version > newest:
		return fmt.Errorf("%w: version %d, this program knows 1 to %d", ErrVersion, version, newest)
	case version < 1:
		return damaged("version %d", version)
	}
	return nil
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(b []byte) uint32 { return crc32.Checksum(b, castagnoli) }
