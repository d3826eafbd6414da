//go:build !linux

package tmpfile

import (
	"errors"
	"os"
)

// CreateLinkable is [Create] for a file that [Link] can name. Only Linux has such files.
func CreateLinkable(string) (*os.File, error) { return nil, errors.ErrUnsupported }

// Link gives a file from [CreateLinkable] a name.
func Link(*os.File, string) error { return errors.ErrUnsupported }
