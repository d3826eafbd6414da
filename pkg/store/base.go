package store

import (
	"context"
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
	Signed bool      // by any key
	Stored time.Time // time of the upload, by the store's clock
	// Refused is the reason not to read the base: ErrOrigin, if only trusted writers' objects are
	// read.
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
func (a *Archive) CommitBase(ctx context.Context, timeline TimelineID, m Mark, info Info) error {
	info.LastDigest = info.LastChange.String()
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
	return b, nil
}

// OpenBase returns a base as etcd streamed it, and never more bytes than its .info says. The reader
// returns io.EOF only if size and hashes match the .info, and otherwise ErrDamaged. Errors are
// ErrOrigin, ErrSealed, ErrNotFound and the store's.
//
// If only trusted writers' objects are read, the object is read twice: nothing is decrypted or decompressed until the
// whole object has matched the hash that its writer signed. A copy on disk would save the second read, but it needs
// space, and would contain Secrets in plain text if the archive is not encrypted. If the object is replaced between the
// two reads, the second one ends with ErrDamaged.
func (a *Archive) OpenBase(ctx context.Context, timeline TimelineID, b Base) (io.ReadCloser, error) {
	if b.Refused != nil {
		return nil, b.Refused
	}
	if a.requiresSignature() {
		err := a.CheckStored(ctx, timeline, b)
		if errors.Is(err, ErrDamaged) {
			return damagedBase{err}, nil
		}
		if err != nil {
			return nil, err
		}
	}
	object := a.baseObject(b.Mark, b.Sealed)
	r, err := a.bucket.open(ctx, a.key(timeline, object), -1)
	if err != nil {
		return nil, err
	}
	reader := &baseReader{object: a.key(timeline, object), info: b.Info, raw: r, stored: &tally{r: r, sum: sha256.New()}, sum: sha256.New()}
	plain, err := a.keys.unseal(reader.stored, b.Sealed)
	if err == nil {
		reader.zstd, err = zstd.NewReader(plain, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(zstdWindow))
	}
	if err != nil {
		return nil, joinClose(reader.stored.blame(reader.object, fmt.Errorf("open %s: %w", reader.object, err)), r, object)
	}
	return reader, nil
}

// damagedBase returns an error instead of a base's bytes.
type damagedBase struct{ error }

func (b damagedBase) Read([]byte) (int, error) { return 0, b.error }

func (damagedBase) Close() error { return nil }

var errTooMuch = errors.New("it unpacks to more than the size in its .info")

// baseReader decompresses a base, and checks size and hashes at the end.
type baseReader struct {
	object string
	info   Info
	raw    io.Closer
	stored *tally
	zstd   *zstd.Decoder
	n      int64
	sum    hash.Hash
	err    error
}

func (r *baseReader) Read(p []byte) (int, error) {
	if r.err != nil {
		return 0, r.err
	}
	left := r.info.Size - r.n
	if int64(len(p)) > left {
		p = p[:left+1] // read one byte more than expected, to notice a longer object
	}
	n, err := r.zstd.Read(p)
	if int64(n) > left {
		n, err = int(left), errTooMuch
	}
	r.n += int64(n)
	r.sum.Write(p[:n])
	if err != nil {
		r.err = r.end(err)
	}
	return n, r.err
}

// end returns the error for the end of the base. Errors of zstd and age mean damage, unless the
// store failed to deliver the bytes.
func (r *baseReader) end(err error) error {
	switch {
	case r.stored.err != nil:
		return fmt.Errorf("get %s: %w", r.object, r.stored.err)
	case !errors.Is(err, io.EOF):
		return fmt.Errorf("read %s: %w", r.object, damaged("%w", err))
	case r.n != r.info.Size || hex.EncodeToString(r.sum.Sum(nil)) != r.info.SHA256:
		return fmt.Errorf("read %s: %w", r.object, damaged("it doesn't match its .info"))
	}
	if _, err := io.Copy(io.Discard, r.stored); err != nil {
		return fmt.Errorf("get %s: %w", r.object, err)
	}
	if r.stored.n != r.info.StoredSize || hex.EncodeToString(r.stored.sum.Sum(nil)) != r.info.StoredSHA256 {
		return fmt.Errorf("read %s: %w", r.object, damaged("it doesn't match its .info"))
	}
	return io.EOF
}

func (r *baseReader) Close() error {
	r.zstd.Close()
	return r.raw.Close()
}

// tally counts and hashes what is read through it, and remembers an error of the store.
type tally struct {
	r   io.Reader
	n   int64
	sum hash.Hash
	err error
}

func (t *tally) Read(p []byte) (int, error) {
	n, err := t.r.Read(p)
	t.n += int64(n)
	t.sum.Write(p[:n])
	if err != nil && !errors.Is(err, io.EOF) {
		t.err = err
	}
	return n, err
}

// blame returns the store's error instead of err, if there was one: an object that didn't arrive is not damaged.
func (t *tally) blame(key string, err error) error {
	if t.err != nil {
		return fmt.Errorf("get %s: %w", key, t.err)
	}
	return err
}

// CheckStored compares a base's stored object with its .info. It needs no key to decrypt.
func (a *Archive) CheckStored(ctx context.Context, timeline TimelineID, b Base) (err error) {
	if b.Refused != nil {
		return b.Refused
	}
	object := a.key(timeline, a.baseObject(b.Mark, b.Sealed))
	r, err := a.bucket.open(ctx, object, -1)
	if err != nil {
		return err
	}
	defer func() { err = joinClose(err, r, object) }()
	h := sha256.New()
	n, err := io.Copy(h, r)
	if err != nil {
		return fmt.Errorf("get %s: %w", object, err)
	}
	if n != b.Info.StoredSize || hex.EncodeToString(h.Sum(nil)) != b.Info.StoredSHA256 {
		return fmt.Errorf("read %s: %w", object, damaged("it doesn't match its .info"))
	}
	return nil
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
