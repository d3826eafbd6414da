package files

import (
	"bytes"
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	"filippo.io/age"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Stored is one version of a node's files in an archive.
type Stored = store.NodeObject

// When returns when a version was stored. The time in its name may be from a clock that was ahead.
func When(s Stored) time.Time {
	if !s.Stored.IsZero() && store.Ahead(s.Time, s.Stored) {
		return s.Stored
	}
	return s.Time
}

// List returns all versions of all nodes' files, the newest first. It needs no key.
func List(ctx context.Context, a *store.Archive) (all []Stored, err error) {
	folder := store.NodeFolder{Archive: a}
	nodes, err := folder.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	for _, node := range nodes {
		list, err := folder.List(ctx, node)
		if err != nil {
			return nil, err
		}
		all = append(all, list...)
	}
	slices.SortStableFunc(all, func(a, b Stored) int { return b.Time.Compare(a.Time) })
	return all, nil
}

// Newest returns the newest version of each node in what List has returned, ascending by node.
func Newest(all []Stored) []Stored {
	all = slices.Clone(all)
	slices.SortStableFunc(all, func(a, b Stored) int { return cmp.Compare(a.Node, b.Node) })
	return slices.CompactFunc(all, func(a, b Stored) bool { return a.Node == b.Node })
}

// Open reads a version with the archive's identities. Errors are store's ErrSealed, ErrOrigin, ErrDamaged and
// ErrNotFound, and those of the bucket.
func Open(ctx context.Context, a *store.Archive, s Stored) (*Set, error) {
	packed, err := store.NodeFolder{Archive: a}.Get(ctx, s)
	if errors.Is(err, store.ErrOrigin) { // it names the object
		return nil, err
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", s, err)
	}
	set, err := ReadTar(packed) // from memory, so each error is the object's
	if err != nil {
		return nil, fmt.Errorf("read %s: %w: %s", s, store.ErrDamaged, err.Error())
	}
	set.Node, set.Time = cmp.Or(set.Node, s.Node), cmp.Or(set.Time, s.Time)
	return set, nil
}

// unusable reports whether an error is about one object, and not about the store or our keys.
func unusable(err error) bool {
	return errors.Is(err, store.ErrDamaged) || errors.Is(err, store.ErrOrigin) || errors.Is(err, store.ErrNotFound)
}

// Writer stores a node's files when they have changed. It is not safe for concurrent use.
type Writer struct {
	// Archive signs them if it has a signer. Its recipients are not used, because one of them may be the proof's.
	Archive *store.Archive
	// Recipients can open them. There must be at least one.
	Recipients []age.Recipient

	salt  string
	known Stored // written or checked by this Writer
}

// Put stores a set, unless the node's newest version has the same files, recipients and signer. It returns the newest
// version, and whether it has written it. An unchanged set costs one listing and one download.
func (w *Writer) Put(ctx context.Context, set *Set) (newest Stored, wrote bool, err error) {
	folder := store.NodeFolder{Archive: w.Archive}
	next := Stored{Node: set.Node, Time: set.Time.UTC().Truncate(time.Millisecond), Stored: set.Time}
	if next.Digest, err = w.digest(set, folder.Signer()); err != nil {
		return Stored{}, false, err
	}
	list, err := folder.List(ctx, set.Node)
	if err != nil {
		return Stored{}, false, err
	}
	// No name can follow one at the end of time.
	if list = slices.DeleteFunc(list, func(s Stored) bool { return s.Time.Add(time.Millisecond).Year() > 9999 }); len(list) > 0 {
		if current, err := w.isCurrent(ctx, list[0], next.Digest); current || err != nil {
			return list[0], false, err
		}
		if !next.Time.After(list[0].Time) { // one of the clocks was wrong
			next.Time = list[0].Time.Add(time.Millisecond)
		}
	}
	if next.Size, err = folder.Put(ctx, next, w.Recipients, set.WriteTar); err != nil {
		return Stored{}, false, err
	}
	w.known = next
	return next, true, nil
}

// isCurrent reports whether a version has a digest, and is whole as far as a writer can see.
func (w *Writer) isCurrent(ctx context.Context, s Stored, digest string) (bool, error) {
	if s.Digest != digest {
		return false, nil
	}
	if s.String() == w.known.String() && s.Size != w.known.Size {
		return false, nil
	}
	switch err := (store.NodeFolder{Archive: w.Archive.Own()}).Check(ctx, s); {
	case unusable(err):
		return false, nil
	case err != nil:
		return false, err
	}
	w.known = s
	return true, nil
}

// digest returns the digest for a set's name. Whoever can list the bucket sees it, so it also depends on something that
// can't be guessed: the signer's key, a private key among the files, or else a salt that lasts as long as the Writer.
func (w *Writer) digest(set *Set, signer []byte) (string, error) {
	key := signer
	if key == nil && !slices.ContainsFunc(set.Files, hasPrivateKey) {
		w.salt = cmp.Or(w.salt, rand.Text())
		key = []byte(w.salt)
	}
	names, err := store.RecipientNames(w.Recipients)
	if err != nil {
		return "", err
	}
	mac := hmac.New(sha256.New, key)
	mac.Write(fmt.Appendf(nil, "kubectl-etcd node files 1\n%q\n%q\n%x\n", set.Node, names, set.Digest()))
	return hex.EncodeToString(mac.Sum(nil)[:8]), nil
}

func hasPrivateKey(f File) bool { return bytes.Contains(f.Data, []byte("PRIVATE KEY-----")) }
