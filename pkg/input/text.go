package input

import (
	"bytes"
	"io"
	"io/fs"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
)

// ErrNotText means that a file is binary, or has an encoding that no byte order mark announces.
var ErrNotText = hint.New("it has zero bytes, so it is binary, or UTF-16 without a byte order mark: want text in UTF-8", wrongFile)

// Decoded returns a text in UTF-8 without its byte order mark. Only that mark decides: a text without one is left as it is.
func Decoded(r io.Reader) io.Reader {
	return transform.NewReader(r, unicode.BOMOverride(transform.Nop))
}

// Text is [Decoded] for a text in memory, and also gives it Unix line ends.
func Text(content []byte) []byte {
	text, _ := io.ReadAll(Decoded(bytes.NewReader(content))) // what is not valid becomes U+FFFD
	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
	return bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
}

// Lines is [Text] for keys and certificates, in which indentation means nothing. It removes the blanks and quotes
// around the text and around each line. Files that were joined may have a byte order mark on any line.
func Lines(content []byte) (lines []byte) {
	for line := range bytes.Lines(Unquote(Text(content))) {
		lines = append(append(lines, Unquote(bytes.TrimPrefix(line, []byte("\ufeff")))...), '\n')
	}
	return lines
}

// CheckText returns [ErrNotText] unless text, as [Text] or [Lines] returned it, can be one.
func CheckText(text []byte) error {
	if bytes.IndexByte(text, 0) >= 0 {
		return ErrNotText
	}
	return nil
}

// ReadText is [Read], [Text] and [CheckText].
func ReadText(path string) ([]byte, error) { return readAs(Text, path) }

// ReadLines is [Read], [Lines] and [CheckText].
func ReadLines(path string) ([]byte, error) { return readAs(Lines, path) }

func readAs(decode func([]byte) []byte, path string) ([]byte, error) {
	content, err := Read(path)
	if err != nil {
		return nil, err
	}
	text := decode(content)
	if err := CheckText(text); err != nil {
		return nil, &fs.PathError{Op: "read", Path: path, Err: err}
	}
	return text, nil
}
