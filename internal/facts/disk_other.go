//go:build !linux

package facts

// diskFree is only needed on control plane nodes, which run Linux.
func diskFree(string) *int64 { return nil }
