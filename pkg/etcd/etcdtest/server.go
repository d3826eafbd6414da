package etcdtest

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/types"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/etcd/server/v3/etcdserver/version"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// Server is a single etcd with a client. Its methods fail the test on an error.
type Server struct {
	*clientv3.Client
	Etcd *embed.Etcd
	Stop func() // may be called more than once
}

// Config returns the configuration of a server without TLS, on free ports, with its data in dir.
func Config(dir string) *embed.Config {
	cfg := embed.NewConfig()
	cfg.Dir = dir
	cfg.ZapLoggerBuilder = embed.NewZapLoggerBuilder(zap.NewNop())
	cfg.UnsafeNoFsync = true
	cfg.ListenClientUrls = types.MustNewURLs([]string{"http://127.0.0.1:0"})
	cfg.ListenPeerUrls = types.MustNewURLs([]string{"http://127.0.0.1:0"})
	cfg.AdvertiseClientUrls = types.MustNewURLs([]string{"http://127.0.0.1:2379"})
	cfg.AdvertisePeerUrls = types.MustNewURLs([]string{"http://127.0.0.1:2380"})
	cfg.InitialCluster = cfg.InitialClusterFromName(cfg.Name)
	return cfg
}

// Embed starts an etcd, for code that has no test at hand. Every etcd of this package starts here. With -short it
// refuses, because the test should have been skipped.
func Embed(config *embed.Config) (*embed.Etcd, error) {
	if flag.Lookup("test.short") != nil && flag.Parsed() && testing.Short() {
		return nil, errors.New("no etcd starts with -short: call needs.Etcd first")
	}
	if err := awaitLog(config); err != nil {
		return nil, err
	}
	return embed.StartEtcd(config)
}

// StartServers starts an etcd for each config, and waits until all are ready.
func StartServers(t *testing.T, configs ...*embed.Config) []*Server {
	t.Helper()
	needs.Etcd(t)
	var servers []*Server
	for _, cfg := range configs {
		e, err := Embed(cfg)
		if err != nil {
			t.Fatalf("start etcd on %s: %v", cfg.Dir, err)
		}
		closed := false
		stop := func() {
			if !closed {
				closed = true
				e.Close()
			}
		}
		t.Cleanup(stop)
		servers = append(servers, &Server{Etcd: e, Stop: stop})
	}
	for _, s := range servers {
		if len(s.Etcd.Server.Cluster().Members()) == 1 { // otherwise it would depose the leader
			elect(t.Context(), s.Etcd.Server)
		}
		select {
		case <-s.Etcd.Server.ReadyNotify():
		case err := <-s.Etcd.Err():
			t.Fatalf("etcd ended: %v", err)
		case <-time.After(time.Minute):
			t.Fatal("etcd is not ready after a minute")
		}
		c, err := clientv3.New(clientv3.Config{Endpoints: []string{s.Etcd.Clients[0].Addr().String()}, Logger: zap.NewNop()})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		s.Client = c
	}
	return servers
}

// elect makes a member that has just started ask for votes now, and not after a random part of the election timeout. Raft
// ignores the request until the member has applied the membership, and while it is a candidate.
func elect(ctx context.Context, s *etcdserver.EtcdServer) {
	id := uint64(s.MemberID())
	for range 50 {
		if time.Sleep(10 * time.Millisecond); s.Lead() != 0 {
			return
		}
		_ = s.Process(ctx, &raftpb.Message{Type: raftpb.MsgTimeoutNow.Enum(), From: &id, To: &id}) // the timeout remains
	}
}

// StorageVersion is the storage version of the etcd in this process.
const StorageVersion = "3.7.0"

// StartServer starts an empty etcd, and waits until it has written its storage version.
func StartServer(t *testing.T) *Server {
	t.Helper()
	s := StartServers(t, Config(t.TempDir()))[0]
	s.awaitStorageVersion(t)
	return s
}

