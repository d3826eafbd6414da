//go:build !linux

package partial

import (
	"errors"
	"os"
)

// Unnamed creates a file that is in no folder. Only Linux has such files.
func Unnamed(string) (*os.File, error) { return nil, errors.ErrUnsupported }

// Path returns a path by which this process can open a file again.
func Path(file *os.File) string { return file.Name() }

// Link gives a file from [Unnamed] a name.
func Link(*os.File, string) error { return errors.ErrUnsupported }
