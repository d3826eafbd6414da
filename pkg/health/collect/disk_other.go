//go:build !linux

package collect

// diskFree is only needed on control plane nodes, which run Linux.
func diskFree(string) *int64 { return nil }