// awaitStorageVersion waits until the server has written its storage version, which is some time after
// it has become ready. Before that, Status has 3.5.0 or nothing, because the database has a term but no
// version (server/storage/schema/schema.go, UnsafeDetectSchemaVersion). etcd tries before the term is committed, and
// again only four seconds later, so this does what its monitor does.
func (s *Server) awaitStorageVersion(t *testing.T) {
	t.Helper()
	monitor := version.NewMonitor(zap.NewNop(), etcdserver.NewServerVersionAdapter(s.Etcd.Server))
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		s.Etcd.Server.Backend().ForceCommit()
		monitor.UpdateStorageVersionIfNeeded()
		status, err := s.Status(t.Context(), s.Etcd.Clients[0].Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		if status.StorageVersion == StorageVersion {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("the server's storage version is %q", status.StorageVersion)
		}
	}
}

// Save writes a snapshot of the server to a file, and returns its path.
func (s *Server) Save(t *testing.T) string {
	t.Helper()
	stream, err := s.Snapshot(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Close()
	path := filepath.Join(t.TempDir(), "snapshot.db")
	file, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.Copy(file, stream); err != nil {
		t.Fatal(err)
	}
	if err := file.Close(); err != nil {
		t.Fatal(err)
	}
	return path
}

// HashKV returns the server's HashKV at a revision, or at the current one if that is 0.
func (s *Server) HashKV(t *testing.T, revision int64) *clientv3.HashKVResponse {
	t.Helper()
	hash, err := s.Client.HashKV(t.Context(), s.Etcd.Clients[0].Addr().String(), revision)
	if err != nil {
		t.Fatalf("HashKV at %d: %v", revision, err)
	}
	return hash
}

// Revision returns the current revision.
func (s *Server) Revision(t *testing.T) int64 {
	t.Helper()
	return s.Get(t, "x").Header.Revision
}

// Get reads keys.
func (s *Server) Get(t *testing.T, key string, options ...clientv3.OpOption) *clientv3.GetResponse {
	t.Helper()
	r, err := s.Client.Get(t.Context(), key, options...)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// Put writes a key.
func (s *Server) Put(t *testing.T, key, value string, options ...clientv3.OpOption) {
	t.Helper()
	if _, err := s.Client.Put(t.Context(), key, value, options...); err != nil {
		t.Fatal(err)
	}
}

// Delete deletes keys.
func (s *Server) Delete(t *testing.T, key string, options ...clientv3.OpOption) {
	t.Helper()
	if _, err := s.Client.Delete(t.Context(), key, options...); err != nil {
		t.Fatal(err)
	}
}

// Compact compacts the history, and waits until the database has finished.
func (s *Server) Compact(t *testing.T, revision int64) {
	t.Helper()
	if _, err := s.Client.Compact(t.Context(), revision, clientv3.WithCompactPhysical()); err != nil {
		t.Fatal(err)
	}
}

// Work makes all kinds of changes that a snapshot must contain correctly: overwrites, deletes, range
// deletes, nested transactions that put and delete the same key, leases, and a revoked lease.
func (s *Server) Work(t *testing.T, prefix string, n int) {
	t.Helper()
	lease := func() clientv3.LeaseID {
		grant, err := s.Grant(t.Context(), 3600)
		if err != nil {
			t.Fatal(err)
		}
		return grant.ID
	}
	kept, revoked := lease(), lease()
	for i := range n {
		key := fmt.Sprintf("%s%04d", prefix, i%(n/2+1))
		s.Put(t, key, strings.Repeat("v", 1+i*7%900))
		switch i % 10 {
		case 3:
			s.Delete(t, key)
		case 5:
			s.Put(t, key, "leased", clientv3.WithLease(kept))
		case 7:
			s.Put(t, key+"r", "revoked", clientv3.WithLease(revoked))
		case 9:
			s.Nested(t, key)
		}
	}
	if _, err := s.Revoke(t.Context(), revoked); err != nil {
		t.Fatal(err)
	}
	s.Delete(t, prefix+"0001", clientv3.WithRange(prefix+"0004"))
}

// Nested puts and deletes a key in one revision, with two transactions inside another.
func (s *Server) Nested(t *testing.T, key string) {
	t.Helper()
	_, err := s.Txn(t.Context()).Then(
		clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpPut(key, "nested"), clientv3.OpPut(key+"n", "1")}, nil),
		clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpDelete(key)}, nil),
	).Commit()
	if err != nil {
		t.Fatal(err)
	}
}
