package input

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"os"
	"strings"
	"unicode/utf16"
)

// maxFile is several times the size of all public root certificates together.
const maxFile = 4 << 20

// ErrTooLarge means that a file is too large to be a key, a certificate or a configuration.
var ErrTooLarge = errors.New("it is larger than 4 MiB, which no key, certificate or configuration is")

// Read returns the bytes of a small file or a pipe. Its errors are of type [*fs.PathError].
func Read(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // only read
	content, err := io.ReadAll(io.LimitReader(file, maxFile+1))
	if len(content) > maxFile {
		return nil, &fs.PathError{Op: "read", Path: path, Err: ErrTooLarge}
	}
	return content, err
}

// ReadText is [Read] and [Text].
func ReadText(path string) ([]byte, error) {
	content, err := Read(path)
	return Text(content), err
}

// ReadLines is [Read] and [Lines].
func ReadLines(path string) ([]byte, error) {
	content, err := Read(path)
	return Lines(content), err
}

// Text returns a text in UTF-8, without a byte order mark, and with Unix line ends.
func Text(content []byte) []byte {
	if order := orderOf(content); order != nil {
		units := make([]uint16, len(content)/2)
		for i := range units {
			units[i] = order.Uint16(content[2*i:])
		}
		content = []byte(string(utf16.Decode(units)))
	}
	content = bytes.ReplaceAll(bytes.TrimPrefix(content, []byte("\ufeff")), []byte("\r\n"), []byte("\n"))
	return bytes.ReplaceAll(content, []byte("\r"), []byte("\n"))
}

// orderOf returns the byte order of a text in UTF-16, or nil. Without a mark, the text must begin with ASCII.
func orderOf(b []byte) binary.ByteOrder {
	switch {
	case len(b) < 2:
		return nil
	case b[0] == 0xff && b[1] == 0xfe, b[0] != 0 && b[1] == 0:
		return binary.LittleEndian
	case b[0] == 0xfe && b[1] == 0xff, b[0] == 0 && b[1] != 0:
		return binary.BigEndian
	}
	return nil
}

// Lines is [Text] for keys and certificates, in which indentation means nothing. It removes the blanks and quotes
// around the text and around each line. Files that were joined may have a byte order mark on any line.
func Lines(content []byte) (lines []byte) {
	for line := range bytes.Lines(Unquote(bytes.ReplaceAll(Text(content), []byte("\ufeff"), nil))) {
		lines = append(append(lines, Unquote(line)...), '\n')
	}
	return lines
}

// Unquote removes the blanks around a value, and then one pair of quotes, if it has no others of that kind.
func Unquote(value []byte) []byte {
	value = bytes.TrimSpace(value)
	if n := len(value); n >= 2 && (value[0] == '"' || value[0] == '\'') && bytes.IndexByte(value[1:], value[0]) == n-2 {
		return value[1 : n-1]
	}
	return value
}

// SameFile reports whether a and b are the same file, for example through a link.
func SameFile(a, b string) bool {
	first, err := os.Stat(a)
	if err != nil {
		return false
	}
	second, err := os.Stat(b)
	return err == nil && os.SameFile(first, second)
}

// List splits a text at a separator. It removes the blanks around each part, and leaves out empty parts.
func List(text, separator string) (parts []string) {
	for part := range strings.SplitSeq(text, separator) {
		if part = strings.TrimSpace(part); part != "" {
			parts = append(parts, part)
		}
	}
	return parts
}
