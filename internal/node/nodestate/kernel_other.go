//go:build !linux

package nodestate

func (*State) readKernel() (k Kernel) { return k }
