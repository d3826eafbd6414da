package backup_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	bolt "go.etcd.io/bbolt"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	etcdutl "go.etcd.io/etcd/etcdutl/v3/snapshot"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
	"github.com/kubectl-etcd/kubectl-etcd/test/steady"
)

// testTimeout is long: only a failing test reaches it.
const testTimeout = 2 * time.Minute

func timeout(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	t.Cleanup(cancel)
	return ctx
}

func sourcesOf(cluster *etcdtest.Cluster) []etcd.Source {
	var sources []etcd.Source
	for i, client := range cluster.Clients() {
		sources = append(sources, etcd.Source{Name: "etcd-" + cluster.Members[i].Name, Client: client})
	}
	return sources
}

// overLines returns the members, each behind a proxy that can be made to fail.
func overLines(t *testing.T, cluster *etcdtest.Cluster) ([]etcd.Source, []*etcdtest.Line) {
	t.Helper()
	var sources []etcd.Source
	var lines []*etcdtest.Line
	for _, member := range cluster.Members {
		line := etcdtest.NewLine(member.Addr())
		endpoint := member.Endpoint()
		endpoint.Dial = line.Dial
		client := cluster.OpenWith(endpoint, cluster.ClientOptions())
		sources = append(sources, etcd.Source{Name: endpoint.Name, Client: client})
		lines = append(lines, line)
	}
	return sources, lines
}

// onlyFiles fails the test unless dir contains exactly these names.
func onlyFiles(t *testing.T, dir string, want ...string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	got := []string{}
	for _, entry := range entries {
		got = append(got, entry.Name())
	}
	if diff := cmp.Diff(append([]string{}, want...), got); diff != "" {
		t.Errorf("files in the folder (-want +got):\n%s", diff)
	}
}

func checkFile(t *testing.T, report *backup.Report) {
	t.Helper()
	content, err := os.ReadFile(report.Path)
	if err != nil {
		t.Fatal(err)
	}
	database, tail := content[:len(content)-sha256.Size], content[len(content)-sha256.Size:]
	if sum := sha256.Sum256(database); !bytes.Equal(sum[:], tail) {
		t.Errorf("sha256 %x, at the end %x", sum, tail)
	}
	if sum := sha256.Sum256(content); report.SHA256 != hex.EncodeToString(sum[:]) {
		t.Errorf("sha256 of the file %x, reported %s", sum, report.SHA256)
	}
	if report.Size != int64(len(content)) {
		t.Errorf("size %d, reported %d", len(content), report.Size)
	}
}

