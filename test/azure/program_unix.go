//go:build unix

package azure

import (
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
)

// program returns the folder of Azurite in the cache, and fills it first if necessary.
func program(t testing.TB) string {
	t.Helper()
	dir, err := binaries.Ensure(t.Context(), t.Output(), binaries.Azurite)
	if err != nil {
		t.Fatal(err)
	}
	return dir
}
