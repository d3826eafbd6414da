package store

import (
	"context"
	"crypto/ed25519"
	"errors"
	"slices"
	"strings"
)

// Trust says how [Keys.Trusted] were chosen.
type Trust int

const (
	// Named writers are the user's choice. Nothing without their signature is used, not even an idle note.
	Named Trust = iota
	// Noted writers are those of a key file or an agent.
	Noted
	// Assumed is the only writer that the archive shows. That keeps others' objects out, and proves no origin.
	Assumed
)

// ErrPlain means that an object of an encrypted archive is not encrypted, so its writer needed no key. It is an [ErrOrigin].
var ErrPlain error = plainError{}

type plainError struct{}

func (plainError) Error() string        { return "it is not encrypted, but the archive is" }
func (plainError) Is(target error) bool { return target == ErrOrigin }

// refusesPlain reports whether an object is not read because it is not encrypted. Its name shows that.
func (k Keys) refusesPlain(sealed bool) bool { return k.OnlyEncrypted && !sealed }

// Signs reports whether what is written to the archive is signed.
func (a *Archive) Signs() bool { return a.keys.Signer != nil }

// SignedBy returns the archive for a command that signs the record with a key.
func (a *Archive) SignedBy(key ed25519.PrivateKey) *Archive {
	signing := *a
	signing.keys.Signer = key
	return &signing
}

// HasKeysOf reports whether this writer encrypts for the same keys as a base, as far as the base says.
func (a *Archive) HasKeysOf(b Base) bool {
	own, err := a.keys.RecipientIDs()
	return err == nil && (len(b.Info.Recipients) == 0 || slices.Equal(own, b.Info.Recipients))
}

// AllBases returns the usable bases of all timelines, the oldest first. It lists no segments, unless the archive is a folder.
func (a *Archive) AllBases(ctx context.Context) (all []Base, err error) {
	folders, err := a.bucket.folders(ctx, a.id.String()+"/")
	if err != nil && !errors.Is(err, ErrNotFound) {
		return nil, err
	}
	for _, folder := range folders {
		if id, ok := parseTimelineID(folder); ok {
			bases, err := a.basesOf(ctx, id)
			if err != nil {
				return nil, err
			}
			all = append(all, bases...)
		}
	}
	slices.SortStableFunc(all, func(a, b Base) int { return a.Time.Compare(b.Time) })
	return all, nil
}

func (a *Archive) basesOf(ctx context.Context, id TimelineID) ([]Base, error) {
	const prefix = "base-"
	folder := a.key(id, "")
	if a.bucket.dir == "" {
		folder += prefix
	}
	objects, err := a.bucket.objects(ctx, folder)
	if err != nil {
		return nil, err
	}
	c, data, infos := &Contents{Timeline: Timeline{ID: id}}, map[string]stored{}, []Mark{}
	for _, o := range slices.DeleteFunc(objects, func(o stored) bool { return !strings.HasPrefix(o.name, prefix) }) {
		if mark, ok := c.sort(o, data); ok {
			infos = append(infos, mark)
		}
	}
	err = a.readInfos(ctx, c, data, infos)
	return c.Bases, err
}

// signerOf returns the key that has signed the content for this place, or nil if the signature is not valid.
func signerOf(place string, content, signature []byte) ed25519.PublicKey {
	if len(signature) != signatureSize {
		return nil
	}
	key := ed25519.PublicKey(signature[:ed25519.PublicKeySize])
	if !ed25519.Verify(key, signed(place, content), signature[ed25519.PublicKeySize:]) {
		return nil
	}
	return key
}

// SinceProtected returns the contents without what was written before [Keys.ProtectedSince].
func (a *Archive) SinceProtected(c *Contents) *Contents {
	since := a.keys.ProtectedSince
	var earlier []Mark
	for _, b := range c.Bases {
		if b.Time.Before(since) {
			earlier = append(earlier, b.Mark)
		}
	}
	return c.Without(earlier, slices.DeleteFunc(slices.Clone(c.Segments), func(s Segment) bool { return !s.Time.Before(since) }))
}
