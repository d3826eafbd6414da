package connect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/hashes"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Member is one member of a cluster, or a pod that looks like one.
type Member struct {
	etcd.Source // if Err is nil, Reader is set; so is Client, unless the transport is Exec
	// Etcdctl runs the etcdctl in the member's pod. It is nil unless the transport is Exec.
	Etcdctl *etcd.Etcdctl
	Pod     *discover.Pod // nil if it is not known
	// MetricsPage reads a page from the member's metrics URL, which needs no certificate. It is nil if
	// the URL can't be reached.
	MetricsPage func(ctx context.Context, path string) (etcd.Page, error)
	// Connects opens count TCP connections from the member's node to a peer, and
	// returns how long each took. It is nil if we have no process on that node.
	Connects func(ctx context.Context, peer string, count int) ([]time.Duration, error)
}

// Keys returns the way to the member's keys, or nil if there is none.
func (m *Member) Keys() etcd.Keys {
	switch {
	case m.Client != nil:
		return m.Client
	case m.Etcdctl != nil:
		return m.Etcdctl
	}
	return nil
}

// newMember returns the member that runs in pod, without connecting to it.
func newMember(pod discover.Pod) *Member {
	return &Member{
		Source: etcd.Source{Name: pod.Name, Pod: pod.Name, Node: pod.Node, Quota: quotaOf(pod.Settings), Peers: pod.PeerURLs, Clients: pod.ClientURLs},
		Pod:    &pod,
	}
}

// quotaOf returns the quota in a pod's settings, or 0 if it is not known. A missing one means etcd's default only if all
// settings can be seen, which is not so for a script or an unread file.
func quotaOf(settings discover.Settings) int64 {
	quota, err := strconv.ParseInt(cmp.Or(settings["quota-backend-bytes"].Value, "0"), 0, 64)
	if from := settings["data-dir"].From; err == nil && quota == 0 && (from == discover.FromFlag || from == discover.FromFile) {
		return etcd.DefaultQuota
	}
	return quota
}

// open creates the member's gRPC client.
func (m *Member) open(endpoint etcd.Endpoint, options etcd.Options) {
	client, err := etcd.Open(endpoint, options)
	if err != nil {
		m.Err = err
		return
	}
	m.Client, m.Reader = client, client
}

// Metrics reads the member's metrics from its client URL, or else from its metrics URL.
func (m *Member) Metrics(ctx context.Context) (*etcd.Metrics, error) {
	page, err := etcd.Page{}, errors.New("its metrics can't be reached without a certificate")
	if m.Client != nil {
		page, err = m.Client.Page(ctx, "/metrics")
	}
	if err != nil && m.MetricsPage != nil {
		page, err = m.MetricsPage(ctx, "/metrics")
	}
	if err != nil {
		return nil, err
	}
	return page.Metrics()
}

// Sources returns the members for [etcd.Observe].
func (c *Cluster) Sources() []etcd.Source {
	sources := make([]etcd.Source, len(c.Members))
	for i, m := range c.Members {
		sources[i] = m.Source
	}
	return sources
}

// Observe asks all members for their state. If no member answers because RBAC refuses the connections,
// it returns an error, since that says nothing about etcd.
func (c *Cluster) Observe(ctx context.Context, timeout time.Duration) (etcd.Overview, error) {
	overview := etcd.Observe(ctx, c.Sources(), timeout)
	if c.learnQuotas(ctx, overview, timeout) {
		overview = etcd.Observe(ctx, c.Sources(), timeout)
	}
	if err := ctx.Err(); err != nil {
		return overview, err
	}
	if slices.ContainsFunc(overview.Members, func(m etcd.MemberView) bool { return m.Status != nil }) {
		return overview, nil
	}
	return overview, c.Refused(ctx)
}

// learnQuotas reads from their metrics URLs the quotas that an overview lacks, and reports whether it found one.
func (c *Cluster) learnQuotas(ctx context.Context, overview etcd.Overview, timeout time.Duration) (learned bool) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for _, m := range c.Members {
		lacks := func(v etcd.MemberView) bool { return v.Source == m.Name && v.Status != nil && v.Quota == 0 }
		if m.MetricsPage == nil || !slices.ContainsFunc(overview.Members, lacks) {
			continue
		}
		metrics, _ := m.Metrics(ctx) // nil has no values
		if quota, _ := metrics.Value("etcd_server_quota_backend_bytes"); quota != 0 {
			m.Quota, learned = int64(quota), true
		}
	}
	return learned
}

