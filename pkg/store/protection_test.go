package store

import (
	"crypto/ed25519"
	"errors"
	"strings"
	"testing"
	"time"
)

// protectionKeysOf returns a key for each letter.
func protectionKeysOf(letters string) (keys []ed25519.PublicKey) {
	for _, letter := range letters {
		keys = append(keys, ed25519.PublicKey(strings.Repeat(string(letter), ed25519.PublicKeySize)))
	}
	return keys
}

func TestRequire(t *testing.T) {
	for _, test := range []struct {
		signers string // of the bases, which are a second apart; "-" for none
		known   KnownProtection
		trusted string
		trust   Trust
		since   int64 // the first base that is read, if it is not the first
		refused bool
	}{
		{signers: "--"},
		{signers: "aa", trusted: "a", trust: Assumed},
		{signers: "--a", trusted: "a", trust: Assumed, since: 2},
		{signers: "a-", refused: true},
		{signers: "ab", refused: true},
		{signers: "aa", known: KnownProtection{Signed: true}, refused: true},
		{signers: "--", known: KnownProtection{Writers: protectionKeysOf("a")}, trusted: "a", trust: Noted},
		{signers: "abx", known: KnownProtection{Writers: protectionKeysOf("b"), Own: protectionKeysOf("ac")}, trusted: "ab", trust: Noted},
		{signers: "--", known: KnownProtection{Own: protectionKeysOf("a")}},
	} {
		bases := make([]Base, len(test.signers))
		for i, letter := range test.signers {
			bases[i].Time, bases[i].Sealed = time.Unix(int64(i), 0), true
			if letter != '-' {
				bases[i].Signer = protectionKeysOf(string(letter))[0]
			}
		}
		keys, err := RequireProtection(Keys{}, bases, test.known)
		trusted := ""
		for _, key := range keys.Trusted {
			trusted += string(key[:1])
		}
		if errors.As(err, new(*unknownWriterError)) != test.refused || trusted != test.trusted || keys.Trust != test.trust {
			t.Errorf("%+v: it trusts %q as %d: %v", test, trusted, keys.Trust, err)
		}
		if !keys.OnlyEncrypted || max(keys.ProtectedSince.Unix(), 0) != test.since {
			t.Errorf("%+v: only encrypted: %t, since %s", test, keys.OnlyEncrypted, keys.ProtectedSince)
		}
	}
}
