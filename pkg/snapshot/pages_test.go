package snapshot_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	bolt "go.etcd.io/bbolt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

type buckets map[string]map[string][]byte

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// With long keys, a branch has few children, so these counts end each level of a deep tree in each way.
func TestEveryCountOfEntries(t *testing.T) {
	t.Parallel()
	want := buckets{}
	for count := range 100 {
		entries := map[string][]byte{}
		for i := range count {
			entries[fmt.Sprintf("%0200d", i)] = make([]byte, 200)
		}
		want[fmt.Sprint(count)] = entries
	}
	writeAndUse(t, want, 1024, 1024)
}

func TestRandomEntries(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it tries many random cases")
	for seed := range uint64(40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			source := rand.NewChaCha8([32]byte{byte(seed)})
			random, want := rand.New(source), buckets{}
			data := func(least, bits int) []byte {
				b := make([]byte, least+random.IntN(1<<random.IntN(bits)))
				_, _ = source.Read(b) // never fails
				return b
			}
			for range random.IntN(6) {
				entries := map[string][]byte{}
				for range random.IntN(1 << random.IntN(12)) {
					entries[string(data(1, 11))] = data(0, 16)
				}
				want[string(data(1, 5))] = entries
			}
			size := 1024 << random.IntN(7)
			writeAndUse(t, want, size, size-random.IntN(2)*size/10)
		})
	}
}

// writeAndUse has bbolt check and read a database, and then empty it from both ends, which merges all pages.
func writeAndUse(t *testing.T, want buckets, pageSize, fill int) {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "db"))
	must(t, err)
	w := snapshot.CreatePages(file, pageSize, fill)
	for name, entries := range want {
		must(t, w.Bucket(name).PutAll(entries))
	}
	must(t, errors.Join(w.Commit(), file.Close()))
	db, err := bolt.Open(file.Name(), 0o600, &bolt.Options{NoSync: true, NoGrowSync: true})
	must(t, err)
	defer db.Close()
	for left, step := true, 1; left; step *= 3 {
		compare(t, db, want)
		left = false
		must(t, db.Update(func(tx *bolt.Tx) error {
			for name, entries := range want {
				keys := slices.Sorted(maps.Keys(entries))
				for i, key := range keys {
					if i < step || i >= len(keys)-step {
						left = true
						delete(entries, key)
						must(t, tx.Bucket([]byte(name)).Delete([]byte(key)))
					}
				}
			}
			return nil
		}))
	}
}

func compare(t *testing.T, db *bolt.DB, want buckets) {
	t.Helper()
	got := buckets{}
	must(t, db.View(func(tx *bolt.Tx) error {
		for err := range tx.Check() {
			t.Error(err)
		}
		return tx.ForEach(func(name []byte, b *bolt.Bucket) error {
			got[string(name)] = map[string][]byte{}
			return b.ForEach(func(key, _ []byte) error {
				got[string(name)][string(key)] = bytes.Clone(b.Get(key)) // through the branches
				return nil
			})
		})
	}))
	if !maps.EqualFunc(got, want, func(a, b map[string][]byte) bool { return maps.EqualFunc(a, b, bytes.Equal) }) {
		t.Fatal("bbolt reads other entries than were written")
	}
}

// failing refuses one write, and counts down to it.
type failing struct{ writes int }

func (f *failing) WriteAt(p []byte, _ int64) (int, error) {
	f.writes--
	if f.writes == 0 {
		return 0, os.ErrClosed
	}
	return len(p), nil
}

func TestNoFailedWriteIsMissed(t *testing.T) {
	t.Parallel()
	for n := 1; ; n++ {
		file := &failing{n}
		w := snapshot.CreatePages(file, 4096, 4096)
		for i := range 40 {
			_ = w.Bucket("b").Put([]byte{byte(i)}, make([]byte, 100<<10)) // Commit must report it too
		}
		err := w.Commit()
		if file.writes > 0 && err == nil && n > 3 {
			return
		}
		if !errors.Is(err, os.ErrClosed) || file.writes != 0 {
			t.Fatalf("write %d failed: got %v, after %d more", n, err, -file.writes)
		}
	}
}

func TestKeysMustAscend(t *testing.T) {
	t.Parallel()
	b := snapshot.CreatePages(&failing{}, 4096, 4096).Bucket("b")
	must(t, b.Put([]byte("b"), nil))
	for _, key := range []string{"", "a", "b"} {
		if b.Put([]byte(key), nil) == nil || b.Link([]byte(key), 2) == nil {
			t.Errorf("%q is accepted after b", key)
		}
	}
}

// BenchmarkWrite compares the writer with bbolt's fastest way: ascending keys in full pages, without syncs.
func BenchmarkWrite(b *testing.B) {
	const batches, batch = 50, 2000
	value := make([]byte, 1100)
	put := func(n int, put func(key, value []byte) error) (err error) {
		for i := n * batch; i < (n+1)*batch && err == nil; i++ {
			err = put(fmt.Appendf(nil, "%017d", i), value)
		}
		return err
	}
	for name, write := range map[string]func(*os.File) error{
		"pages": func(file *os.File) (err error) {
			w := snapshot.CreatePages(file, 4096, 4096)
			for n := 0; n < batches && err == nil; n++ {
				err = put(n, w.Bucket("key").Put)
			}
			return errors.Join(err, w.Commit())
		},
		"bbolt": func(file *os.File) error {
			db, err := bolt.Open(file.Name(), 0o600, &bolt.Options{NoSync: true, NoGrowSync: true, NoFreelistSync: true, InitialMmapSize: 256 << 20})
			if err != nil {
				return err
			}
			for n := 0; n < batches && err == nil; n++ {
				err = db.Update(func(tx *bolt.Tx) error {
					bucket, err := tx.CreateBucketIfNotExists([]byte("key"))
					if err != nil {
						return err
					}
					bucket.FillPercent = 1
					return put(n, bucket.Put)
				})
			}
			return errors.Join(err, db.Close())
		},
	} {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(batches * batch * int64(len(value)))
			for b.Loop() {
				file, err := os.CreateTemp(b.TempDir(), "db")
				if err == nil {
					err = errors.Join(write(file), file.Close(), os.Remove(file.Name()))
				}
				if err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
