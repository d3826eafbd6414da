package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"

	"filippo.io/age"
	"filippo.io/age/agessh"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// ForIndex returns the archive for someone who reads its segments and adds their indexes. If sealed is set, it encrypts
// for its private keys and the writer's recipients. With a Signer it reads only signed segments, so that it vouches for no others.
func (a *Archive) ForIndex(sealed bool, writer Keys) (*Archive, error) {
	own := *a
	if own.keys.Signer = writer.Signer; writer.Signer != nil {
		if a.keys.Trust == Assumed {
			own.keys.Trusted = nil
		}
		own.keys.Trusted = append(slices.Clip(own.keys.Trusted), publicHalf(writer.Signer))
	}
	if own.keys.Recipients = nil; !sealed {
		return &own, nil
	}
	for _, identity := range a.keys.Identities {
		switch key := identity.(type) {
		case *age.X25519Identity:
			own.keys.Recipients = append(own.keys.Recipients, key.Recipient())
		case *age.HybridIdentity:
			own.keys.Recipients = append(own.keys.Recipients, key.Recipient())
		case *agessh.Ed25519Identity:
			own.keys.Recipients = append(own.keys.Recipients, key.Recipient())
		case *agessh.RSAIdentity:
			own.keys.Recipients = append(own.keys.Recipients, key.Recipient())
		}
	}
	if len(own.keys.Recipients) == 0 {
		return nil, fmt.Errorf("%w: no private key is given", ErrSealed)
	}
	own.keys.Recipients = append(own.keys.Recipients, writer.Recipients...)
	if slices.ContainsFunc(own.keys.Recipients, isHybrid) { // age refuses to weaken them with others
		own.keys.Recipients = slices.DeleteFunc(own.keys.Recipients, func(r age.Recipient) bool { return !isHybrid(r) })
	}
	return &own, nil
}

func isHybrid(r age.Recipient) bool {
	_, is := r.(*age.HybridRecipient)
	return is
}

// Indexer stores which keys changed in the segments of a timeline, so that a search for one key can skip the others.
type Indexer struct {
	archive *Archive
	head    segment.IndexHead
	open    segment.IndexBuilder
	// Objects and Bytes count what it has stored.
	Objects, Bytes int64
}

// NewIndexer returns an Indexer that encrypts and signs like the rest of what a writes.
func (a *Archive) NewIndexer(timeline TimelineID, cluster segment.Identity) *Indexer {
	return &Indexer{archive: a, head: segment.IndexHead{Timeline: string(timeline), KubeSystemUID: cluster.KubeSystemUID, Cluster: cluster.Cluster}}
}

// Add adds the keys of a segment. It stores an index whenever one is complete. If that fails, it forgets that index.
func (x *Indexer) Add(ctx context.Context, part segment.IndexPart) (err error) {
	if !x.open.Fits(part) {
		err = x.Flush(ctx)
	}
	if x.open.Add(part); x.open.Full() {
		err = errors.Join(err, x.Flush(ctx))
	}
	return err
}

// Flush stores what was added since the last index.
func (x *Indexer) Flush(ctx context.Context) error {
	first, last := x.open.Span()
	if last == 0 {
		return nil
	}
	plain, err := x.open.Encode(x.head)
	x.open = segment.IndexBuilder{}
	if err != nil {
		return err
	}
	a, body := x.archive, &bytes.Buffer{}
	if err := a.packBase(body, func(w io.Writer) error { _, err := w.Write(plain); return err }); err != nil {
		return err
	}
	name := sealedName(fmt.Sprintf("keys-%s-%s-%08x.kidx", first, last, rand.Uint32()), a.keys.Encrypts())
	size, err := a.putSigned(ctx, a.key(TimelineID(x.head.Timeline), indexFolder+name), body.Bytes())
	if err == nil {
		x.Objects, x.Bytes = x.Objects+1, x.Bytes+size
	}
	return err
}
