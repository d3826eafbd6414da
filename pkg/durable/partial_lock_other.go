//go:build !unix

package durable

import (
	"errors"
	"os"
)

// LockPartial is not supported: a lock of Windows would keep the process itself from opening the file again. Windows doesn't remove
// a file that is open, though.
func LockPartial(*os.File) (inUse bool, err error) { return false, errors.ErrUnsupported }
