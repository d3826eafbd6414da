package store

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// signatureSize is the size of a stored signature: the public key of its writer, followed by the
// ed25519 signature.
const signatureSize = ed25519.PublicKeySize + ed25519.SignatureSize

// signed returns the bytes to sign. They include the place (archive, timeline and name), so that
// the signature is invalid anywhere else.
func signed(place string, content []byte) []byte {
	return append([]byte("kubectl-etcd signature 1\n"+place+"\n"), content...)
}

// sign returns the writer's signature, or nil if the writer has no key.
func (a *Archive) sign(place string, content []byte) []byte {
	key := a.keys.Signer
	if key == nil {
		return nil
	}
	return append(bytes.Clone(publicHalf(key)), ed25519.Sign(key, signed(place, content))...)
}

// signEnvelope signs a segment for its place. ed25519 is deterministic, so a second upload has the
// same signature.
func (a *Archive) signEnvelope(place string, e *segment.Envelope) {
	if a.keys.Signer == nil {
		return
	}
	e.Signature = make([]byte, signatureSize) // the signed bytes include its length
	e.Signature = a.sign(place, e.Signed())
}

// verifyOrigin returns ErrOrigin unless a trusted writer has signed the content for this place. If
// no trusted writers are set, it accepts everything.
func (a *Archive) verifyOrigin(place string, content, signature []byte) error {
	if !a.requiresSignature() {
		return nil
	}
	if why := a.originProblem(place, content, signature); why != "" {
		return fmt.Errorf("read %s: %w: %s", place, ErrOrigin, why)
	}
	return nil
}

// originProblem returns why a signature is not accepted; empty if it is.
func (a *Archive) originProblem(place string, content, signature []byte) string {
	switch {
	case len(signature) == 0:
		return "it is not signed"
	case len(signature) != signatureSize:
		return fmt.Sprintf("a signature of %d bytes is invalid", len(signature))
	}
	key, made := ed25519.PublicKey(signature[:ed25519.PublicKeySize]), signature[ed25519.PublicKeySize:]
	switch {
	case !slices.ContainsFunc(a.keys.Trusted, func(t ed25519.PublicKey) bool { return t.Equal(key) }):
		return "it names the key " + WriterFingerprint(key)
	case !ed25519.Verify(key, signed(place, content), made):
		return "its signature doesn't match its content or location"
	}
	return ""
}

// requiresSignature reports whether only trusted writers' objects are read.
func (a *Archive) requiresSignature() bool { return len(a.keys.Trusted) > 0 }

// Own returns the archive for pruning by its writer. If the writer signs, only its own objects
// count.
func (a *Archive) Own() *Archive {
	own := *a
	if a.keys.Signer != nil {
		own.keys.Trusted = []ed25519.PublicKey{publicHalf(a.keys.Signer)}
	}
	return &own
}

// VerifyRevisionOrigin returns ErrOrigin if an object that determined a revision by its name is not
// from a trusted writer.
func (a *Archive) VerifyRevisionOrigin(ctx context.Context, c *Contents, revision segment.Revision) error {
	if !a.requiresSignature() && !a.keys.OnlyEncrypted {
		return nil
	}
	for _, b := range c.Bases {
		if b.Revision == revision && b.Refused != nil {
			return b.Refused
		}
	}
	for _, s := range c.Segments {
		doubtful := a.requiresSignature() || a.keys.refusesPlain(s.Sealed)
		if !doubtful || s.First > revision+1 || s.Last < revision {
			continue
		}
		if _, err := a.Envelope(ctx, c.Timeline.ID, s); errors.Is(err, ErrOrigin) {
			return err
		}
	}
	return nil
}

// Origin says whether the writers of what was read are known.
type Origin struct {
	Proven bool `json:"proven"`
	// Writers are the fingerprints of the trusted keys. Each object is signed with one of them.
	Writers []string `json:"writers,omitempty"`
}

// Origin returns the origin of everything that can be read through the archive.
func (a *Archive) Origin() Origin {
	if a.keys.Trust == Assumed {
		return Origin{}
	}
	o := Origin{Proven: a.requiresSignature()}
	for _, key := range a.keys.Trusted {
		o.Writers = append(o.Writers, WriterFingerprint(key))
	}
	return o
}

