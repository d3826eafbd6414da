package files_test

import (
	"bytes"
	"crypto/ed25519"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/google/go-cmp/cmp"

	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// shelf is an archive in a folder, and the key for its node files.
type shelf struct {
	t   *testing.T
	dir string
	key *age.X25519Identity
}

func newKey(t *testing.T) *age.X25519Identity {
	t.Helper()
	key, err := age.GenerateX25519Identity()
	must(t, err)
	return key
}

func newShelf(t *testing.T) shelf { return shelf{t, t.TempDir(), newKey(t)} }

func (s shelf) open(keys store.Keys) *store.Archive {
	bucket, err := store.OpenBucket(s.t.Context(), s.dir, false)
	must(s.t, err)
	a, err := store.NewArchive(bucket, store.ArchiveID{Name: "test", Etcd: "main"}, keys)
	must(s.t, err)
	return a
}

func (s shelf) reader() *store.Archive { return s.open(store.Keys{Identities: []age.Identity{s.key}}) }

func (s shelf) writer(keys store.Keys) *nodefiles.Writer {
	return &nodefiles.Writer{Archive: s.open(keys), Recipients: []age.Recipient{s.key.Recipient()}}
}

func (s shelf) path(o nodefiles.Stored) string { return filepath.Join(s.dir, "test/main", o.String()) }

func (s shelf) put(w *nodefiles.Writer, set *nodefiles.Set, want bool) nodefiles.Stored {
	s.t.Helper()
	stored, wrote, err := w.Put(s.t.Context(), set)
	if err != nil || wrote != want {
		s.t.Fatalf("wrote: %t, want %t: %v", wrote, want, err)
	}
	return stored
}

func (s shelf) list() []nodefiles.Stored {
	all, err := nodefiles.List(s.t.Context(), s.reader())
	must(s.t, err)
	return all
}

func TestAChangeBackIsTheNewest(t *testing.T) {
	s, a, b := newShelf(t), plainNode().collect(t), plainNode().with(files{"/etc/kubernetes/b": "b"}).collect(t)
	b.Time = noon.AddDate(50, 0, 0) // a wrong clock
	w := s.writer(store.Keys{})
	s.put(w, a, true)
	s.put(w, a, false)
	s.put(s.writer(store.Keys{}), a, false)
	s.put(w, b, true)
	s.put(w, a, true)
	s.put(w, a, false)
	all := s.list()
	if newest := nodefiles.Newest(all); len(all) != 3 || len(newest) != 1 || newest[0] != all[0] || store.Ahead(nodefiles.When(all[0]), time.Now()) {
		t.Fatalf("stored %v, of which %v are the newest", all, newest)
	}
	got, err := nodefiles.Open(t.Context(), s.reader(), all[0])
	must(t, err)
	if diff := cmp.Diff(a, got); diff != "" {
		t.Errorf("(-stored +opened)\n%s", diff)
	}
}

func TestPutWritesAgain(t *testing.T) {
	s, set := newShelf(t), plainNode().collect(t)
	w := s.writer(store.Keys{})
	must(t, os.Remove(s.path(s.put(w, set, true))))
	must(t, os.Truncate(s.path(s.put(w, set, true)), 5))
	s.put(w, set, true)

	public, signer, err := ed25519.GenerateKey(nil)
	must(t, err)
	ssh, err := store.ParseRecipients([]string{store.WriterText(public)})
	must(t, err)
	w.Recipients = append(w.Recipients, ssh...)
	s.put(w, set, true)
	s.put(w, set, false)

	signed := s.put(s.writer(store.Keys{Signer: signer}), set, true)
	object, err := os.ReadFile(s.path(signed))
	must(t, err)
	object[len(object)-1]++
	must(t, os.WriteFile(s.path(signed), object, 0o600))
	s.put(s.writer(store.Keys{Signer: signer}), set, true)
	s.put(s.writer(store.Keys{Signer: signer}), set, false)
}

func TestOnlyEncryptedForItsRecipients(t *testing.T) {
	s, set, proof := newShelf(t), plainNode().collect(t), newKey(t)
	w := s.writer(store.Keys{Recipients: []age.Recipient{proof.Recipient()}, Identities: []age.Identity{proof}})
	stored := s.put(w, set, true)
	if _, err := nodefiles.Open(t.Context(), w.Archive, stored); !errors.Is(err, store.ErrSealed) {
		t.Errorf("with the archive's key: %v", err)
	}
	w.Recipients = nil
	if _, _, err := w.Put(t.Context(), set); err == nil || !strings.Contains(err.Error(), "only encrypted") {
		t.Errorf("without a recipient: %v", err)
	}

	plain := bytes.NewBuffer([]byte{0})
	must(t, set.WriteTar(plain))
	must(t, os.WriteFile(s.path(stored), plain.Bytes(), 0o600))
	must(t, os.WriteFile(strings.TrimSuffix(s.path(stored), ".age"), plain.Bytes(), 0o600))
	all := s.list()
	if _, err := nodefiles.Open(t.Context(), s.reader(), all[0]); len(all) != 1 || !errors.Is(err, store.ErrDamaged) {
		t.Errorf("plain objects: listed %v, opened with %v", all, err)
	}
}

// Without a key among the files, the same guess must not lead to the same name.
func TestTheNameConfirmsNoGuess(t *testing.T) {
	s, set := newShelf(t), files{"/etc/kubernetes/password": "1234"}.collect(t)
	w := s.writer(store.Keys{})
	first := s.put(w, set, true)
	s.put(w, set, false)
	if second := s.put(s.writer(store.Keys{}), set, true); first.Digest == second.Digest {
		t.Errorf("both have the digest %s", first.Digest)
	}
}

func TestOpenFirstSkipsWhatIsOfNoUse(t *testing.T) {
	public, signer, err := ed25519.GenerateKey(nil)
	must(t, err)
	s := newShelf(t)
	w := s.writer(store.Keys{Signer: signer})
	good := s.put(w, plainNode().collect(t), true)
	incomplete := s.put(w, files{"/etc/kubernetes/admin.conf": "admin"}.collect(t), true)
	s.put(s.writer(store.Keys{}), plainNode().collect(t), true)
	moved := good
	moved.Node, moved.Time = "node0", noon.Add(time.Hour)
	must(t, os.Link(s.path(good), s.path(moved)))
	bomb := nodefiles.Stored{Node: "node1", Time: noon.Add(2 * time.Hour), Digest: good.Digest}
	_, err = store.NodeFolder{Archive: w.Archive}.Put(t.Context(), bomb, w.Recipients, func(w io.Writer) error {
		_, err := w.Write(make([]byte, 20<<20))
		return err
	})
	must(t, err)

	offers, err := nodefiles.ListOffers(t.Context(), s.open(store.Keys{Identities: []age.Identity{s.key}, Trusted: []ed25519.PublicKey{public}}))
	must(t, err)
	_, from, passed, err := nodefiles.OpenFirst(t.Context(), offers.All)
	if err != nil || from.String() != good.String() || len(passed) != 4 {
		t.Fatalf("opened %s, after %v: %v", from, passed, err)
	}
	if !errors.Is(passed[0], store.ErrDamaged) || !errors.Is(passed[1], store.ErrOrigin) || !errors.Is(passed[2], store.ErrOrigin) {
		t.Errorf("passed over %v", passed)
	}
	_, from, passed, err = nodefiles.OpenFirst(t.Context(), offers.All[:4])
	if err != nil || from.String() != incomplete.String() || len(passed) != 3 {
		t.Errorf("without a complete one: opened %s, after %v: %v", from, passed, err)
	}
}
