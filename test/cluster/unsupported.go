package cluster

import "errors"

// ErrUnsupported means that this machine can't run a test cluster.
var ErrUnsupported = errors.New("a test cluster needs root on Debian or Ubuntu")