// WriterFingerprint returns "SHA256:…", like ssh-keygen -l.
func WriterFingerprint(key ed25519.PublicKey) string { return ssh.FingerprintSHA256(sshPublic(key)) }

// WriterText returns the public key in the form that ParseWriters accepts: "ssh-ed25519 AAAA…".
func WriterText(key ed25519.PublicKey) string {
	return strings.TrimSpace(string(ssh.MarshalAuthorizedKey(sshPublic(key))))
}

func sshPublic(key ed25519.PublicKey) ssh.PublicKey {
	public, err := ssh.NewPublicKey(key)
	if err != nil {
		panic("store: internal error: an ed25519 key of " + err.Error())
	}
	return public
}

func publicHalf(key ed25519.PrivateKey) ed25519.PublicKey {
	return key.Public().(ed25519.PublicKey)
}

// ParseWriters parses the public keys of writers: ssh-ed25519 …, or the path of a file with one key
// per line. Errors are ErrKeys.
func ParseWriters(texts []string) (list []ed25519.PublicKey, err error) {
	for _, text := range texts {
		if input.HasKey(text) {
			return nil, fmt.Errorf("%w %s: this is a secret key: use the writer's public key, ssh-ed25519 …", ErrTrustedWriter, input.HiddenKey)
		}
		more, err := parseWriter(string(input.Unquote([]byte(text))))
		if err != nil {
			return nil, fmt.Errorf("%w %q: %w", ErrTrustedWriter, text, err)
		}
		list = append(list, more...)
	}
	return list, nil
}

func parseWriter(text string) ([]ed25519.PublicKey, error) {
	if strings.HasPrefix(text, "ssh-") {
		return parseLines(text, ParseWriter)
	}
	content, err := input.ReadLines(text)
	if err != nil {
		return nil, fmt.Errorf("it is not ssh-ed25519 … or a file with such keys: %w", err)
	}
	return parseLines(string(content), ParseWriter)
}

// ParseWriter parses one public key of a writer: ssh-ed25519 ….
func ParseWriter(line string) (ed25519.PublicKey, error) {
	if strings.Contains(line, "PRIVATE KEY") {
		return nil, errors.New("this is a secret key: use the writer's public key, ssh-ed25519 …")
	}
	public, _, _, _, err := ssh.ParseAuthorizedKey([]byte(line))
	if err != nil {
		return nil, err
	}
	if crypto, ok := public.(ssh.CryptoPublicKey); ok {
		if key, ok := crypto.CryptoPublicKey().(ed25519.PublicKey); ok {
			return key, nil
		}
	}
	return nil, fmt.Errorf("the key has the type %s, but must be ssh-ed25519", public.Type())
}

// ReadSigner reads a writer's private key: ed25519, in the format of ssh-keygen or PKCS #8. passphrase is as for
// [ReadIdentities]. Errors are ErrKeys.
func ReadSigner(path string, passphrase func(file string) (string, error)) (ed25519.PrivateKey, error) {
	if input.HasKey(path) {
		return nil, fmt.Errorf("%w %s: %w", ErrSigner, input.HiddenKey, errNotFile)
	}
	key, err := readSigner(path, passphrase)
	if err != nil {
		return nil, fmt.Errorf("%w %s: %w", ErrSigner, path, err)
	}
	return key, nil
}

func readSigner(path string, passphrase func(string) (string, error)) (ed25519.PrivateKey, error) {
	content, err := input.ReadLines(path)
	if err != nil {
		return nil, err
	}
	return parseSigner(unfolded(content), func() (string, error) { return ask(passphrase, path) })
}

// ParseSigner is [ReadSigner] for the content of a file.
func ParseSigner(content []byte) (ed25519.PrivateKey, error) {
	return parseSigner(unfolded(input.Lines(content)), func() (string, error) { return ask(nil, "") })
}

func parseSigner(content []byte, passphrase func() (string, error)) (ed25519.PrivateKey, error) {
	raw, err := parseSSHKey(content, passphrase)
	if err != nil {
		return nil, err
	}
	switch key := raw.(type) {
	case *ed25519.PrivateKey: // OpenSSH format
		return *key, nil
	case ed25519.PrivateKey: // PKCS #8
		return key, nil
	}
	return nil, errors.New("it is no ed25519 key")
}
