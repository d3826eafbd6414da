//go:build !unix

package azure

import "testing"

func program(t testing.TB) string {
	t.Helper()
	t.Skip("needs Unix: the cache of test programs, which has Azurite")
	return ""
}
