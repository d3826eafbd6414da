package backup

import (
	"context"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// admit refuses a writer that would add plain objects to an encrypted archive, or unsigned ones to a
// signed one. Another cluster's bases don't count, so whoever can't read the archive can't stop the backup by adding one.
func admit(ctx context.Context, a *store.Archive, owns func(store.Identity) error) error {
	if a.Encrypts() && a.Signs() {
		return nil
	}
	bases, err := a.AllBases(ctx)
	if err != nil {
		return err
	}
	own := slices.DeleteFunc(bases, func(b store.Base) bool { return owns(b.Info.Identity) != nil })
	return store.AdmitWriter(own, a.Encrypts(), a.Signs())
}
