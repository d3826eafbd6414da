package snapshot

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"hash/crc32"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	etcdutl "go.etcd.io/etcd/etcdutl/v3/snapshot"
	"go.uber.org/zap"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
)

func TestOpenAgreesWithServerAndEtcdutl(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name       string
		fill       func(t *testing.T, s *etcdtest.Server)
		kubernetes bool // complete, unless the name says otherwise
	}{
		{"fresh", func(*testing.T, *etcdtest.Server) {}, false},
		{"never compacted", func(t *testing.T, s *etcdtest.Server) { s.Work(t, "a", 60) }, false},
		{"compacted in the middle", func(t *testing.T, s *etcdtest.Server) {
			s.Work(t, "a", 60)
			s.Compact(t, s.Revision(t))
			s.Work(t, "a", 60)
		}, false},
		{"compacted at the head", func(t *testing.T, s *etcdtest.Server) {
			s.Work(t, "a", 60)
			s.Put(t, "last", "1")
			s.Compact(t, s.Revision(t))
		}, false},
		{"compacted at a tombstone", func(t *testing.T, s *etcdtest.Server) {
			s.Work(t, "a", 60)
			s.Put(t, "last", "1")
			s.Delete(t, "last")
			s.Compact(t, s.Revision(t))
		}, false},
		{"compacted at a put and delete in one revision", func(t *testing.T, s *etcdtest.Server) {
			s.Work(t, "a", 20)
			s.Put(t, "last", "1")
			s.Nested(t, "last")
			s.Compact(t, s.Revision(t))
			s.Put(t, "other", "1")
		}, false},
		{"everything deleted", func(t *testing.T, s *etcdtest.Server) {
			s.Work(t, "a", 20)
			s.Delete(t, "\x00", clientv3.WithFromKey())
			s.Compact(t, s.Revision(t))
		}, false},
		{"kubernetes", func(t *testing.T, s *etcdtest.Server) {
			s.Put(t, "/registry/namespaces/default", "1")
			s.Work(t, "/registry/pods/default/p", 30)
		}, true},
		{"kubernetes under another prefix", func(t *testing.T, s *etcdtest.Server) {
			s.Put(t, "compact_rev_key", "1")
			s.Put(t, "/prod/namespaces/default", "1")
		}, true},
		{"partial: events", func(t *testing.T, s *etcdtest.Server) {
			s.Put(t, "compact_rev_key", "1")
			s.Work(t, "/registry/events/default/e", 30)
		}, true},
		{"large values", func(t *testing.T, s *etcdtest.Server) {
			for _, key := range []string{"a", "b", "c"} {
				s.Put(t, key, string(make([]byte, 700_000)))
			}
		}, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s := etcdtest.StartServer(t)
			tc.fill(t, s)
			path := s.Save(t)

			got, err := Open(t.Context(), path)
			if err != nil {
				t.Fatal(err)
			}
			status, err := etcdutl.NewV3(zap.NewNop()).Status(path)
			if err != nil {
				t.Fatal(err)
			}
			live, all := s.HashKV(t, 0), s.Get(t, "\x00", clientv3.WithFromKey(), clientv3.WithCountOnly())
			want := etcd.Contents{
				Revision: live.HashRevision, CompactRevision: live.CompactRevision,
				Keys: all.Count, Records: got.Contents.Records,
				Hash: status.Hash, HashKV: live.Hash, StorageVersion: etcdtest.StorageVersion, Kubernetes: tc.kubernetes, Partial: strings.HasPrefix(tc.name, "partial"),
			}
			if diff := cmp.Diff(want, got.Contents); diff != "" {
				t.Errorf("contents (-live +read):\n%s", diff)
			}
			if got.Contents.Keys != int64(status.TotalKey) {
				t.Errorf("keys: %d, etcdutl counts %d", got.Contents.Keys, status.TotalKey)
			}
			if len(got.Warnings) > 0 {
				t.Errorf("warnings: %q", got.Warnings)
			}
		})
	}
}

