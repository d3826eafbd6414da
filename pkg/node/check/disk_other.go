//go:build !linux

package check

func readDisk(string) *Disk { return nil }
