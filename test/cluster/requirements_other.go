//go:build !unix

package cluster

import (
	"fmt"
	"runtime"
)

// Supported says why this machine can't run a cluster.
func Supported() error { return fmt.Errorf("%w (this is %s)", ErrUnsupported, runtime.GOOS) }