func TestHashKVAtEveryRevision(t *testing.T) {
	s := etcdtest.StartServer(t)
	s.Work(t, "a", 40)
	s.Compact(t, s.Revision(t)-25)
	s.Work(t, "a", 30)
	file, err := os.Open(s.Save(t))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		t.Fatal(err)
	}
	d, err := OpenDatabase(t.Context(), file, info.Size())
	if err != nil {
		t.Fatal(err)
	}
	compared := 0
	for at := d.CompactRevision; at <= d.Revision; at++ {
		got, err := d.ContentsAt(t.Context(), at, d.CompactRevision)
		if err != nil {
			t.Fatal(err)
		}
		want := s.HashKV(t, at)
		if want.CompactRevision != d.CompactRevision { // the server answered from its cache, with the hash since the previous compaction
			continue
		}
		if compared++; got.HashKV != want.Hash {
			t.Errorf("HashKV at %d is %d, the server's %d", at, got.HashKV, want.Hash)
		}
	}
	for _, outside := range [][2]int64{{d.Revision + 1, d.CompactRevision}, {d.Revision, d.CompactRevision - 1}} {
		if _, err := d.ContentsAt(t.Context(), outside[0], outside[1]); !errors.Is(err, ErrOutside) {
			t.Errorf("at revision %d, compacted at %d: %v, want ErrOutside", outside[0], outside[1], err)
		}
	}
	if compared < 20 {
		t.Errorf("only %d revisions were compared", compared)
	}
}

func TestOpenReadsMembersAndAlarms(t *testing.T) {
	s := etcdtest.StartServer(t)
	s.Put(t, "a", "1")
	id := uint64(s.Etcd.Server.MemberID())
	_, err := pb.NewMaintenanceClient(s.ActiveConnection()).Alarm(t.Context(), &pb.AlarmRequest{
		Action: pb.AlarmRequest_ACTIVATE, MemberID: id, Alarm: pb.AlarmType_NOSPACE,
	})
	if err != nil {
		t.Fatal(err)
	}
	got, err := Open(t.Context(), s.Save(t))
	if err != nil {
		t.Fatal(err)
	}
	wantMembers := []etcd.Member{{
		ID: etcd.ID(id), Name: "default",
		PeerURLs: []string{"http://127.0.0.1:2380"}, ClientURLs: []string{"http://127.0.0.1:2379"},
	}}
	if diff := cmp.Diff(wantMembers, got.Members); diff != "" {
		t.Errorf("members (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff([]etcd.Alarm{{MemberID: etcd.ID(id), Type: "NOSPACE"}}, got.Alarms); diff != "" {
		t.Errorf("alarms (-want +got):\n%s", diff)
	}
	if got.Version != "3.7.0" {
		t.Errorf("cluster version %q", got.Version)
	}
}

// Missing revisions cause a warning, and the rest can be restored.
func TestOpenWarnsOfMissingRevisions(t *testing.T) {
	s := etcdtest.StartServer(t)
	for range 9 {
		s.Put(t, "a", "1")
	}
	path := s.Save(t)
	rewrite(t, path, func(b bucketWriter) error { return b.Delete(revisionBytes(5)) })
	got, err := Open(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	if len(got.Warnings) != 1 || got.Contents.Records != 8 {
		t.Errorf("%d records, warnings %q", got.Contents.Records, got.Warnings)
	}
}

func TestOpenWritesNothing(t *testing.T) {
	s := etcdtest.StartServer(t)
	s.Put(t, "a", "1")
	path := s.Save(t)
	dir := filepath.Dir(path)
	before, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	for name, mode := range map[string]os.FileMode{path: 0o400, dir: 0o500} {
		if err := os.Chmod(name, mode); err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(func() {
		if err := os.Chmod(dir, 0o700); err != nil {
			t.Error(err)
		}
	})
	if _, err := Open(t.Context(), path); err != nil {
		t.Fatal(err)
	}
	after, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	now, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	if string(before) != string(after) || !now.ModTime().Equal(info.ModTime()) || len(entries) != 1 {
		t.Errorf("the file or its directory was written to: %v", entries)
	}
}

func TestOpenEndsWithContext(t *testing.T) {
	s := etcdtest.StartServer(t)
	s.Put(t, "a", "1")
	if _, err := Open(canceled(), s.Save(t)); !errors.Is(err, context.Canceled) {
		t.Errorf("error is %v", err)
	}
}

func TestInspect(t *testing.T) {
	s := etcdtest.StartServer(t)
	s.Work(t, "a", 60)
	path := s.Save(t)
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	sum := crc32.Checksum(content, castagnoli)
	got, err := InspectFile(t.Context(), path, sum)
	if err != nil {
		t.Fatal(err)
	}
	opened, err := Open(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	if whole := sha256.Sum256(content); opened.SHA256 != hex.EncodeToString(whole[:]) {
		t.Errorf("sha256 of the file %x, reported %s", whole, opened.SHA256)
	}
	if diff := cmp.Diff(opened.Contents, got.Contents); diff != "" {
		t.Errorf("Inspect differs from Open:\n%s", diff)
	}
	if _, err := InspectFile(t.Context(), path, sum+1); !errors.Is(err, ErrDamaged) {
		t.Errorf("Inspect with another sum = %v", err)
	}
}
