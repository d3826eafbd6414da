//go:build unix

package cli

import (
	"errors"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

func TestFailureOfTheStoreIsNoDamage(t *testing.T) {
	if code, stderr := runError(t.Context(), errors.Join(snapshot.ErrDamaged, store.ErrUnreachable)); code != ExitError {
		t.Errorf("exit code %d:\n%s", code, stderr)
	}
}
