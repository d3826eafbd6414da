//go:build !unix

package gcs

import "testing"

func program(t testing.TB) string {
	t.Helper()
	t.Skip("needs Unix: the cache of test programs, which has fake-gcs-server")
	return ""
}
