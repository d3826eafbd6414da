package durable

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"strings"
)

// CreateLinkable is [CreateTemp] for a file that [LinkTemp] can name. Only Linux has such files, and not on every file system.
func CreateLinkable(dir string) (*os.File, error) {
	if dir == "" { // Create takes the system's folder then
		return nil, os.ErrNotExist
	}
	return Unnamed(filepath.Join(dir, strings.Replace(pattern, "*", rand.Text(), 1)))
}

// LinkTemp gives a file from [CreateLinkable] a name on its file system, so that it outlasts [CloseTemp].
func LinkTemp(file *os.File, path string) error { return LinkPartial(file, path) }
