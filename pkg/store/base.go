package store

import (
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// Base is a complete snapshot in the archive, which has an .info.
type Base struct {
	Mark
	Sealed bool // encrypted
	Info   Info
	Signed bool // by any key
	// Signer is the key of a valid signature, trusted or not; nil if there is none.
	Signer ed25519.PublicKey `json:"-"`
	Stored time.Time         // time of the upload, by the store's clock
	// Refused is the reason not to read the base: ErrOrigin, if only trusted writers' objects are
	// read, or ErrPlain.
	Refused error
}

// Info is the description of a base, written when the base is complete.
type Info struct {
	// Last is the base's last revision, and Floor that of its last compaction; 0 if there was none.
	// The base has every revision after Floor, and what was live at Floor.
	Last  segment.Revision `json:"last"`
	Floor segment.Revision `json:"floor"`
	// LastChange is the digest of revision Last without values.
	LastChange segment.Digest `json:"-"`
	// AuthRevision is the number of changes to etcd's users and roles, which a watch doesn't show.
	AuthRevision uint64 `json:"authRevision,omitempty"`
	Leases       int    `json:"leases"`
	Keys         int    `json:"keys"`

	Size   int64  `json:"size"`   // in bytes, as streamed by etcd, with the sha256 at its end
	SHA256 string `json:"sha256"` // of the same bytes

	StoredSize   int64  `json:"storedSize"` // size of the stored object in bytes
	StoredSHA256 string `json:"storedSHA256"`

	Started       time.Time `json:"started"`
	Finished      time.Time `json:"finished"`
	Member        string    `json:"member"`
	ServerVersion string    `json:"serverVersion"`
	Identity      Identity  `json:"identity"`
	LastDigest    string    `json:"lastChange"` // LastChange in hex
	WithoutQuorum bool      `json:"withoutQuorum,omitempty"`
	// Doubtful means that the base may lack data, or have wrong data. It takes no other's place, in pruning or in a Chain.
	Doubtful bool `json:"doubtful,omitempty"`
	// Recipients are the keys that open the base. It is empty if that is not encrypted, or if they are not known.
	Recipients []KeyID `json:"recipients,omitempty"`
	// Recorded is nil unless the base is of a recording.
	Recorded *Recorded `json:"recorded,omitempty"`
}

// zstdWindow limits the memory for reading a base.
const zstdWindow = 8 << 20

func (a *Archive) baseObject(m Mark, sealed bool) string {
	return sealedName(m.name("base")+baseSuffix, sealed)
}

// PutBase compresses, encrypts and stores what write writes, and returns the size and SHA-256 of
// the stored object. It becomes a base only with CommitBase. If write fails, nothing is stored.
func (a *Archive) PutBase(ctx context.Context, timeline TimelineID, m Mark, write func(io.Writer) error) (size int64, sum string, err error) {
	return a.putStream(ctx, a.key(timeline, a.baseObject(m, a.keys.Encrypts())), func(w io.Writer) error { return a.packBase(w, write) })
}

// putStream stores what write writes, and returns its size and SHA-256.
func (a *Archive) putStream(ctx context.Context, key string, write func(io.Writer) error) (size int64, sum string, err error) {
	h, written := &counter{sum: sha256.New()}, false
	err = a.bucket.put(ctx, key, func(w io.Writer) error {
		h.w = w
		err := write(h)
		written = err == nil
		return err
	})
	if written { // the store may have it although its answer was lost
		err = a.unlessSame(ctx, key, h.n, h.n, [sha256.Size]byte(h.sum.Sum(nil)), err)
	}
	return h.n, hex.EncodeToString(h.sum.Sum(nil)), err
}

func (a *Archive) packBase(w io.Writer, write func(io.Writer) error) error {
	sealed, err := a.keys.seal(w)
	if err != nil {
		return fmt.Errorf("encrypt: %w", err)
	}
	packed, err := zstd.NewWriter(sealed, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
		zstd.WithWindowSize(1<<20))
	if err != nil {
		return err
	}
	if err := write(packed); err != nil {
		packed.Reset(io.Discard)
		return errors.Join(err, packed.Close()) // Close frees the encoder's memory
	}
	return errors.Join(packed.Close(), sealed.Close())
}

// counter counts and hashes what is written through it.
type counter struct {
	w   io.Writer
	n   int64
	sum hash.Hash
}

func (c *counter) Write(p []byte) (int, error) {
	n, err := c.w.Write(p)
	c.n += int64(n)
	c.sum.Write(p[:n])
	return n, err
}

// CommitBase completes a base whose data is stored, by writing its .info. It signs the .info if the writer has a key.
func (a *Archive) CommitBase(ctx context.Context, timeline TimelineID, m Mark, info Info) (err error) {
	info.LastDigest = info.LastChange.String()
	info.Recipients, err = a.keys.RecipientIDs()
	if err != nil {
		return err
	}
	object := m.name("base") + infoSuffix
	return a.putDocument(ctx, timeline, object, info, func(content []byte) []byte { return a.sign(a.key(timeline, object), content) })
}

// readInfo reads the .info of a base, and verifies its origin.
func (a *Archive) readInfo(ctx context.Context, timeline TimelineID, m Mark) (Base, error) {
	b := Base{Mark: m}
	object, info := m.name("base")+infoSuffix, &b.Info
	d, err := a.getDocument(ctx, timeline, object, info)
	if err != nil {
		return b, err
	}
	key := a.key(timeline, object)
	digest, err := hex.DecodeString(info.LastDigest)
	if err != nil || len(digest) != len(info.LastChange) || info.Last < m.Revision || info.Floor > info.Last || info.Size < 0 {
		return b, fmt.Errorf("read %s: %w", key, damaged("what it tells can't be"))
	}
	copy(info.LastChange[:], digest)
	b.Signed, b.Refused = len(d.Signature) > 0, a.verifyOrigin(key, d.Content, d.Signature)
	b.Signer = signerOf(key, d.Content, d.Signature)
	return b, nil
}

// CopyBase copies the data of an uncommitted base to another timeline. It downloads and uploads it, because some S3
// servers can't copy an object, and AWS copies at most 5 GB in a request.
func (a *Archive) CopyBase(ctx context.Context, from, to TimelineID, m Mark) error {
	object := a.baseObject(m, a.keys.Encrypts())
	r, err := a.bucket.open(ctx, a.key(from, object), -1)
	if err == nil {
		_, _, err = a.putStream(ctx, a.key(to, object), func(w io.Writer) error {
			_, err := io.Copy(w, r)
			return err
		})
		err = joinClose(err, r, object)
	}
	if err != nil {
		return fmt.Errorf("copy %s to timeline %s: %w", object, to, err)
	}
	return nil
}

// DiscardBase deletes the data of an uncommitted base.
func (a *Archive) DiscardBase(ctx context.Context, timeline TimelineID, m Mark) error {
	return a.remove(ctx, timeline, a.baseObject(m, a.keys.Encrypts()))
}
