package etcdtest

import (
	"net/url"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/errno"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// Member is an etcd member in this process.
type Member struct {
	Name      string
	ClientURL string
	PeerURL   string
	Dir       string      // the data directory
	Server    *embed.Etcd // nil while it is stopped

	t        testing.TB
	config   *embed.Config
	isolated atomic.Bool
}

// Endpoint returns an endpoint that connects directly to the member.
func (m *Member) Endpoint() etcd.Endpoint {
	return etcd.Endpoint{Name: "etcd-" + m.Name, URL: m.ClientURL}
}

// Addr returns host:port of the client URL.
func (m *Member) Addr() string { return m.config.ListenClientUrls[0].Host }

// ID returns the member's ID. The member must be running.
func (m *Member) ID() etcd.ID { return etcd.ID(m.Server.Server.MemberID()) }

// Stop stops the member, but keeps its data directory.
func (m *Member) Stop() {
	if m.Server == nil {
		return
	}
	server, closed := m.Server, make(chan struct{})
	m.Server = nil
	go func() { server.Close(); close(closed) }()
	select {
	case <-closed:
		if err := awaitLog(m.config); err != nil {
			m.t.Errorf("etcdtest: stop member %s: %v", m.Name, err)
		}
	case <-time.After(startWait): // Close may block for ever if the member was never ready
	}
}

// discard is Stop at the end of a test. It doesn't wait out the request timeout, as etcd does for a connection that hangs,
// or to hand the leadership to a member that is gone.
func (m *Member) discard() {
	if m.Server == nil {
		return
	}
	server := m.Server
	m.Server = nil
	go server.Close()
	defer time.AfterFunc(time.Second, server.Server.HardStop).Stop()
	select {
	case <-server.Server.StopNotify(): // its files are closed; its peer listener takes another second
	case <-time.After(startWait):
	}
}

// Start starts a stopped member again. It doesn't wait until the member is ready, because that never happens
// without quorum.
func (m *Member) Start() {
	m.t.Helper()
	m.start()
}

// Isolate drops all messages between this member and the others until Rejoin. Clients can still reach it. The
// member notices that it is isolated only after the election timeout.
func (m *Member) Isolate() {
	m.isolated.Store(true)
	m.Server.Server.PauseSending()
}

// Rejoin ends Isolate.
func (m *Member) Rejoin() {
	m.Server.Server.ResumeSending()
	m.isolated.Store(false)
}

// takesPart reports whether the member runs, and is neither isolated nor removed.
func (m *Member) takesPart() bool {
	if m.Server == nil || m.isolated.Load() {
		return false
	}
	select {
	case <-m.Server.Server.StoppingNotify():
		return false
	default:
		return true
	}
}

func (m *Member) start() {
	m.t.Helper()
	server, err := Embed(m.config)
	for try := 0; err != nil && try < 10 && transient(err); try++ {
		time.Sleep(time.Second)
		server, err = Embed(m.config)
	}
	must(m.t, "start member "+m.Name, err)
	m.Server = server
	m.isolated.Store(false)
}

// transient reports whether a later start may work. On a busy machine, the other members may not report their versions in
// time. And a child process that another test is just starting has a copy of every listener, even if it was closed since.
func transient(err error) bool {
	return errno.Is(err, syscall.EADDRINUSE) || strings.Contains(err.Error(), "incompatible with current running cluster")
}

func (m *Member) awaitReady() {
	m.t.Helper()
	select {
	case <-m.Server.Server.ReadyNotify():
	case err := <-m.Server.Err():
		m.t.Fatalf("etcdtest: member %s ended: %v", m.Name, err)
	case <-time.After(startWait):
		m.t.Fatalf("etcdtest: member %s was not ready in %s", m.Name, startWait)
	}
}

func (c *Cluster) newMember(name, state string) *Member {
	c.t.Helper()
	scheme := "https"
	if c.options.Plain {
		scheme = "http"
	}
	m := &Member{
		Name:      name,
		ClientURL: scheme + "://" + FreeAddr(c.t),
		PeerURL:   "http://" + FreeAddr(c.t),
		Dir:       filepath.Join(c.dir, name),
		t:         c.t,
	}
	m.config = c.configure(m, state)
	c.t.Cleanup(m.discard)
	return m
}

// configure returns a member's configuration, with fast elections, and without logs and fsync.
func (c *Cluster) configure(m *Member, state string) *embed.Config {
	config := embed.NewConfig()
	config.Name = m.Name
	config.Dir = m.Dir
	config.ListenClientUrls = []url.URL{c.parse(m.ClientURL)}
	config.AdvertiseClientUrls = config.ListenClientUrls
	config.ListenPeerUrls = []url.URL{c.parse(m.PeerURL)}
	config.AdvertisePeerUrls = config.ListenPeerUrls
	config.ClusterState = state
	config.InitialClusterToken = c.token
	config.TickMs = 50
	config.ElectionMs = 500
	config.UnsafeNoFsync = true
	config.EnableGRPCGateway = false
	config.StrictReconfigCheck = false // otherwise a learner can only be added 5 s after the last change
	config.BcryptCost = 4              // the lowest, for speed
	config.QuotaBackendBytes = c.options.Quota
	config.ZapLoggerBuilder = embed.NewZapLoggerBuilder(zap.NewNop())
	if !c.options.Plain {
		config.ClientTLSInfo = c.serverTLS(m.Name)
	}
	if c.options.Configure != nil {
		c.options.Configure(config)
	}
	return config
}

func (c *Cluster) serverTLS(name string) transport.TLSInfo {
	pair := c.Authority.Issue(c.options.Server)
	return transport.TLSInfo{
		CertFile:       c.write(name+".crt", pair.CertPEM),
		KeyFile:        c.write(name+".key", pair.KeyPEM),
		TrustedCAFile:  c.write(name+"-ca.crt", c.Authority.CertPEM), // not shared: another member may be reading its own
		ClientCertAuth: true,
	}
}

func (c *Cluster) parse(raw string) url.URL {
	u, err := url.Parse(raw)
	must(c.t, "parse "+raw, err)
	return *u
}
