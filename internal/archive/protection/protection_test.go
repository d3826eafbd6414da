package protection

import (
	"crypto/ed25519"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// keysOf returns a key for each letter.
func keysOf(letters string) (keys []ed25519.PublicKey) {
	for _, letter := range letters {
		keys = append(keys, ed25519.PublicKey(strings.Repeat(string(letter), ed25519.PublicKeySize)))
	}
	return keys
}

func TestRequire(t *testing.T) {
	for _, test := range []struct {
		signers string // of the bases, which are a second apart; "-" for none
		known   Known
		trusted string
		trust   store.Trust
		since   int64 // the first base that is read, if it is not the first
		refused bool
	}{
		{signers: "--"},
		{signers: "aa", trusted: "a", trust: store.Assumed},
		{signers: "--a", trusted: "a", trust: store.Assumed, since: 2},
		{signers: "a-", refused: true},
		{signers: "ab", refused: true},
		{signers: "aa", known: Known{Signed: true}, refused: true},
		{signers: "--", known: Known{Writers: keysOf("a")}, trusted: "a", trust: store.Noted},
		{signers: "abx", known: Known{Writers: keysOf("b"), Own: keysOf("ac")}, trusted: "ab", trust: store.Noted},
		{signers: "--", known: Known{Own: keysOf("a")}},
	} {
		bases := make([]store.Base, len(test.signers))
		for i, letter := range test.signers {
			bases[i].Time, bases[i].Sealed = time.Unix(int64(i), 0), true
			if letter != '-' {
				bases[i].Signer = keysOf(string(letter))[0]
			}
		}
		keys, err := Require(store.Keys{}, bases, test.known)
		trusted := ""
		for _, key := range keys.Trusted {
			trusted += string(key[:1])
		}
		if errors.As(err, new(*UnknownWriterError)) != test.refused || trusted != test.trusted || keys.Trust != test.trust {
			t.Errorf("%+v: it trusts %q as %d: %v", test, trusted, keys.Trust, err)
		}
		if !keys.OnlyEncrypted || max(keys.ProtectedSince.Unix(), 0) != test.since {
			t.Errorf("%+v: only encrypted: %t, since %s", test, keys.OnlyEncrypted, keys.ProtectedSince)
		}
	}
}
