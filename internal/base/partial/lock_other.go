//go:build !unix

package partial

import (
	"errors"
	"os"
)

// Lock is not supported: a lock of Windows would keep the process itself from opening the file again. Windows doesn't remove
// a file that is open, though.
func Lock(*os.File) (inUse bool, err error) { return false, errors.ErrUnsupported }
