package connect

import (
	"context"
	"net"
	"net/url"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/internal/base/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/internal/base/dial"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// The ports of k3s and RKE2. That for clients speaks only gRPC (k3s pkg/etcd/etcd.go).
const clientPort, metricsPort = "2379", "2381"

// dialerOf returns a way to the first URL with this scheme in a setting of the node's own member, or nil.
func (n *nodeSearch) dialerOf(setting, scheme string) func(context.Context) (net.Conn, error) {
	for text := range strings.SplitSeq(n.cluster.Pods[0].Settings[setting].Value, ",") {
		if u, err := url.Parse(strings.TrimSpace(text)); err == nil && u.Scheme == scheme {
			return func(ctx context.Context) (net.Conn, error) { return (&net.Dialer{}).DialContext(ctx, "tcp", u.Host) }
		}
	}
	return nil
}

// ownPages lets the node's own member use the addresses at which its settings put its pages.
func (n *nodeSearch) ownPages(own *Member, endpoint *etcd.Endpoint) {
	scheme, _, _ := strings.Cut(endpoint.URL, "://")
	endpoint.DialPages = n.dialerOf("listen-client-http-urls", scheme)
	if metrics := n.dialerOf("listen-metrics-urls", "http"); metrics != nil {
		own.MetricsPage = func(ctx context.Context, path string) (etcd.Page, error) { return etcd.PageAt(ctx, metrics, path) }
	}
}

// guessPages lets a member whose settings are unknown try k3s's port for metrics, if its client URL has none. That works on
// its own machine, and with --etcd-expose-metrics.
func (m *Member) guessPages(clientURL string) {
	if u, err := url.Parse(clientURL); err == nil && u.Port() == clientPort && m.Err == nil {
		m.MetricsPage = m.pagesAt(net.JoinHostPort(u.Hostname(), metricsPort))
	}
}

// pagesAt reads pages at an address, if the metrics there are this member's. Behind a tunnel, they may be another etcd's.
func (m *Member) pagesAt(address string) func(context.Context, string) (etcd.Page, error) {
	open := func(ctx context.Context) (net.Conn, error) {
		return (&net.Dialer{Timeout: deadline.Scale(ctx, probeLimit)}).DialContext(ctx, "tcp", address)
	}
	return func(ctx context.Context, path string) (etcd.Page, error) {
		if m.Client == nil {
			return etcd.Page{}, m.Err
		}
		status, err := m.Client.Status(ctx)
		if err != nil {
			return etcd.Page{}, err
		}
		page, _ := etcd.PageAt(ctx, open, "/metrics") // Metrics refuses what is no answer
		metrics, _ := page.Metrics()                  // nil has no values
		switch _, own := metrics.Value("etcd_server_id", "server_id", status.MemberID.String()); {
		case !own:
			return etcd.Page{}, dial.ErrPagesElsewhere
		case path == "/metrics":
			return page, nil
		}
		return etcd.PageAt(ctx, open, path)
	}
}
