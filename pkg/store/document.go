package store

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// maxPruned limits the size of the list of pruned revisions, which grows with the number of bases. maxInfo limits all
// other documents. Decoded, a forged document may take ten times as much memory.
const maxPruned = 2 << 20

// document is the stored form of JSON. SHA256 is the checksum of the bytes of Content.
type document struct {
	SHA256  string          `json:"sha256"`
	Content json.RawMessage `json:"content"`
	// Signature is the writer's signature of the content at this location; empty if there is none.
	Signature []byte `json:"signature,omitempty"`
}

// encodeDocument encodes v. sign returns the content's signature; it may be nil.
func encodeDocument(v any, sign func(content []byte) []byte) ([]byte, error) {
	content, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(content)
	d := document{SHA256: hex.EncodeToString(sum[:]), Content: content}
	if sign != nil {
		d.Signature = sign(content)
	}
	b, err := json.Marshal(d)
	return append(b, '\n'), err
}

// decodeDocument returns ErrDamaged for anything that encodeDocument can't have written. Unknown
// fields in the content are allowed, because newer versions may add some.
func decodeDocument(b []byte, v any) (d document, err error) {
	strict := json.NewDecoder(bytes.NewReader(b))
	strict.DisallowUnknownFields()
	if err := strict.Decode(&d); err != nil {
		return d, damaged("%w", err)
	}
	if rest, err := io.ReadAll(strict.Buffered()); err != nil || string(bytes.TrimRight(rest, "\n")) != "" || strict.More() {
		return d, damaged("unexpected data after the document")
	}
	sum := sha256.Sum256(d.Content)
	if d.SHA256 != hex.EncodeToString(sum[:]) {
		return d, damaged("its checksum")
	}
	if err := json.Unmarshal(d.Content, v); err != nil {
		return d, damaged("%w", err)
	}
	return d, nil
}

// readDocument reads and decodes a document of limited size.
func readDocument(r io.Reader, v any, limit int) (document, error) {
	b, err := io.ReadAll(io.LimitReader(r, int64(limit)+1))
	if err != nil {
		return document{}, err
	}
	if len(b) > limit {
		return document{}, damaged("a document of over %d bytes", limit)
	}
	return decodeDocument(b, v)
}

// joinClose closes c and joins its error to err.
func joinClose(err error, c io.Closer, what string) error {
	if closeErr := c.Close(); closeErr != nil {
		err = errors.Join(err, fmt.Errorf("close %s: %w", what, closeErr))
	}
	return err
}
