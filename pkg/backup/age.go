package backup

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"hash"
	"io"
	"slices"

	"filippo.io/age"
)

// This part of the package writes a file of age that its writer can read back, although it has only public keys.
//
// age encrypts a file with a random key, and that key for each recipient (https://age-encryption.org/v1). A [AgeWriter]
// keeps the random key in memory. So a snapshot is verified in the encrypted file itself, and needs no other copy.

// AgeWriter encrypts what is written to it. Only after Close can the result be decrypted to its end.
type AgeWriter struct {
	io.WriteCloser
	out   *bufio.Writer // holds back the header until there is data
	first *keyKeeper
	sum   hash.Hash
	size  ageCounter
}

// NewAgeWriter returns a Writer to w for at least one recipient. It writes nothing to w yet. Its errors are about the
// recipients.
func NewAgeWriter(w io.Writer, recipients []age.Recipient) (*AgeWriter, error) {
	e := &AgeWriter{first: &keyKeeper{Recipient: recipients[0]}, sum: sha256.New()}
	e.out = bufio.NewWriterSize(io.MultiWriter(w, e.sum, &e.size), 256<<10)
	var err error
	e.WriteCloser, err = age.Encrypt(e.out, slices.Concat([]age.Recipient{e.first}, recipients[1:])...)
	if err != nil {
		return nil, err
	}
	return e, nil
}

// Close writes the end of the file, and leaves the underlying writer open.
func (w *AgeWriter) Close() error {
	if err := w.WriteCloser.Close(); err != nil {
		return err
	}
	return w.out.Flush()
}

// Sum returns the size and the SHA-256, in hex, of the encrypted bytes so far.
func (w *AgeWriter) Sum() (size int64, sum string) {
	return int64(w.size), hex.EncodeToString(w.sum.Sum(nil))
}

// Open returns the plain text of the size bytes that w has written to r. A read fails where they have changed.
func (w *AgeWriter) Open(r io.ReaderAt, size int64) (*io.SectionReader, error) {
	plain, plainSize, err := age.DecryptReaderAt(r, size, age.NewInjectedFileKeyIdentity(w.first.key))
	if err != nil {
		return nil, err
	}
	return io.NewSectionReader(plain, 0, plainSize), nil
}

// ageCounter counts the bytes that are written to it.
type ageCounter int64

func (c *ageCounter) Write(p []byte) (int, error) {
	*c += ageCounter(len(p))
	return len(p), nil
}

// keyKeeper is a recipient that remembers the file's key.
type keyKeeper struct {
	age.Recipient
	key []byte
}

// WrapWithLabels implements [age.RecipientWithLabels]. By their labels, age refuses to mix post-quantum keys with others.
func (k *keyKeeper) WrapWithLabels(key []byte) ([]*age.Stanza, []string, error) {
	k.key = bytes.Clone(key)
	return wrap(k.Recipient, key)
}

func wrap(r age.Recipient, key []byte) ([]*age.Stanza, []string, error) {
	if labelled, ok := r.(age.RecipientWithLabels); ok {
		return labelled.WrapWithLabels(key)
	}
	stanzas, err := r.Wrap(key)
	return stanzas, nil, err
}
