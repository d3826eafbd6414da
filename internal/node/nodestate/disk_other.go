//go:build !linux

package nodestate

func readDisk(string) *Disk { return nil }
