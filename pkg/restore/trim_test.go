package restore

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"google.golang.org/protobuf/testing/protocmp"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// churn writes 2 MiB of history, and deletes some of the keys that an earlier call has written.
func churn(t *testing.T, s *etcdtest.Server, round int) {
	t.Helper()
	for i := range 20 {
		s.Put(t, "/registry/status", strings.Repeat(fmt.Sprint(i%10), 100<<10))
	}
	s.Work(t, fmt.Sprint("/registry/work", round), 12)
	for _, kind := range []string{"deleted", "changed", "unchanged"} {
		s.Put(t, fmt.Sprint("/registry/", kind, round), "first")
	}
	s.Delete(t, fmt.Sprint("/registry/deleted", round-1))
	s.Put(t, fmt.Sprint("/registry/changed", round-1), "second")
}

// schedule returns a copy of a snapshot with a compaction that is not done yet, as an archive gives it.
func schedule(t *testing.T, path string, revision int64) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	path = filepath.Join(t.TempDir(), "scheduled.db")
	write(t, path, data[:len(data)-32])
	db, err := bolt.Open(path, 0o600, &bolt.Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	err = db.Update(func(tx *bolt.Tx) error {
		return tx.Bucket(schema.Meta.Name()).Put(schema.ScheduledCompactKeyName, revisionKey(revision))
	})
	if err != nil || db.Close() != nil {
		t.Fatal(err)
	}
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if err := snapshot.Seal(t.Context(), file); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestRestoreLeavesOutWhatCantBeRead(t *testing.T) {
	t.Parallel()
	source := etcdtest.StartServer(t)
	churn(t, source, 1)
	never, first := source.Save(t), source.Revision(t)
	want := map[int64][]*mvccpb.KeyValue{}
	at := func(s *etcdtest.Server, revision int64) []*mvccpb.KeyValue {
		return s.Get(t, "/", clientv3.WithPrefix(), clientv3.WithRev(revision)).Kvs
	}
	want[first] = at(source, first)
	source.Compact(t, first)
	churn(t, source, 2)
	compaction := source.Revision(t)
	source.Delete(t, "/registry/unchanged1")
	source.Put(t, "/registry/changed2", "after the compaction")
	source.Nested(t, "/registry/nested")
	last, compacted := source.Revision(t), source.Save(t)
	for revision := compaction; revision <= last; revision++ {
		want[revision] = at(source, revision)
	}

	for name, c := range map[string]struct {
		path           string
		bump, from, to int64
	}{
		"never compacted": {never, 1000, first, first},
		"raised":          {compacted, 1000, last, last},
		"not raised":      {schedule(t, compacted, compaction), 0, compaction, last},
	} {
		t.Run(name, func(t *testing.T) {
			report, servers := restored(t, c.path, Options{OutDir: t.TempDir(), Bump: c.bump, Members: []Target{{Name: "m0", PeerURLs: []string{freeURL(t)}}}})
			s := servers[0]
			for revision := c.from; revision <= c.to; revision++ {
				if diff := cmp.Diff(want[revision], at(s, revision+c.bump), protocmp.Transform()); diff != "" {
					t.Errorf("revision %d: %.2000s", revision, diff)
				}
			}
			if size, planned := s.Etcd.Server.Backend().Size(), report.Plan.databaseSize(); size > 512<<10 || planned > 512<<10 || planned < 100<<10 {
				t.Errorf("%d bytes became %d, and the plan said %d", report.Plan.Snapshot.Size, size, planned)
			}
			if c.to == last {
				sameLeases(t, source, s)
			}
		})
	}
}

func TestTrimNoticesAChangedSnapshot(t *testing.T) {
	t.Parallel()
	source := etcdtest.StartServer(t)
	churn(t, source, 1)
	path := source.Save(t)
	p := plan(t, path, Options{OutDir: t.TempDir(), Bump: 1000})
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	write(t, path, []byte(strings.ReplaceAll(string(data), "first", "other")))
	if _, err := Run(t.Context(), p, nil); !p.trims() || err == nil || !strings.Contains(err.Error(), "has changed since it was verified") {
		t.Errorf("trims: %t; error: %v", p.trims(), err)
	}
}
