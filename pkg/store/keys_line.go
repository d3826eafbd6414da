package store

import (
	"bytes"
	"regexp"
	"slices"
)

var (
	ageKeyInLine = regexp.MustCompile(`AGE-SECRET-KEY-(?:PQ-)?1[0-9A-Z]+`)
	pemInLine    = regexp.MustCompile(`^(-----BEGIN [A-Z ]+-----)([^-]+)(-----END [A-Z ]+-----)$`)
)

// unfolded returns the text of a key file with its line ends, if a one-line field of a password manager has removed them.
// A key of age would otherwise be a part of the comment before it.
func unfolded(text []byte) []byte {
	line := bytes.TrimSpace(text)
	if bytes.ContainsRune(line, '\n') {
		return text
	}
	if m := pemInLine.FindSubmatch(line); m != nil {
		lines := slices.Collect(slices.Chunk(bytes.Join(bytes.Fields(m[2]), nil), 64))
		return bytes.Join(slices.Concat(m[1:2], lines, m[3:]), []byte("\n"))
	}
	if keys := ageKeyInLine.FindAll(line, -1); keys != nil && line[0] == '#' {
		return bytes.Join(keys, []byte("\n"))
	}
	return text
}
