//go:build !linux

package check

func waitsForDisk(int) bool { return false }
