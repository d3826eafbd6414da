package store

import (
	"bytes"
	"crypto"
	"crypto/ed25519"
	"crypto/rsa"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"filippo.io/age"
	"filippo.io/age/agessh"
	"filippo.io/age/armor"
	"golang.org/x/crypto/ssh"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

// Keys are for encryption and signatures. To encrypt, a writer needs only recipients, which are
// public keys.
type Keys struct {
	Recipients []age.Recipient
	// Temporary is the one of them whose private key exists only in the writer's memory; it may be nil. It is not recorded.
	Temporary  age.Recipient
	Identities []age.Identity
	// Signer signs bases and segments when they are written; nil if they are not signed.
	Signer ed25519.PrivateKey
	// Trusted are the writers whose bases and segments are read. If it is empty, all are read,
	// signed or not.
	Trusted []ed25519.PublicKey
	Trust   Trust
	// OnlyEncrypted refuses the objects that are not encrypted, with ErrPlain.
	OnlyEncrypted bool
	// ProtectedSince is the time of the first base that is read, if earlier ones are refused.
	ProtectedSince time.Time
}

// Encrypts reports whether objects are encrypted when they are written.
func (k Keys) Encrypts() bool { return len(k.Recipients) > 0 }

// seal encrypts to all recipients. Without recipients it passes the bytes on. Close completes the
// encryption and leaves w open.
func (k Keys) seal(w io.Writer) (io.WriteCloser, error) {
	if !k.Encrypts() {
		return nopCloser{w}, nil
	}
	return age.Encrypt(w, k.Recipients...)
}

type nopCloser struct{ io.Writer }

func (nopCloser) Close() error { return nil }

// unseal decrypts what seal has written. sealed says whether it is encrypted, which the object's
// name shows.
func (k Keys) unseal(r io.Reader, sealed bool) (io.Reader, error) {
	if k.refusesPlain(sealed) {
		return nil, ErrPlain
	}
	if !sealed {
		return r, nil
	}
	if len(k.Identities) == 0 {
		return nil, fmt.Errorf("%w: no private key is given", ErrSealed)
	}
	plain, err := age.Decrypt(r, k.Identities...)
	var none *age.NoIdentityMatchError
	switch {
	case errors.As(err, &none):
		return nil, fmt.Errorf("%w: it is encrypted for another key", ErrSealed)
	case err != nil:
		return nil, damaged("%w", err)
	}
	return plain, nil
}

// ParseRecipients parses public keys: age1…, ssh-ed25519 … or ssh-rsa …, or the path of a file with
// one key per line. Errors are ErrKeys.
func ParseRecipients(texts []string) (list []age.Recipient, err error) {
	for _, text := range texts {
		if input.HasKey(text) {
			return nil, fmt.Errorf("%w: recipient: that is a secret key: a recipient is the public one, age1…", ErrKeys)
		}
		more, err := parseRecipient(string(input.Unquote([]byte(text))))
		if err != nil {
			return nil, fmt.Errorf("%w: recipient %q: %w", ErrKeys, text, err)
		}
		list = append(list, more...)
	}
	return list, nil
}

func parseRecipient(text string) ([]age.Recipient, error) {
	switch {
	case text == "":
		return nil, errors.New("it is empty")
	case strings.HasPrefix(text, "AGE-SECRET-KEY-"): // too short to be a whole one
		return nil, errors.New("that is a secret key: a recipient is the public one, age1…")
	case strings.HasPrefix(text, "age1"), strings.HasPrefix(text, "ssh-"):
		one, err := parsePublicKey(text)
		if err != nil {
			return nil, err
		}
		return []age.Recipient{one}, nil
	}
	content, err := input.ReadLines(text)
	if err != nil {
		return nil, fmt.Errorf("it is not age1…, ssh-ed25519 …, ssh-rsa … or a file with such keys: %w", err)
	}
	return parseLines(string(content), parsePublicKey)
}

// parseLines parses one key per line, and skips empty lines and comments.
func parseLines[K any](content string, parse func(line string) (K, error)) (list []K, err error) {
	for n, line := range strings.Split(content, "\n") {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		one, err := parse(line)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", n+1, err)
		}
		list = append(list, one)
	}
	if len(list) == 0 {
		return nil, errors.New("that file contains no key")
	}
	return list, nil
}

func parsePublicKey(text string) (age.Recipient, error) {
	if strings.HasPrefix(text, "ssh-") {
		return agessh.ParseRecipient(text)
	}
	if strings.HasPrefix(text, "AGE-SECRET-KEY-") || input.HasKey(text) {
		return nil, errors.New("there is a secret key: a recipient is the public one, age1…")
	}
	if !strings.HasPrefix(text, "age1") { // age's error would show the line, which may be another program's secret
		return nil, errors.New("it is not age1…, ssh-ed25519 … or ssh-rsa …")
	}
	if strings.HasPrefix(text, "age1pq1") {
		return age.ParseHybridRecipient(text)
	}
	return age.ParseX25519Recipient(text)
}

