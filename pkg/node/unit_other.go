//go:build !linux

package node

func locked(string) bool      { return false }
func readOnly(string) bool    { return false }
func ownedByRoot(string) bool { return false }

func copyRights(_, _ string) error { return nil }
