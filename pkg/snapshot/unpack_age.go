package snapshot

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"filippo.io/age"
	"filippo.io/age/armor"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

// ErrEncrypted means that a file is encrypted with age, and none of Options.Identities opens it.
var ErrEncrypted = hint.New("it is encrypted",
	hint.Cause.Say("pass the private key file of the --recipient that it was written for: %s", rerun.Set("--identity", rerun.File)))

var errPassphrase = fmt.Errorf("%w: it is encrypted with a passphrase: decrypt it first, with age -d", ErrNotSnapshot)

// Identities returns the private keys. It is called for each file that is encrypted, and for no other.
type Identities func() ([]age.Identity, error)

// inAge searches a stream that is encrypted. If it can't be opened, the search goes on: the snapshot may be beside it.
func (s *search) inAge(ctx context.Context, r io.Reader, head []byte, name string, depth int) error {
	if isArmored(head) {
		return s.in(ctx, armor.NewReader(newTidy(input.Decoded(r))), name, depth+1)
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
		return unpackDamaged(err)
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

// isArmored reports whether a file is age's text form.
func isArmored(head []byte) bool {
	return bytes.HasPrefix(input.Text(head[:min(len(head), 128)]), []byte(armor.Header))
}

// tidy reads a text without what editors and Windows add: other line ends, and blanks around lines.
type tidy struct {
	lines *bufio.Scanner
	rest  []byte // of the current line
}

func newTidy(r io.Reader) *tidy {
	lines := bufio.NewScanner(r)
	lines.Split(func(data []byte, atEOF bool) (int, []byte, error) {
		if end := bytes.IndexAny(data, "\r\n"); end >= 0 {
			return end + 1, data[:end], nil
		}
		return bufio.ScanLines(data, atEOF)
	})
	return &tidy{lines: lines}
}

func (t *tidy) Read(p []byte) (int, error) {
	for len(t.rest) == 0 {
		if !t.lines.Scan() {
			return 0, cmp.Or(t.lines.Err(), io.EOF)
		}
		t.rest = bytes.TrimSpace(t.lines.Bytes())
		if len(t.rest) > 0 {
			t.rest = append(slices.Clip(t.rest), '\n')
		}
	}
	n := copy(p, t.rest)
	t.rest = t.rest[n:]
	return n, nil
}
