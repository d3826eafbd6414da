// Package etcdtest starts real etcd members in the test's process.
//
// Tests connect to them over TCP and TLS on the loopback address, and can stop, start, isolate and
// damage them. Everything is stopped and removed when the test ends. With -short, a test is skipped where it would
// start one.
package etcdtest

import (
	"context"
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"golang.org/x/sync/errgroup"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// startWait is the timeout for everything that waits for etcd. It can be long, because only failing
// tests reach it.
const startWait = 60 * time.Second

// Options describe the cluster to start. By default, clients use mutual TLS.
type Options struct {
	Plain  bool       // no TLS
	Quota  int64      // quota-backend-bytes
	Server certs.Leaf // for the members' certificates
	// Configure may change a member's configuration before its first start. It is optional.
	Configure func(config *embed.Config)
}

// Cluster is a running etcd cluster.
type Cluster struct {
	Authority *certs.Authority // nil with Options.Plain
	Members   []*Member        // their names are a, b, c …

	t       testing.TB
	options Options
	dir     string
	token   string
}

// Start starts a cluster with n members, and waits until all are ready, know each other and agree on a leader.
func Start(t testing.TB, n int, options Options) *Cluster {
	t.Helper()
	needs.Etcd(t)
	c := &Cluster{t: t, options: options, dir: t.TempDir(), token: fmt.Sprintf("etcdtest-%d", rand.Uint64())}
	if !options.Plain {
		c.Authority = certs.NewAuthority("etcdtest")
	}
	for i := range n {
		c.Members = append(c.Members, c.newMember(string(rune('a'+i)), embed.ClusterStateFlagNew))
	}
	for _, m := range c.Members {
		m.config.InitialCluster = c.initialCluster()
		m.start()
	}
	elect(t.Context(), c.Members[rand.IntN(n)].Server.Server) // any, so that no test relies on one
	for _, m := range c.Members {
		m.awaitReady()
	}
	c.catchUp()
	for _, m := range c.Members {
		m.Server.Server.Backend().ForceCommit() // for tests that read its files, which lack the members for another 100 ms
	}
	c.Leader()
	return c
}

// TLS returns a client configuration that the members accept, or nil with Options.Plain.
func (c *Cluster) TLS() *tls.Config {
	if c.Authority == nil {
		return nil
	}
	return c.Authority.ClientTLS(certs.Leaf{CommonName: "etcdtest-client"})
}

// ClientOptions returns the options for etcd.Open.
func (c *Cluster) ClientOptions() etcd.Options {
	return etcd.Options{TLS: c.TLS()}
}

// Open returns a client for member i. It is closed when the test ends.
func (c *Cluster) Open(i int) *etcd.Client {
	c.t.Helper()
	return c.OpenWith(c.Members[i].Endpoint(), c.ClientOptions())
}

// OpenWith returns a client that is closed when the test ends.
func (c *Cluster) OpenWith(endpoint etcd.Endpoint, options etcd.Options) *etcd.Client {
	c.t.Helper()
	client, err := etcd.Open(endpoint, options)
	must(c.t, "open client", err)
	c.t.Cleanup(func() { client.Close() })
	return client
}

// Clients returns a client for each member.
func (c *Cluster) Clients() []*etcd.Client {
	c.t.Helper()
	clients := make([]*etcd.Client, len(c.Members))
	for i := range c.Members {
		clients[i] = c.Open(i)
	}
	return clients
}

// Sources returns all members as sources for etcd.Observe.
func (c *Cluster) Sources() []etcd.Source {
	c.t.Helper()
	sources := make([]etcd.Source, len(c.Members))
	for i, m := range c.Members {
		client := c.Open(i)
		sources[i] = etcd.Source{Name: "etcd-" + m.Name, Peers: []string{m.PeerURL}, Reader: client, Client: client}
	}
	return sources
}

// Leader waits until all running members agree on a leader, and returns its index.
func (c *Cluster) Leader() int {
	c.t.Helper()
	for deadline := time.Now().Add(startWait); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
		if i, ok := c.agreedLeader(); ok {
			return i
		}
	}
	c.t.Fatal("etcdtest: the members did not agree on a leader")
	return -1
}

// Follower returns the index of a running voter that is not the leader.
func (c *Cluster) Follower() int {
	c.t.Helper()
	leader := c.Leader()
	for i, m := range c.Members {
		if i != leader && m.Server != nil && !m.Server.Server.IsLearner() {
			return i
		}
	}
	c.t.Fatal("etcdtest: no follower is running")
	return -1
}

// Fill writes keys with random values of size bytes each, which can't be compressed. The order of the writes
// varies.
func (c *Cluster) Fill(keys, size int) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), startWait)
	defer cancel()
	client := c.Open(c.Leader()).Raw()
	var puts errgroup.Group
	// Concurrent writes share a round of consensus. But each waits for the others, and etcd gives it only six seconds.
	puts.SetLimit(max(min(16, 1<<20/max(size, 1)), 1))
	for i := range keys {
		puts.Go(func() error {
			value := make([]byte, size)
			_, _ = rand.NewChaCha8([32]byte{byte(i), byte(i >> 8)}).Read(value)
			_, err := client.Put(ctx, fmt.Sprintf("/fill/%08d", i), string(value))
			return err
		})
	}
	must(c.t, "fill", puts.Wait())
	c.catchUp()
}

