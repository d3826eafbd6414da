package restore

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// copyOf opens a snapshot through a temporary copy.
func copyOf(t *testing.T, path string, create func(dir string) (*os.File, error)) *snapshot.File {
	t.Helper()
	to, err := create(t.TempDir())
	if err != nil {
		t.Skipf("this system has no such temporary files: %v", err)
	}
	t.Cleanup(func() { _ = durable.CloseTemp(to) })
	file, err := snapshot.OpenCopy(t.Context(), path, to)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// unlinkable returns a temporary file that has lost its name, and so can't get another.
func unlinkable(dir string) (*os.File, error) {
	path := filepath.Join(dir, "file")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		return nil, err
	}
	return durable.UnlinkTemp(path)
}

func TestAdvance(t *testing.T) {
	t.Parallel()
	s := etcdtest.StartServer(t)
	s.Work(t, "a", 40)
	path, middle := s.Save(t), s.Revision(t)
	s.Work(t, "b", 40)
	c, live := captureFrom(t, s, middle), s.HashKV(t, 0)
	hash := segment.Hash{Member: 1, Revision: segment.Revision(live.HashRevision), CompactRevision: segment.Revision(live.CompactRevision), Hash: live.Hash}
	records := c.records
	c.records = append(records, hash)
	for _, at := range []int64{middle / 2, middle, middle + 1, live.HashRevision} {
		got, err := Advance(t.Context(), copyOf(t, path, durable.CreateTemp), at, c.changes(t), 1)
		if err != nil {
			t.Fatal(err)
		}
		if contents := got.File.Contents; contents.Revision != at || contents.HashKV != s.HashKV(t, at).Hash || got.Proof.Proven != (at == live.HashRevision) {
			t.Errorf("revision %d: got %+v, %+v", at, contents, got.Proof)
		}
	}
	hash.Hash++
	c.records = append(records, hash)
	if _, err := Advance(t.Context(), copyOf(t, path, durable.CreateTemp), live.HashRevision, c.changes(t), 1); !errors.Is(err, ErrHash) {
		t.Errorf("with a wrong hash: %v", err)
	}
}

// A restore takes over a temporary file if that can get a name, and otherwise copies it. It never changes the user's file.
func TestConsume(t *testing.T) {
	t.Parallel()
	s := etcdtest.StartServer(t)
	s.Work(t, "a", 40)
	path := s.Save(t)
	before, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for name, open := range map[string]func(*testing.T) *snapshot.File{
		"moved":  func(t *testing.T) *snapshot.File { t.Helper(); return copyOf(t, path, durable.CreateLinkable) },
		"copied": func(t *testing.T) *snapshot.File { t.Helper(); return copyOf(t, path, unlinkable) },
		"the user's": func(t *testing.T) *snapshot.File {
			t.Helper()
			return &plan(t, path, Options{OutDir: t.TempDir()}).Snapshot
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			file := open(t)
			p, err := NewPlan(file, Options{OutDir: t.TempDir(), Consume: true})
			if err != nil {
				t.Fatal(err)
			}
			if report, err := Run(t.Context(), p, nil); err != nil || !report.Proven {
				t.Fatalf("got %+v, %v", report, err)
			}
			if err := file.Copy(t.Context(), &bytes.Buffer{}); (err != nil) != (name == "moved") {
				t.Errorf("reading the snapshot afterwards: %v", err)
			}
			if after, err := os.ReadFile(path); err != nil || !bytes.Equal(before, after) {
				t.Errorf("the user's file has changed: %v", err)
			}
		})
	}
}

func TestSameFile(t *testing.T) {
	t.Parallel()
	data := bytes.Repeat([]byte("0123456789"), 60_000)
	first, second := filepath.Join(t.TempDir(), "a"), filepath.Join(t.TempDir(), "b")
	write(t, first, data)
	for name, other := range map[string][]byte{
		"same": data, "empty": nil, "shorter": data[:len(data)-1], "longer": append(bytes.Clone(data), 0), "changed": append(bytes.Clone(data[:len(data)-1]), 0),
	} {
		write(t, second, other)
		if err := sameFile(t.Context(), first, second); (err == nil) != (name == "same") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
