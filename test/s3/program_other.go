//go:build !unix

package s3

import "testing"

func program(t testing.TB) string {
	t.Helper()
	t.Skip("needs Unix: the cache of test programs, which has versitygw")
	return ""
}
