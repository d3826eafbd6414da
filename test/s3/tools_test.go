//go:build tools

package s3_test

import (
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/test/s3"
)

// The real server passes the tests that the fake passes.
func TestToolVersity(t *testing.T) {
	for name, test := range serverTests {
		t.Run(name, func(t *testing.T) { test(t, s3.Start) })
	}
}
