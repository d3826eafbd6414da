//go:build !linux

package durable

import (
	"errors"
	"os"
)

// Unnamed creates a file that is in no folder. Only Linux has such files.
func Unnamed(string) (*os.File, error) { return nil, errors.ErrUnsupported }

// PartialPath returns a path by which this process can open a file again.
func PartialPath(file *os.File) string { return file.Name() }

// LinkPartial gives a file from [Unnamed] a name.
func LinkPartial(*os.File, string) error { return errors.ErrUnsupported }
