package archive

import (
	"crypto/ed25519"
	"errors"
	"io"
	"path/filepath"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// TestSigned: two writers sign with different keys. A user who trusts the first can
// restore its data, by revision and by time, and nothing that depends on the second.
func TestSigned(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client := cluster.Clients()[0]
	a := newArchived(t, t.TempDir())
	public, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	w := truth{}
	f := a.follow(cluster.Clients(), func(o *backup.ArchiveOptions) {
		o.Archive = a.open(store.Keys{Recipients: []age.Recipient{a.identity.Recipient()}, Signer: key})
	})
	f.base()
	signed := w.puts(t, client, 10)
	f.reached(signed)
	during := time.Now()
	f.reached(w.puts(t, client, 5))
	f.stop()
	between := time.Now() // only later records prove that nothing changed until now
	f = a.follow(cluster.Clients(), func(o *backup.ArchiveOptions) {
		o.Archive = a.open(store.Keys{Recipients: []age.Recipient{a.identity.Recipient()}, Signer: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))})
	})
	untrusted := w.puts(t, client, 10)
	f.reached(untrusted)
	after := time.Now()
	f.reached(w.puts(t, client, 5))
	f.stop()

	trusting := a.open(store.Keys{Identities: []age.Identity{a.identity}, Trusted: []ed25519.PublicKey{public}})
	timelines, err := trusting.Timelines(t.Context())
	if err != nil || len(timelines) != 1 {
		t.Fatalf("%d timelines, %v, want one", len(timelines), err)
	}
	c, err := trusting.Contents(t.Context(), timelines[0])
	if err != nil {
		t.Fatal(err)
	}
	for revision, want := range map[int64]error{signed: nil, signed - 3: nil, untrusted - 9: store.ErrOrigin, untrusted: store.ErrOrigin} {
		if err := restoreOne(t, trusting, c, revision, w[revision]); !errors.Is(err, want) {
			t.Errorf("revision %d: %v, want %v", revision, err, want)
		}
	}
	for at, want := range map[time.Time]error{during: nil, between: store.ErrOrigin, after: store.ErrOrigin} {
		if plan, err := archive.Plan(t.Context(), trusting, c, archive.When{Time: at}); !errors.Is(err, want) {
			t.Errorf("%s: %+v, %v, want %v", at, plan, err, want)
		}
	}
	v, err := restore.Verify(t.Context(), trusting, c, restore.VerifyOptions{})
	if err != nil || len(v.Faults) == 0 || v.Origin.Proven {
		t.Errorf("verified: %+v, %v, want faults", v, err)
	}
}

// TestStrangerBesideTheChain: an untrusted segment with other events next to those of a restore
// can't prevent the restore.
func TestStrangerBesideTheChain(t *testing.T) {
	t.Parallel()
	public, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	a, s, w := longSegment(t, key)
	stored, list := a.timelines()
	last := s.Last - 1
	e, body := a.rewrite(t, stored, list[0].Timeline.ID, s, func(record segment.Record) segment.Record {
		change, ok := record.(segment.Change)
		switch {
		case !ok || change.Revision == s.First || change.Revision > last:
			return nil
		case change.Revision == last:
			return other(t, change, false)
		}
		return change
	})
	e.Writer, e.Before = e.Writer+1, segment.Digest{}
	put(t, filepath.Join(filepath.Dir(a.path(t, s)), e.Name().String()+".age"), e, body)

	stored, list = a.timelines()
	if err := restoreOne(t, stored, list[0], int64(s.Last), w[int64(s.Last)]); !errors.Is(err, archive.ErrFork) {
		t.Errorf("who trusts everybody: %v, want %v", err, archive.ErrFork)
	}
	trusting := a.open(store.Keys{Identities: []age.Identity{a.identity}, Trusted: []ed25519.PublicKey{public}})
	c, err := trusting.Contents(t.Context(), list[0].Timeline)
	if err == nil {
		err = restoreOne(t, trusting, c, int64(s.Last), w[int64(s.Last)])
	}
	if err != nil {
		t.Errorf("who trusts the writer: %v", err)
	}
}

// TestStrangerBeforeTheChain: neither a planted segment whose name covers all others nor a planted
// nearer base can prevent a restore.
func TestStrangerBeforeTheChain(t *testing.T) {
	t.Parallel()
	public, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	a, s, w := longSegment(t, key)
	_, list := a.timelines()
	timeline, first := list[0].Timeline, list[0].Segments[0]
	name := segment.Name{First: first.First, Last: 1 << 60, Time: s.Time, Writer: 9}
	write(t, filepath.Join(filepath.Dir(a.path(t, s)), name.String()+".age"), make([]byte, 5000))
	trusting := a.open(store.Keys{Identities: []age.Identity{a.identity}, Trusted: []ed25519.PublicKey{public}})
	restores := func(who string, archive *store.Archive) {
		t.Helper()
		c, err := archive.Contents(t.Context(), timeline)
		if err == nil {
			err = restoreOne(t, archive, c, int64(s.Last), w[int64(s.Last)])
		}
		if err != nil {
			t.Errorf("%s: %v", who, err)
		}
	}
	restores("who trusts everybody, with a planted segment", a.reader())
	restores("who trusts the writer, with a planted segment", trusting)

	mark := store.Mark{Revision: s.Last - 1, Time: s.Time, Writer: 9}
	size, sum, err := a.writer().PutBase(t.Context(), timeline.ID, mark, func(w io.Writer) error { _, err := w.Write([]byte("junk")); return err })
	if err == nil {
		err = a.writer().CommitBase(t.Context(), timeline.ID, mark, store.Info{Last: mark.Revision, Size: 4, StoredSize: size, StoredSHA256: sum, Identity: timeline.Identity})
	}
	if err != nil {
		t.Fatal(err)
	}
	restores("who trusts the writer, with a planted base as well", trusting)
}
