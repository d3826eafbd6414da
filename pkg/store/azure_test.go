//go:build azurite

package store

import (
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/test/azure"
)

// TestContractOfAzure runs with make test-azure, because the emulator needs node and npm.
func TestContractOfAzure(t *testing.T) { contractOfServer(t, azure.Start(t), testUpload(0)) }
