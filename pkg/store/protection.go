package store

import (
	"crypto/ed25519"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
)

// This part of the package keeps an archive encrypted and signed once it has been. [AdmitWriter] decides who may add to it, and
// [RequireProtection] what is read of it. Both judge by its full backups, which whoever can only add objects can't take away.

var (
	// ErrNotEncrypting means that a writer has no recipients for an encrypted archive.
	ErrNotEncrypting = hint.New("nothing is backed up, because this archive is encrypted, and takes no plain backups",
		hint.Input.Say("encrypt the backup: %s", rerun.Set("--recipient", rerun.Key).Without("--no-encryption")).
			And("%s", newArchiveHint))
	// ErrNotSigning means that a writer has no signing key for a signed archive.
	ErrNotSigning = hint.New("nothing is backed up, because this archive is signed, and takes no unsigned backups",
		hint.Input.Say("sign the backup: %s", rerun.Set("--sign-key", rerun.File)).
			And("%s", newArchiveHint))
)

// AdmitWriter refuses a writer that protects its objects less than the archive's bases are.
func AdmitWriter(bases []Base, encrypts, signs bool) error {
	switch {
	case !encrypts && HasEncrypted(bases):
		return ErrNotEncrypting
	case !signs && len(SignersOf(bases)) > 0:
		return ErrNotSigning
	}
	return nil
}

// HasEncrypted reports whether any base is encrypted.
func HasEncrypted(bases []Base) bool {
	return slices.ContainsFunc(bases, func(b Base) bool { return b.Sealed })
}

// SignersOf returns the keys that have signed the bases, each once.
func SignersOf(bases []Base) (keys []ed25519.PublicKey) {
	for _, b := range bases {
		if b.Signer != nil && !HasSigner(keys, b.Signer) {
			keys = append(keys, b.Signer)
		}
	}
	return keys
}

// HasSigner reports whether a key is in a list.
func HasSigner(keys []ed25519.PublicKey, key ed25519.PublicKey) bool {
	return slices.ContainsFunc(keys, func(k ed25519.PublicKey) bool { return k.Equal(key) })
}

// KnownProtection is what a reader knows of an archive from its key files and its agent. It holds even if someone has replaced all
// objects.
type KnownProtection struct {
	Encrypted, Signed bool
	Writers           []ed25519.PublicKey // they write it now
	// Own are further keys of the user, which may have written it earlier or elsewhere.
	Own []ed25519.PublicKey
}

// RequireProtection adds to a reader's keys what the archive's objects must have. bases are all of the archive, the oldest first. The
// error is [unknownWriterError].
func RequireProtection(keys Keys, bases []Base, known KnownProtection) (_ Keys, err error) {
	keys.OnlyEncrypted = known.Encrypted || HasEncrypted(bases)
	if len(keys.Trusted) == 0 {
		keys.Trusted, keys.Trust, err = writersOf(bases, known)
		if err != nil {
			return keys, err
		}
	}
	first := slices.IndexFunc(bases, func(b Base) bool {
		trusted := keys.Trust == Named || HasSigner(keys.Trusted, b.Signer) // with Named, no earlier base is excused
		return trusted && (b.Sealed || !keys.OnlyEncrypted)
	})
	if first > 0 {
		keys.ProtectedSince = bases[first].Time
	}
	return keys, nil
}

// writersOf returns the writers to trust, or none if the archive is not signed.
func writersOf(bases []Base, known KnownProtection) ([]ed25519.PublicKey, Trust, error) {
	signers := SignersOf(bases)
	trusted := slices.DeleteFunc(slices.Clone(signers), func(key ed25519.PublicKey) bool { return !HasSigner(known.Own, key) })
	for _, key := range known.Writers {
		if !HasSigner(trusted, key) {
			trusted = append(trusted, key)
		}
	}
	switch {
	case len(trusted) > 0:
		return trusted, Noted, nil
	case known.Signed:
	case len(signers) == 0:
		return nil, Named, nil
	case len(signers) == 1 && staysSigned(bases):
		// Whoever could replace all of this writer's bases could as well leave them unsigned, so a refusal would protect no more.
		return signers, Assumed, nil
	}
	return nil, Named, &unknownWriterError{Signers: signers, Unsigned: !staysSigned(bases)}
}

// staysSigned reports whether no unsigned base follows a signed one.
func staysSigned(bases []Base) bool {
	first := slices.IndexFunc(bases, func(b Base) bool { return b.Signer != nil })
	return first < 0 || !slices.ContainsFunc(bases[first:], func(b Base) bool { return b.Signer == nil })
}

// unknownWriterError means that an archive is signed, and that it is not known which key to trust.
type unknownWriterError struct {
	Signers  []ed25519.PublicKey
	Unsigned bool // an unsigned base follows a signed one
}

func (e *unknownWriterError) Error() string {
	const most = 5 // anybody can add more
	lines := []string{"neither a key file nor an agent names its writer"}
	for _, key := range e.Signers[:min(len(e.Signers), most)] {
		lines = append(lines, "some backups are signed with "+WriterText(key))
	}
	if e.Unsigned {
		lines = append(lines, "some later ones are not signed")
	}
	return strings.Join(lines, "\n")
}
