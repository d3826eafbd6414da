package backup

import (
	"bytes"
	"io"
	"os"

	"filippo.io/age/armor"
)

// IsAgeFile reports whether path is a regular file that begins like one of age, even if it is damaged further on.
func IsAgeFile(path string) bool {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() { // a read would take from a pipe
		return false
	}
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close() //nolint:errcheck // only read
	start, _ := io.ReadAll(io.LimitReader(file, 128))
	start = bytes.TrimSpace(start)
	return bytes.HasPrefix(start, []byte("age-encryption.org/")) || bytes.HasPrefix(start, []byte(armor.Header))
}
