package archive

import (
	"crypto/ed25519"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// TestPlantedBesideASignedBase has a stranger who can read and add objects, but has no key.
func TestPlantedBesideASignedBase(t *testing.T) {
	t.Parallel()
	cluster, dir := etcdtest.Start(t, 1, etcdtest.Options{Plain: true}), t.TempDir()
	etcdtest.Put(t, cluster.Clients()[0].Raw(), "k", "v")
	a := newArchived(t, dir)
	public, key, _ := ed25519.GenerateKey(nil)
	for _, signer := range []ed25519.PrivateKey{nil, key} { // the stranger's base doesn't delay the writer's own
		f := a.follow(cluster.Clients(), func(o *backup.ArchiveOptions) {
			o.Every, o.Archive = time.Hour, a.open(store.Keys{Recipients: []age.Recipient{a.identity.Recipient()}, Signer: signer})
		})
		f.base()
		f.stop()
	}

	bases, _ := filepath.Glob(filepath.Join(dir, "*", "*", "*", "base-*.age"))
	if len(bases) != 2 {
		t.Fatalf("bases: %v", bases)
	}
	junk := segment.Name{First: 2, Last: 2, Time: time.Now().Add(-time.Hour), Writer: 9}
	if err := os.WriteFile(filepath.Join(filepath.Dir(bases[1]), junk.String()), make([]byte, 400), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Link(bases[1], strings.TrimSuffix(bases[1], ".age")); err != nil {
		t.Fatal(err)
	}
	trusting := a.open(store.Keys{Identities: []age.Identity{a.identity}, Trusted: []ed25519.PublicKey{public}})
	timelines, _ := trusting.Timelines(t.Context())
	c, err := trusting.Contents(t.Context(), timelines[0])
	if err != nil {
		t.Fatal(err)
	}
	if !c.Bases[1].Sealed {
		t.Error("a copy without .age hides the base")
	}
	c = c.Without([]store.Mark{c.Bases[0].Mark}, nil)
	if plan, err := archive.Plan(t.Context(), trusting, c, archive.When{Time: time.Now().Add(-time.Minute)}); err == nil {
		t.Errorf("a planted name dates revision %d a minute before it existed", plan.Revision)
	}
}
