package restore

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// randomWork makes n random writes to a few keys, with values from nothing to several pages.
func randomWork(t *testing.T, s *etcdtest.Server, random *rand.Rand, n int) {
	t.Helper()
	for i := range n {
		switch key := fmt.Sprint("/registry/", random.IntN(40)); random.IntN(12) {
		case 0:
			s.Delete(t, key, clientv3.WithPrefix())
		case 1:
			s.Nested(t, key)
		default:
			s.Put(t, key, strings.Repeat(fmt.Sprint(i%10), random.IntN(1<<random.IntN(18))))
		}
	}
}

// overlaid returns the state at a revision, over a temporary copy of a snapshot.
func overlaid(t *testing.T, path string, revision int64, changes Changes, create func(string) (*os.File, error)) *snapshot.File {
	t.Helper()
	r, size, _, err := copyOf(t, path, create).Reader()
	if err != nil {
		t.Fatal(err)
	}
	over := snapshot.NewOverlay(r, size, t.TempDir())
	t.Cleanup(func() { _ = over.Close() })
	if _, err := Replay(t.Context(), over, revision, changes); err != nil {
		t.Fatal(err)
	}
	file, err := snapshot.OpenOverlay(t.Context(), over)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// boltCheck is the command `bbolt check`.
func boltCheck(t *testing.T, path string) {
	t.Helper()
	db, err := bolt.Open(path, 0o400, &bolt.Options{ReadOnly: true, PreLoadFreelist: true})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if err := db.View(func(tx *bolt.Tx) (first error) {
		for err := range tx.Check() {
			first = cmp.Or(first, err)
		}
		return first
	}); err != nil {
		t.Errorf("bbolt check: %v", err)
	}
}

// Revisions before and after a base have the source's hash, as an overlay and as a file. The first base has no page of records.
func TestRandomOverlaysAreTheSource(t *testing.T) {
	t.Parallel()
	for seed, before := range []int{0, 3, 60, 250} {
		t.Run(fmt.Sprint(before), func(t *testing.T) {
			t.Parallel()
			s, random, floor := etcdtest.StartServer(t), rand.New(rand.NewPCG(uint64(seed), 0)), int64(1)
			randomWork(t, s, random, before)
			if before > 100 {
				floor = s.Revision(t) / 2
				s.Compact(t, floor)
			}
			path, last := s.Save(t), s.Revision(t)
			randomWork(t, s, random, 80)
			c, head := captureFrom(t, s, floor+1), s.Revision(t)
			revisions := []int64{floor + 1, max(last, floor+1), last + 1, head}
			for range 8 {
				revisions = append(revisions, floor+1+random.Int64N(head-floor))
			}
			for _, at := range revisions {
				file := overlaid(t, path, at, c.changes(t), durable.CreateTemp)
				keys := s.Get(t, "/", clientv3.WithPrefix(), clientv3.WithRev(at), clientv3.WithCountOnly()).Count
				if got, hash := file.Contents, s.HashKV(t, at).Hash; got.Revision != at || got.HashKV != hash || got.Keys != keys {
					t.Errorf("revision %d: got %+v, and the source had %d keys with the hash %d", at, got, keys, hash)
				}
				written := filepath.Join(t.TempDir(), "moment.db")
				if _, err := writeMoment(t.Context(), copyOf(t, path, durable.CreateTemp), at, c.changes(t), written); err != nil {
					t.Fatal(err)
				}
				boltCheck(t, written)
				var copied bytes.Buffer
				err := file.Copy(t.Context(), &copied)
				if want, _ := os.ReadFile(written); err != nil || !bytes.Equal(copied.Bytes(), want) || file.Size != int64(len(want)) {
					t.Errorf("revision %d: the overlay differs from the file: %v", at, err)
				}
			}
		})
	}
}

// etcd serves, compacts and continues what Run makes of an overlay, in each of its ways.
func TestEtcdRunsOnARestoredOverlay(t *testing.T) {
	t.Parallel()
	s, random := etcdtest.StartServer(t), rand.New(rand.NewPCG(9, 0))
	s.Work(t, "/registry/a", 20)
	path := s.Save(t)
	s.Work(t, "/registry/b", 20)
	randomWork(t, s, random, 150)
	c, want := captureFrom(t, s, 2), s.Get(t, "/", clientv3.WithPrefix()).Kvs
	for name, way := range map[string]struct {
		create func(string) (*os.File, error)
		bump   int64
	}{"trimmed": {durable.CreateTemp, 1000}, "moved": {durable.CreateLinkable, 0}, "copied": {unlinkable, 0}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			options := Options{OutDir: t.TempDir(), Bump: way.bump, Consume: true, Members: []Target{{Name: "m0", PeerURLs: []string{freeURL(t)}}}}
			p, err := NewPlan(overlaid(t, path, 0, c.changes(t), way.create), options)
			if err != nil || p.trims() != (name == "trimmed") {
				t.Fatalf("got %+v, %v", p, err)
			}
			report, err := Run(t.Context(), p, nil)
			if err != nil {
				t.Fatal(err)
			}
			boltCheck(t, filepath.Join(report.Built[0].Dir, "member", "snap", "db"))
			restored := etcdtest.StartServers(t, configOf(t, report.Built[0].Command))[0]
			restored.Put(t, "after", "1")
			restored.Compact(t, restored.Revision(t))
			got := restored.Get(t, "/", clientv3.WithPrefix()).Kvs
			if !slices.EqualFunc(got, want, func(a, b *mvccpb.KeyValue) bool { return proto.Equal(a, b) }) {
				t.Errorf("its %d keys differ from the source's %d", len(got), len(want))
			}
			sameLeases(t, s, restored)
		})
	}
}

// An overlay has no SHA-256, and still no way out of it passes on what a failing disk has made of its base.
func TestOverlayNoticesAChangedBase(t *testing.T) {
	t.Parallel()
	s := etcdtest.StartServer(t)
	s.Put(t, "/registry/kept", "the value")
	churn(t, s, 1)
	path := s.Save(t)
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, bump := range []int64{0, 1000} {
		file := overlaid(t, path, s.Revision(t)-1, nil, durable.CreateTemp)
		if _, err := file.Overlay().Base().WriteAt(bytes.ReplaceAll(data, []byte("the value"), []byte("THE value")), 0); err != nil {
			t.Fatal(err)
		}
		if err := file.Copy(t.Context(), io.Discard); !errors.Is(err, snapshot.ErrDamaged) {
			t.Errorf("a copy: %v", err)
		}
		p, err := NewPlan(file, Options{OutDir: t.TempDir(), Bump: bump, Consume: true})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := Run(t.Context(), p, nil); err == nil {
			t.Errorf("it is restored, raised by %d", bump)
		}
	}
}
