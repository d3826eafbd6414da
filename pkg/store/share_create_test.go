package store

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"gocloud.dev/blob"
)

func TestAShareThatGoesJustBeforeAnUploadLeavesNothing(t *testing.T) {
	o := newOriginal(t, 1)
	b := o.archive.bucket
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	const key = "prod/main/records/inventory/page"
	_, err := b.share.create(key, cancel, func() (*blob.Writer, error) {
		o.must(os.Rename(filepath.Join(o.dir, "prod"), filepath.Join(t.TempDir(), "unmounted")))
		return b.NewWriter(ctx, key, &blob.WriterOptions{ContentType: "text/plain"})
	})
	if left := need(os.ReadDir(o.dir)); !errors.Is(err, ErrNoBucket) || len(left) > 0 {
		t.Errorf("%v is on the local disk: %v", left, err)
	}
}
