package unpack

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"filippo.io/age"
	"filippo.io/age/armor"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// ErrEncrypted means that a file is encrypted with age, and none of Options.Identities opens it.
var ErrEncrypted = errors.New("it is encrypted")

var errPassphrase = fmt.Errorf("%w: it is encrypted with a passphrase: decrypt it first, with age -d", snapshot.ErrNotSnapshot)

// Identities returns the private keys. It is called for each file that is encrypted, and for no other.
type Identities func() ([]age.Identity, error)

// inAge searches a stream that is encrypted. If it can't be opened, the search goes on: the snapshot may be beside it.
func (s *search) inAge(ctx context.Context, r io.Reader, head []byte, name string, depth int) error {
	if bytes.HasPrefix(head, []byte(armor.Header)) {
		return s.in(ctx, armor.NewReader(r), name, depth+1)
	}
	identities, err := s.identitiesFor(head)
	if err != nil {
		s.locked = cmp.Or(s.locked, err)
		return nil
	}
	plain, err := age.Decrypt(r, identities...)
	if _, otherKey := errors.AsType[*age.NoIdentityMatchError](err); otherKey {
		s.locked = cmp.Or(s.locked, fmt.Errorf("%w for another key", ErrEncrypted))
		return nil
	}
	if err != nil {
		return damaged(err)
	}
	return s.in(ctx, plain, name, depth+1)
}

// identitiesFor returns the keys to try on a file that begins with head, or why there are none.
func (s *search) identitiesFor(head []byte) (identities []age.Identity, err error) {
	if bytes.HasPrefix(head, []byte(ageMark+"-> scrypt ")) {
		return nil, errPassphrase
	}
	if s.Identities != nil {
		identities, err = s.Identities()
	}
	if err == nil && len(identities) == 0 {
		err = fmt.Errorf("%w, and no private key is given", ErrEncrypted)
	}
	return identities, err
}