func TestSaveFile(t *testing.T) {
	t.Parallel()
	needs.Unix(t, "file modes")
	cluster := etcdtest.Start(t, 1, etcdtest.Options{})
	cluster.Fill(100, 10<<10)
	dir := t.TempDir()
	path := filepath.Join(dir, "snapshot.db")
	var events []backup.Event
	meanwhile := map[string]bool{}
	report, err := backup.SaveFile(timeout(t), sourcesOf(cluster), backup.Options{
		Path: path,
		OnEvent: func(e backup.Event) {
			events = append(events, e)
			entries, err := os.ReadDir(dir)
			if err != nil {
				t.Error(err)
			}
			for _, entry := range entries {
				meanwhile[entry.Name()] = true
			}
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	onlyFiles(t, dir, "snapshot.db")
	checkFile(t, report)
	if info, err := os.Stat(path); err != nil || info.Mode() != 0o600 {
		t.Errorf("mode %v, %v, want 0600", info.Mode(), err)
	}
	for name := range meanwhile {
		if len(meanwhile) != 1 || !strings.HasPrefix(name, ".snapshot.db.") {
			t.Errorf("meanwhile there were %v, want a hidden file beside the target", meanwhile)
		}
	}
	opened, err := snapshot.Open(t.Context(), path)
	if err != nil || opened.Contents.Revision != 101 {
		t.Fatalf("it holds %+v, %v", opened, err)
	}
	status, err := etcdutl.NewV3(zap.NewNop()).Status(path)
	if err != nil || status.Revision != 101 {
		t.Errorf("etcdutl calls it %+v, %v", status, err)
	}
	member := cluster.Members[0]
	want := &backup.Report{
		Path: path, Member: "etcd-a", MemberID: member.ID(), ClusterID: etcd.ID(member.Server.Server.Cluster().ID()),
		ServerVersion: "3.7.3", Contents: &opened.Contents, Tries: 1,
		Size: report.Size, SHA256: report.SHA256, Started: report.Started, Duration: report.Duration,
	}
	if diff := cmp.Diff(want, report); diff != "" || report.Duration <= 0 || report.Started.IsZero() {
		t.Errorf("report (-want +got):\n%s", diff)
	}
	if first, last := events[0], events[len(events)-1]; first.Bytes != 0 || last.Bytes != report.Size || last.Total != report.Size {
		t.Errorf("first event %+v, last %+v", first, last)
	}
}

func TestFollowerFirstLearnerNever(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 3, etcdtest.Options{Plain: true, Configure: steady.Leader})
	leader := cluster.Leader()
	sources := sourcesOf(cluster)
	report, err := backup.SaveFile(timeout(t), sources, backup.Options{Path: filepath.Join(t.TempDir(), "a.db")})
	if err != nil || report.Member == sources[leader].Name {
		t.Errorf("report %+v, %v, want a follower's", report, err)
	}
	report, err = backup.SaveFile(timeout(t), sources, backup.Options{Path: filepath.Join(t.TempDir(), "b.db"), From: sources[leader].Name})
	if err != nil || report.Member != sources[leader].Name {
		t.Errorf("report %+v, %v, want the leader's", report, err)
	}
	wantWarnings(t, report)
	cluster.AddLearner()
	sources = sourcesOf(cluster)
	report, err = backup.SaveFile(timeout(t), sources, backup.Options{Path: filepath.Join(t.TempDir(), "c.db")})
	if err != nil {
		t.Fatal(err)
	}
	wantWarnings(t, report) // a learner doesn't count as a failure
	for from, want := range map[string]string{"etcd-d": "it is a learner", "etcd-x": "there are etcd-a, etcd-b, etcd-c, etcd-d"} {
		dir := t.TempDir()
		_, err = backup.SaveFile(timeout(t), sources, backup.Options{Path: filepath.Join(dir, "c.db"), From: from})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("from %s: %v, want %q", from, err, want)
		}
		onlyFiles(t, dir)
	}
}

func TestRetryOnAnotherMember(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 3, etcdtest.Options{Configure: steady.Leader})
	cluster.Fill(200, 10<<10)
	sources, lines := overLines(t, cluster)
	leader := cluster.Leader()
	dropped := errors.New("tunnel dropped")
	for i, line := range lines {
		if i != leader {
			line.CutAfter(1<<20, dropped)
		}
	}
	dir := t.TempDir()
	var retries []backup.Event
	report, err := backup.SaveFile(timeout(t), sources, backup.Options{
		Path: filepath.Join(dir, "s.db"),
		OnEvent: func(e backup.Event) {
			if e.Retry != nil {
				retries = append(retries, e)
			}
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	if report.Member != sources[leader].Name || report.Tries != 3 || len(retries) != 2 {
		t.Errorf("report %+v after %d retries, want the leader's at the third try", report, len(retries))
	}
	for _, retry := range retries {
		if !errors.Is(retry.Retry, dropped) || !errors.Is(retry.Retry, etcd.ErrIncomplete) || retry.Source == report.Member {
			t.Errorf("retry %+v", retry)
		}
	}
	wantWarnings(t, report, retries[0].Source+" gave no snapshot: ", retries[1].Source+" gave no snapshot: ")
	onlyFiles(t, dir, "s.db")
	checkFile(t, report)
}

// wantWarnings checks that the report has exactly these warnings, each given by its beginning.
func wantWarnings(t *testing.T, report *backup.Report, want ...string) {
	t.Helper()
	if len(report.Warnings) != len(want) {
		t.Fatalf("warnings %q, want %q", report.Warnings, want)
	}
	for i, warning := range report.Warnings {
		if !strings.HasPrefix(warning.String(), want[i]) {
			t.Errorf("warning %q, want %q", warning, want[i])
		}
	}
}

// If one member's authority verifies only that member, its snapshot may be another etcd's. It
// counts only with a majority, and the report names the members that were not verified.
func TestMembersOfAnotherAuthority(t *testing.T) {
	own, other := etcdtest.Start(t, 1, etcdtest.Options{}), etcdtest.Start(t, 1, etcdtest.Options{})
	stranger := etcd.Source{Name: "etcd-worker7", Client: other.OpenWith(other.Members[0].Endpoint(), own.ClientOptions())}
	node := func(name string) etcd.Source { return etcd.Source{Name: name, Client: own.Open(0)} }
	down := []backup.Failure{{Member: "etcd-node1", Err: errors.New("no relay: the node is not ready")}}
	for _, test := range []struct {
		name     string
		sources  []etcd.Source
		options  backup.Options
		warnings []string
		err      error
	}{
		{"one of two", []etcd.Source{node("etcd-node0"), stranger}, backup.Options{}, nil, backup.ErrAuthority},
		{"one of two, and one that is down", []etcd.Source{node("etcd-node0"), stranger}, backup.Options{Unreached: down}, nil, backup.ErrAuthority},
		{"one of two, named", []etcd.Source{node("etcd-node0"), stranger}, backup.Options{From: "etcd-node0", Unreached: down}, nil, nil},
		{"one that is down, named", []etcd.Source{node("etcd-node0")}, backup.Options{From: "etcd-node1", Unreached: down}, nil, down[0].Err},
		{"two of three", []etcd.Source{node("etcd-node0"), node("etcd-node2"), stranger}, backup.Options{}, []string{"etcd-worker7 gave no snapshot: certificate"}, nil},
		{"three of five, one of them down", []etcd.Source{node("etcd-node0"), node("etcd-node2"), node("etcd-node3"), stranger}, backup.Options{Unreached: down},
			[]string{"etcd-node1 gave no snapshot: no relay: the node is not ready", "etcd-worker7 gave no snapshot: certificate"}, nil},
	} {
		t.Run(test.name, func(t *testing.T) {
			test.options.Path = filepath.Join(t.TempDir(), "s.db")
			report, err := backup.SaveFile(timeout(t), test.sources, test.options)
			if !errors.Is(err, test.err) {
				t.Fatalf("%+v, %v, want %v", report, err, test.err)
			}
			if err == nil {
				wantWarnings(t, report, test.warnings...)
			}
		})
	}
}

func TestAllMembersFail(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 3, etcdtest.Options{Configure: steady.Leader})
	cluster.Fill(200, 10<<10)
	stopped := cluster.Follower()
	cluster.Members[stopped].Stop()
	sources, lines := overLines(t, cluster)
	dropped := errors.New("tunnel dropped")
	for _, line := range lines {
		line.CutAfter(1<<20, dropped)
	}
	dir := t.TempDir()
	_, err := backup.SaveFile(timeout(t), sources, backup.Options{Path: filepath.Join(dir, "s.db")})
	if !errors.Is(err, backup.ErrNoMember) || !errors.Is(err, dropped) {
		t.Fatalf("SaveFile = %v", err)
	}
	for _, source := range sources {
		if !strings.Contains(err.Error(), source.Name+": ") {
			t.Errorf("the error does not name %s:\n%v", source.Name, err)
		}
	}
	onlyFiles(t, dir)
}

func TestCancelLeavesNothing(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{})
	cluster.Fill(200, 10<<10)
	sources, lines := overLines(t, cluster)
	dir := t.TempDir()
	ctx, cancel := context.WithCancel(timeout(t))
	defer cancel()
	_, err := backup.SaveFile(ctx, sources, backup.Options{
		Path: filepath.Join(dir, "s.db"),
		OnEvent: func(e backup.Event) {
			lines[0].Pace(1 << 20)
			if e.Bytes > 0 {
				cancel()
			}
		},
	})
	if !errors.Is(err, context.Canceled) || errors.Is(err, backup.ErrNoMember) {
		t.Errorf("SaveFile = %v, want Canceled", err)
	}
	onlyFiles(t, dir)
}

// stub returns a member that answers Status like the others of its cluster, and streams messages.
func stub(t *testing.T, name string, id uint64, messages []*pb.SnapshotResponse) etcd.Source {
	t.Helper()
	server := &etcdtest.Stub{Messages: messages, OnStatus: func() (*pb.StatusResponse, error) {
		return &pb.StatusResponse{
			Header: &pb.ResponseHeader{ClusterId: 7, MemberId: id, Revision: 5}, Version: "3.7.3",
			Leader: 99, RaftTerm: 2, RaftIndex: 50, RaftAppliedIndex: 50, DbSize: 1 << 20,
		}, nil
	}}
	return etcd.Source{Name: name, Client: server.Open(t, name)}
}

// database returns an etcd database with one large value.
func database(t *testing.T) []byte {
	t.Helper()
	value := make([]byte, 200<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value)
	record, err := proto.Marshal(&mvccpb.KeyValue{Key: []byte("k"), CreateRevision: 2, ModRevision: 2, Version: 1, Value: value})
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "db")
	db, err := bolt.Open(path, 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	err = db.Update(func(tx *bolt.Tx) error {
		if _, err := tx.CreateBucket([]byte("meta")); err != nil {
			return err
		}
		keys, err := tx.CreateBucket([]byte("key"))
		if err != nil {
			return err
		}
		return keys.Put(segment.AppendBackendKey(nil, 2, 0, false), record)
	})
	if err := errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return content
}

func TestDamagedStreamIsNotKept(t *testing.T) {
	database := database(t)
	sum := sha256.Sum256(database)
	good := etcdtest.SnapshotMessages(database, sum[:])
	flipped := bytes.Clone(database)
	flipped[len(flipped)/2] ^= 1
	for name, test := range map[string]struct {
		bad  []*pb.SnapshotResponse
		want error
	}{
		"a byte flipped": {etcdtest.SnapshotMessages(flipped, sum[:]), etcd.ErrHashMismatch},
		"cut short":      {good[:4], etcd.ErrIncomplete},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			sources := []etcd.Source{stub(t, "a", 1, test.bad)}
			path := filepath.Join(dir, "s.db")
			if _, err := backup.SaveFile(timeout(t), sources, backup.Options{Path: path}); !errors.Is(err, test.want) {
				t.Errorf("alone: %v, want %v", err, test.want)
			}
			onlyFiles(t, dir)
			sources = append(sources, stub(t, "b", 2, good))
			report, err := backup.SaveFile(timeout(t), sources, backup.Options{Path: path})
			if err != nil || report.Member != "b" || report.Tries != 2 {
				t.Fatalf("with another: %+v, %v", report, err)
			}
			checkFile(t, report)

			var out bytes.Buffer
			if _, err := backup.WriteTo(timeout(t), sources, &out, backup.Options{}); !errors.Is(err, test.want) {
				t.Errorf("to a stream: %v, want %v and no other try", err, test.want)
			}
		})
	}
}

