package store

import (
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/sha256"

	"filippo.io/age"
)

// Signers returns the signing keys that age's own kinds of private keys give for an archive. So a new installation signs
// like the last one, and a copy of the key file without its comments still knows the writer. A signing key doesn't give the
// private key away.
func Signers(identities []age.Identity, id ArchiveID) (signers []ed25519.PrivateKey) {
	for _, identity := range identities {
		var secret string
		switch key := identity.(type) {
		case *age.X25519Identity:
			secret = key.String()
		case *age.HybridIdentity:
			secret = key.String()
		default:
			continue
		}
		seed, err := hkdf.Key(sha256.New, []byte(secret), nil, "kubectl-etcd writer 1\n"+id.String(), ed25519.SeedSize)
		if err != nil {
			panic(err) // only for a length that is too large
		}
		signers = append(signers, ed25519.NewKeyFromSeed(seed))
	}
	return signers
}

// PublicSigningKey returns the public half of a signing key.
func PublicSigningKey(signer ed25519.PrivateKey) ed25519.PublicKey {
	return signer.Public().(ed25519.PublicKey)
}
