//go:build unix

package past_test

import (
	"errors"
	"math"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// A base that is larger than the free space does not fill the disk, which may be etcd's own.
func TestOpenArchiveLargerThanTheDisk(t *testing.T) {
	t.Parallel()
	plan := &archive.ReadPlan{Chain: store.Chain{Base: store.Base{Info: store.Info{Size: math.MaxInt64}}}}
	if _, err := past.OpenArchive(t.Context(), nil, plan, t.TempDir()); !errors.Is(err, restore.ErrNoSpace) {
		t.Errorf("%v, want %v", err, restore.ErrNoSpace)
	}
}
