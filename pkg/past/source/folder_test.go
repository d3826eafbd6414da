package source

import (
	"context"
	"errors"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

func TestTheCheckOfAFoldersNewestFileAsksForItsKey(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name    string
		content snapshot.Content
		want    string
	}{
		{"etcd.db", snapshot.HasSnapshot, "kubectl etcd verify backups/etcd.db"},
		{"etcd.db", snapshot.Unseen, "kubectl etcd verify backups/etcd.db --identity FILE"},
		{"etcd.db.age", snapshot.HasSnapshot, "kubectl etcd verify backups/etcd.db.age --identity FILE"}, // the user's key has opened it
		{"nightly", snapshot.Unseen, "kubectl etcd verify backups/nightly --identity FILE"},
	} {
		glance := func(context.Context, SnapshotFile) snapshot.Content { return c.content }
		folder, err := classifyFiles(t.Context(), []SnapshotFile{{Name: c.name, Bytes: 1}}, glance)
		if err != nil {
			t.Fatal(err)
		}
		found, ok := errors.AsType[*SnapshotsError](snapshotsIn("backups", folder))
		if !ok {
			t.Fatalf("%s is not offered", c.name)
		}
		if got := found.Verify().String(); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