var errNotFile = errors.New("that is the secret key itself: save it in a file, and pass the file's name")

// ReadIdentities reads files with age's secret keys or ssh's private keys. passphrase is called for
// a file that is protected by one; if it is nil, such a file is an error. Errors are
// ErrKeys.
func ReadIdentities(paths []string, passphrase func(file string) (string, error)) (list []age.Identity, err error) {
	for _, path := range paths {
		more, _, err := ReadKeyFile(path, passphrase)
		if err != nil {
			return nil, err
		}
		list = append(list, more...)
	}
	return list, nil
}

// ReadKeyFile is ReadIdentities for one file. It also returns the file's decrypted text, for its comments.
func ReadKeyFile(path string, passphrase func(file string) (string, error)) (list []age.Identity, text []byte, err error) {
	if input.HasKey(path) {
		return nil, nil, fmt.Errorf("%w %s: %w", ErrIdentity, input.HiddenKey, errNotFile)
	}
	content, err := input.Read(path)
	if err == nil {
		list, text, err = parseKeyFile(content, func() (string, error) { return ask(passphrase, path) })
	}
	if err != nil {
		return nil, nil, fmt.Errorf("%w %s: %w", ErrIdentity, path, err)
	}
	return list, text, nil
}

func ask(passphrase func(string) (string, error), path string) (string, error) {
	if passphrase == nil {
		return "", errors.New("it is protected by a passphrase, and there is no terminal to ask for it")
	}
	return passphrase(path)
}

func parseKeyFile(content []byte, passphrase func() (string, error)) (list []age.Identity, text []byte, err error) {
	text = unfolded(input.Lines(content))
	switch {
	case bytes.HasPrefix(content, []byte("age-encryption.org/")): // not a text
		text, err = decryptKeyFile(bytes.NewReader(content), passphrase)
	case input.CheckText(text) != nil:
		return nil, nil, input.ErrNotText
	case bytes.HasPrefix(text, []byte(armor.Header)):
		text, err = decryptKeyFile(armor.NewReader(bytes.NewReader(text)), passphrase)
	case bytes.Contains(text, []byte("PRIVATE KEY-----")):
		one, err := parseSSHIdentity(text, passphrase)
		return []age.Identity{one}, text, err
	}
	if err == nil {
		list, err = parseLines(string(text), parseAgeIdentity)
	}
	return list, text, err
}

// parseAgeIdentity has its own errors, because age's can show a part of the line.
func parseAgeIdentity(line string) (age.Identity, error) {
	switch list, err := age.ParseIdentities(strings.NewReader(line)); {
	case err == nil:
		return list[0], nil
	case strings.HasPrefix(line, "AGE-SECRET-KEY-"):
		return nil, errors.New("the key is cut off or mistyped")
	case strings.HasPrefix(line, "age1"), strings.HasPrefix(line, "ssh-"):
		return nil, errors.New("this is a public key, and the private one is needed")
	}
	return nil, errors.New("it is not a private key of age or SSH")
}

func parseSSHKey(text []byte, passphrase func() (string, error)) (crypto.PrivateKey, error) {
	key, err := ssh.ParseRawPrivateKey(text)
	if errors.As(err, new(*ssh.PassphraseMissingError)) {
		var word string
		if word, err = passphrase(); err == nil {
			key, err = ssh.ParseRawPrivateKeyWithPassphrase(text, []byte(word))
		}
	}
	return key, err
}

func parseSSHIdentity(text []byte, passphrase func() (string, error)) (age.Identity, error) {
	key, err := parseSSHKey(text, passphrase)
	if err != nil {
		return nil, err
	}
	switch key := key.(type) {
	case *ed25519.PrivateKey: // OpenSSH format
		return agessh.NewEd25519Identity(*key)
	case ed25519.PrivateKey: // PKCS #8
		return agessh.NewEd25519Identity(key)
	case *rsa.PrivateKey:
		return agessh.NewRSAIdentity(key)
	}
	return nil, errors.New("it is neither an ed25519 nor an RSA key")
}

func decryptKeyFile(r io.Reader, passphrase func() (string, error)) ([]byte, error) {
	word, err := passphrase()
	if err != nil {
		return nil, err
	}
	one, err := age.NewScryptIdentity(word)
	if err != nil {
		return nil, err
	}
	plain, err := age.Decrypt(r, one)
	if err != nil {
		return nil, err
	}
	content, err := io.ReadAll(plain) // no larger than its file
	return input.Lines(content), err
}