// A member whose database is damaged streams it with a valid sha256.
func TestDamagedDatabaseIsNotKept(t *testing.T) {
	whole := database(t)
	half := whole[:len(whole)/2]
	wholeSum, halfSum := sha256.Sum256(whole), sha256.Sum256(half)
	sources := []etcd.Source{stub(t, "a", 1, etcdtest.SnapshotMessages(half, halfSum[:]))}
	dir := t.TempDir()
	path := filepath.Join(dir, "s.db")
	if _, err := backup.SaveFile(timeout(t), sources, backup.Options{Path: path}); !errors.Is(err, snapshot.ErrDamaged) {
		t.Errorf("alone: %v, want ErrDamaged", err)
	}
	onlyFiles(t, dir)
	sources = append(sources, stub(t, "b", 2, etcdtest.SnapshotMessages(whole, wholeSum[:])))
	report, err := backup.SaveFile(timeout(t), sources, backup.Options{Path: path})
	if err != nil || report.Member != "b" || report.Contents.Keys != 1 {
		t.Errorf("report %+v, %v, want b's", report, err)
	}
	onlyFiles(t, dir, "s.db")
}

func TestDifferentClusters(t *testing.T) {
	one, two := etcdtest.Start(t, 1, etcdtest.Options{Plain: true}), etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	sources := append(sourcesOf(one), sourcesOf(two)...)
	sources[1].Name = "etcd-b"
	_, err := backup.SaveFile(timeout(t), sources, backup.Options{Path: filepath.Join(t.TempDir(), "s.db")})
	if !errors.Is(err, etcd.ErrApart) {
		t.Errorf("SaveFile = %v", err)
	}
	report, err := backup.SaveFile(timeout(t), sources, backup.Options{Path: filepath.Join(t.TempDir(), "s.db"), From: "etcd-b"})
	if err != nil || report.Member != "etcd-b" {
		t.Errorf("the named one: %+v, %v", report, err)
	}
}