// RaiseAlarm raises an alarm for a member, which doesn't have to exist, or for the whole cluster if id is 0.
func (c *Cluster) RaiseAlarm(id etcd.ID, alarm pb.AlarmType) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), startWait)
	defer cancel()
	maintenance := pb.NewMaintenanceClient(c.Open(c.Leader()).Raw().ActiveConnection())
	_, err := maintenance.Alarm(ctx, &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: uint64(id), Alarm: alarm})
	must(c.t, "raise alarm", err)
	c.catchUp()
}

// AddLearner adds a learner and starts it.
func (c *Cluster) AddLearner() *Member {
	c.t.Helper()
	m := c.newMember(string(rune('a'+len(c.Members))), embed.ClusterStateFlagExisting)
	ctx, cancel := context.WithTimeout(c.t.Context(), startWait)
	defer cancel()
	_, err := c.Open(c.Leader()).Raw().MemberAddAsLearner(ctx, []string{m.PeerURL})
	must(c.t, "add learner", err)
	c.catchUp() // the learner asks any member for the list
	c.Members = append(c.Members, m)
	m.config.InitialCluster = c.initialCluster()
	m.start()
	m.awaitReady()
	c.catchUp()
	return m
}

// Prepare returns another member. It is not running, and not in the member list.
func (c *Cluster) Prepare() *Member {
	c.t.Helper()
	return c.newMember(string(rune('a'+len(c.Members))), embed.ClusterStateFlagExisting)
}

// Join starts a member from Prepare that has been added to the member list, and waits until it is
// ready. Without waiting, a request to the server could make it panic, which ends the test.
func (c *Cluster) Join(m *Member, initialCluster string) {
	c.t.Helper()
	c.catchUp()
	m.config.InitialCluster = initialCluster
	m.start()
	m.awaitReady()
	c.Members = append(c.Members, m)
	c.catchUp()
}

// catchUp waits until the members that take part have applied all that is committed now. A write returns, and a member is
// ready, as soon as one member has applied it; the others may still give the earlier answer.
func (c *Cluster) catchUp() {
	c.t.Helper()
	var committed uint64
	for _, m := range c.Members {
		if m.takesPart() {
			committed = max(committed, m.Server.Server.CommittedIndex())
		}
	}
	deadline := time.Now().Add(startWait)
	for _, m := range c.Members {
		for m.takesPart() && m.Server.Server.AppliedIndex() < committed {
			if time.Now().After(deadline) {
				c.t.Fatalf("etcdtest: member %s did not catch up in %s", m.Name, startWait)
			}
			time.Sleep(time.Millisecond)
		}
	}
}

func (c *Cluster) agreedLeader() (int, bool) {
	leader := uint64(0)
	for _, m := range c.Members {
		if m.Server == nil {
			continue
		}
		id := uint64(m.Server.Server.Leader())
		if id == 0 || (leader != 0 && id != leader) {
			return 0, false
		}
		leader = id
	}
	for i, m := range c.Members {
		if m.Server != nil && uint64(m.Server.Server.MemberID()) == leader {
			return i, true
		}
	}
	return 0, false
}

func (c *Cluster) initialCluster() string {
	var pairs []string
	for _, m := range c.Members {
		pairs = append(pairs, m.Name+"="+m.PeerURL)
	}
	return strings.Join(pairs, ",")
}

// write writes a file in the cluster's directory and returns its path.
func (c *Cluster) write(name string, content []byte) string {
	path := filepath.Join(c.dir, name)
	must(c.t, "write "+name, os.WriteFile(path, content, 0o600))
	return path
}

// ports is the number of ports that each test process has for itself.
const ports = 400

// lastPort is the number of ports that this process has used.
var lastPort atomic.Uint32

// taken contains the addresses of running tests. Nothing listens on them before a member starts, or while it is stopped.
var taken sync.Map

// claim reserves a range of ports for this process. It listens on the first one as long as the process
// runs, so that test processes that run at the same time choose another range.
var claim = sync.OnceValues(func() (listener net.Listener, err error) {
	for i := range 50 {
		listener, err = net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", 10000+(os.Getpid()+i)%50*ports))
		if err == nil {
			break
		}
	}
	return listener, err
})

// FreeAddr returns a loopback address on which nothing listens. No other test process uses its port,
// even while a member with that address is stopped. The port is also below the range that the system
// uses for connections.
func FreeAddr(t testing.TB) string {
	t.Helper()
	own, err := claim()
	must(t, "claim ports", err)
	first := own.Addr().(*net.TCPAddr).Port + 1
	for range ports {
		addr := fmt.Sprintf("127.0.0.1:%d", first+int(lastPort.Add(1)%(ports-1)))
		if _, used := taken.LoadOrStore(addr, true); used {
			continue
		}
		t.Cleanup(func() { taken.Delete(addr) })
		listener, err := net.Listen("tcp", addr)
		if err != nil {
			continue
		}
		must(t, "release "+addr, listener.Close())
		return addr
	}
	t.Fatal("etcdtest: no free port")
	return ""
}

// Put writes a key.
func Put(t testing.TB, client *clientv3.Client, key, value string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), startWait)
	defer cancel()
	_, err := client.Put(ctx, key, value)
	must(t, "put "+key, err)
}

func must(t testing.TB, what string, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("etcdtest: %s: %v", what, err)
	}
}
