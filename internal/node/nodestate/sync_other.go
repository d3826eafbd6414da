//go:build !linux

package nodestate

func waitsForDisk(int) bool { return false }
