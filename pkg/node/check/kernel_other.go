//go:build !linux

package check

func (*State) readKernel() (k Kernel) { return k }