func TestWriteTo(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 3, etcdtest.Options{Configure: steady.Leader})
	cluster.Fill(200, 10<<10)
	sources, lines := overLines(t, cluster)
	leader := cluster.Leader()
	dropped := errors.New("tunnel dropped")
	cut := func(after int64) {
		for i, line := range lines {
			if i != leader {
				line.CutAfter(after, dropped)
			}
		}
	}
	var out bytes.Buffer
	report, err := backup.WriteTo(timeout(t), sources, &out, backup.Options{})
	if err != nil || report.Contents != nil || report.Path != "" || report.Size != int64(out.Len()) || report.Tries != 1 {
		t.Fatalf("report %+v, %v, for %d bytes", report, err, out.Len())
	}
	cut(1 << 20)
	out.Reset()
	if _, err := backup.WriteTo(timeout(t), sources, &out, backup.Options{}); !errors.Is(err, dropped) || errors.Is(err, backup.ErrNoMember) {
		t.Errorf("after the first byte: %v, want no other try", err)
	}
	if out.Len() == 0 {
		t.Error("it was cut before the first byte: this test shows nothing")
	}
}

func TestTargetIsCheckedFirst(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "there.db")
	if err := os.WriteFile(file, []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(file, filepath.Join(dir, "link.db")); err != nil {
		t.Fatal(err)
	}
	tests := []struct {
		name, path string
		overwrite  bool
		want       error
	}{
		{"it exists", file, false, fs.ErrExist},
		{"a directory", dir, false, nil},
		{"a directory, overwrite", dir, true, nil},
		{"a link, overwrite", filepath.Join(dir, "link.db"), true, nil},
		{"no such folder", filepath.Join(dir, "no", "s.db"), false, fs.ErrNotExist},
		{"a file as folder", filepath.Join(file, "s.db"), true, nil},
		{"no name", "", false, nil},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			_, err := backup.SaveFile(timeout(t), nil, backup.Options{Path: test.path, Overwrite: test.overwrite})
			if !errors.Is(err, backup.ErrWrite) || (test.want != nil && !errors.Is(err, test.want)) || !strings.Contains(err.Error(), test.path) {
				t.Errorf("SaveFile = %v, want ErrWrite and %v", err, test.want)
			}
		})
	}
	onlyFiles(t, dir, "link.db", "there.db")
}

