package input

import (
	"bytes"
	"io"
	"io/fs"
	"os"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
)

// maxFile is several times the size of all public root certificates together.
const maxFile = 4 << 20

// ErrTooLarge means that a file is too large to be a key, a certificate or a configuration.
var ErrTooLarge = hint.New("it is larger than 4 MiB, which no key, certificate or configuration is", wrongFile)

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

var wrongFile = hint.Input.Say("check that you named the right file")
