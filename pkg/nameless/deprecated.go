// Package nameless provides temporary files without a name.
//
// Deprecated: Use package [tmpfile].
package nameless

import (
	"os"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/tmpfile"
)

// Create creates a temporary file in dir.
//
// Deprecated: Use [tmpfile.Create].
func Create(dir string) (*os.File, error) { return tmpfile.Create(dir) }

// Adopt opens an existing file and unlinks it.
//
// Deprecated: Use [tmpfile.Unlink].
func Adopt(path string) (*os.File, error) { return tmpfile.Unlink(path) }

// Again returns another handle for an open file.
//
// Deprecated: Use [tmpfile.Dup].
func Again(file *os.File) (*os.File, error) { return tmpfile.Dup(file) }

// Close closes a file from Create or Adopt.
//
// Deprecated: Use [tmpfile.Close].
func Close(file *os.File) error { return tmpfile.Close(file) }

// Sweep removes the files that a killed process has left in dir.
//
// Deprecated: Use [tmpfile.Sweep].
func Sweep(dir string, now time.Time) { tmpfile.Sweep(dir, now) }