// Reader returns the client of a voting member that answers in time, and that most others agree with. It prefers
// followers, and returns nil if no member answers.
func (c *Cluster) Reader(ctx context.Context, timeout time.Duration) *etcd.Client {
	leader := -1
	var uncompared *etcd.Client
	read := func(i int) bool {
		unknown, err := c.checkMember(ctx, i, timeout)
		if err == nil && unknown {
			uncompared = cmp.Or(uncompared, c.Members[i].Client)
		}
		return err == nil && !unknown
	}
	for i, m := range c.Members {
		if m.Client == nil {
			continue
		}
		bounded, cancel := context.WithTimeout(ctx, timeout)
		status, err := m.Client.Status(bounded)
		cancel()
		switch {
		case err != nil || status.Learner:
		case status.Leader == status.MemberID:
			leader = i
		case read(i):
			return m.Client
		}
	}
	if leader < 0 || !read(leader) {
		return uncompared
	}
	return c.Members[leader].Client
}

// CheckMember returns an error if Members[i] should not be read: it doesn't answer, or most others have different data.
// With WritesBack, it is also an error if no majority agrees, or the hashes should have been compared, and could not be.
func (c *Cluster) CheckMember(ctx context.Context, i int, timeout time.Duration) error {
	_, err := c.checkMember(ctx, i, timeout)
	return err
}

// checkMember also reports whether a member that can be compared would be better.
func (c *Cluster) checkMember(ctx context.Context, i int, timeout time.Duration) (unknown bool, err error) {
	agreement, err := etcd.Check(ctx, c.Sources(), i, timeout)
	if err != nil {
		return false, err
	}
	verdict := hashes.Verdict{Agreement: agreement}
	if agreement == etcd.Agrees {
		verdict = c.compareHashes(ctx, i, timeout)
	}
	if verdict.Agreement == etcd.Outvoted || c.WritesBack {
		return verdict.Unknown != nil, cmp.Or(verdict.Agreement.Err(), verdict.Err())
	}
	if verdict.Agreement == etcd.Disputed && c.notice != nil && !c.saidDisputed.Swap(true) {
		c.notice(warning.Advisory(warning.Detour, "the members have different data, and no majority agrees; this reads %s", c.Members[i].Name))
	}
	return false, nil
}

// comparison is a member's hash, compared to some depth.
type comparison struct {
	member string
	depth  hashes.Depth
}

// compareHashes compares each member once in a command, because they read their databases for that.
func (c *Cluster) compareHashes(ctx context.Context, i int, timeout time.Duration) hashes.Verdict {
	key := comparison{c.Members[i].Name, hashes.Cheap}
	if c.WritesBack {
		key.depth = hashes.History
	}
	c.comparing.Lock()
	defer c.comparing.Unlock()
	if verdict, known := c.compared[key]; known {
		return verdict
	}
	verdict := hashes.Confirm(ctx, c.Sources(), i, key.depth, timeout)
	if ctx.Err() != nil {
		return verdict
	}
	if normal := verdict.Unknown != nil && verdict.Err() == nil; normal && c.WritesBack && c.notice != nil {
		c.notice(warning.Note(warning.Detour, "the data of %s was not compared with the others': %s", key.member, etcd.Shorten(verdict.Unknown)))
	}
	if c.compared == nil {
		c.compared = map[comparison]hashes.Verdict{}
	}
	c.compared[key] = verdict
	return verdict
}

// PeerCertificates returns the certificates that a member presents to its peers. This is not possible
// through a tunnel: tunnels end at the node's loopback address, where kubeadm's members don't listen
// for peers.
func (c *Cluster) PeerCertificates(ctx context.Context, m *Member) (certificates []etcd.Certificate, err error) {
	if c.Transport != Direct && c.Transport != OnNode {
		return nil, errors.New("there is no tunnel to its peer port")
	}
	urls := m.Peers
	if len(urls) == 0 && m.Reader != nil {
		urls, err = peersOf(ctx, m.Reader)
		if err != nil {
			return nil, fmt.Errorf("its peer URLs are not known: %w", err)
		}
	}
	for _, text := range urls {
		u, err := url.Parse(text)
		if err != nil || u.Scheme != "https" {
			continue
		}
		certificate, err := peek(ctx, u.Host)
		if err != nil {
			return nil, err
		}
		certificates = append(certificates, certificate)
	}
	if len(certificates) == 0 {
		return nil, errors.New("it has no peer URL with TLS")
	}
	return certificates, nil
}

// peek returns the certificate that the server at address presents.
func peek(ctx context.Context, address string) (etcd.Certificate, error) {
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
	if err != nil {
		return etcd.Certificate{}, err
	}
	certificate, err := etcd.PeekCertificate(ctx, conn)
	if closing := conn.Close(); !errors.Is(closing, net.ErrClosed) {
		err = errors.Join(err, closing)
	}
	return certificate, err
}

// peersOf returns the peer URLs of the member that answers reader.
func peersOf(ctx context.Context, reader etcd.Reader) ([]string, error) {
	status, err := reader.Status(ctx)
	if err != nil {
		return nil, err
	}
	members, err := reader.Members(ctx)
	if err != nil {
		return nil, err
	}
	for _, m := range members {
		if m.ID == status.MemberID {
			return m.PeerURLs, nil
		}
	}
	return nil, errors.New("it is not in its own member list")
}
