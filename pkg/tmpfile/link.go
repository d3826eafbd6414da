package tmpfile

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/internal/base/partial"
)

// CreateLinkable is [Create] for a file that [Link] can name. Only Linux has such files, and not on every file system.
func CreateLinkable(dir string) (*os.File, error) {
	if dir == "" { // Create takes the system's folder then
		return nil, os.ErrNotExist
	}
	return partial.Unnamed(filepath.Join(dir, strings.Replace(pattern, "*", rand.Text(), 1)))
}

// Link gives a file from [CreateLinkable] a name on its file system, so that it outlasts [Close].
func Link(file *os.File, path string) error { return partial.Link(file, path) }