func TestOverwrite(t *testing.T) {
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	dir := t.TempDir()
	path := filepath.Join(dir, "s.db")
	late := func(backup.Event) { // someone else creates the file in the meantime
		if err := os.WriteFile(path, []byte("theirs"), 0o600); err != nil {
			t.Error(err)
		}
	}
	_, err := backup.SaveFile(timeout(t), sourcesOf(cluster), backup.Options{Path: path, OnEvent: late})
	if !errors.Is(err, fs.ErrExist) {
		t.Errorf("SaveFile over a file that came late = %v", err)
	}
	if content, _ := os.ReadFile(path); string(content) != "theirs" {
		t.Errorf("it was written over: %.20q", content)
	}
	onlyFiles(t, dir, "s.db")
	report, err := backup.SaveFile(timeout(t), sourcesOf(cluster), backup.Options{Path: path, Overwrite: true, OnEvent: late})
	if err != nil {
		t.Fatal(err)
	}
	checkFile(t, report)
	onlyFiles(t, dir, "s.db")
}

// A follower applies a write some time after the cluster has acknowledged it.
func TestSnapshotHasEveryAcknowledgedWrite(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 3, etcdtest.Options{Plain: true, Configure: func(c *embed.Config) {
		c.ElectionMs = 50_000 // so that the follower knows its leader, however long its disk stands still
	}})
	sources, leader, follower := sourcesOf(cluster), cluster.Open(cluster.Leader()), cluster.Follower()
	disk := cluster.Members[follower].Server.Server.Backend().BatchTx()
	disk.LockOutsideApply()
	written, saved := make(chan struct{}), make(chan struct{})
	release := sync.OnceFunc(func() { close(written) })
	var slow sync.WaitGroup
	slow.Go(func() { // the follower's disk stands still, and then takes one request at a time
		defer disk.Unlock()
		for <-written; ; disk.LockOutsideApply() {
			select {
			case <-saved:
				return
			case <-time.After(30 * time.Millisecond):
				disk.Unlock()
			}
		}
	})
	defer func() { release(); close(saved); slow.Wait() }()
	for i := range 100 {
		etcdtest.Put(t, leader.Raw(), "/late/"+strconv.Itoa(i), "x")
	}
	acknowledged, err := leader.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	release()
	report, err := backup.SaveFile(timeout(t), sources[follower:follower+1], backup.Options{Path: filepath.Join(t.TempDir(), "snapshot.db"), Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	if report.Contents.Revision != acknowledged.Revision || len(report.Warnings) > 0 {
		t.Errorf("the snapshot ends at revision %d, want %d; warnings: %q", report.Contents.Revision, acknowledged.Revision, report.Warnings)
	}
}

func TestUnconfirmedSnapshotWarns(t *testing.T) {
	t.Parallel()
	content := database(t)
	sum := sha256.Sum256(content)
	server := &etcdtest.Stub{
		Messages: etcdtest.SnapshotMessages(content, sum[:]), ReadError: errors.New("leader changed"),
		OnStatus: func() (*pb.StatusResponse, error) {
			return &pb.StatusResponse{Header: &pb.ResponseHeader{ClusterId: 7, MemberId: 1}, Leader: 99}, nil
		},
	}
	report, err := backup.WriteTo(timeout(t), []etcd.Source{{Name: "a", Client: server.Open(t, "a")}}, io.Discard, backup.Options{})
	if err != nil {
		t.Fatal(err)
	}
	wantWarnings(t, report, "the latest writes may be missing")
}
