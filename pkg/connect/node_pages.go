package connect

import (
	"context"
	"errors"
	"net"
	"net/url"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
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

// talosPagesPort has the pages since Talos 1.14, with the TLS of the port for clients.
const talosPagesPort = "2383"

// pageReader is [Member.MetricsPage].
type pageReader = func(ctx context.Context, path string) (etcd.Page, error)

// alsoGuess lets a member try an address with the TLS of its endpoint, if that of guessPages has no pages.
func (m *Member) alsoGuess(address string, endpoint etcd.Endpoint, options etcd.Options) {
	endpoint.DialPages = probeDialer(address)
	first, second := m.MetricsPage, m.onlyOwn(func(ctx context.Context, path string) (etcd.Page, error) {
		client, err := etcd.Open(endpoint, etcd.Options{TLS: options.TLS})
		if err != nil {
			return etcd.Page{}, err
		}
		defer client.Close() //nolint:errcheck // only read
		return client.Page(ctx, path)
	})
	m.MetricsPage = func(ctx context.Context, path string) (etcd.Page, error) {
		if page, err := first(ctx, path); !errors.Is(err, deadline.ErrPagesElsewhere) || ctx.Err() != nil {
			return page, err
		}
		return second(ctx, path)
	}
}

func probeDialer(address string) func(context.Context) (net.Conn, error) {
	return func(ctx context.Context) (net.Conn, error) {
		return (&net.Dialer{Timeout: deadline.Scale(ctx, probeLimit)}).DialContext(ctx, "tcp", address)
	}
}

// pagesAt reads this member's pages at an address without TLS.
func (m *Member) pagesAt(address string) pageReader {
	return m.onlyOwn(func(ctx context.Context, path string) (etcd.Page, error) {
		return etcd.PageAt(ctx, probeDialer(address), path)
	})
}

// onlyOwn reads pages, if the metrics among them are this member's. Behind a tunnel, they may be another etcd's.
func (m *Member) onlyOwn(read pageReader) pageReader {
	return func(ctx context.Context, path string) (etcd.Page, error) {
		if m.Client == nil {
			return etcd.Page{}, m.Err
		}
		status, err := m.Client.Status(ctx)
		if err != nil {
			return etcd.Page{}, err
		}
		page, _ := read(ctx, "/metrics") // Metrics refuses what is no answer
		metrics, _ := page.Metrics()     // nil has no values
		switch _, own := metrics.Value("etcd_server_id", "server_id", status.MemberID.String()); {
		case !own:
			return etcd.Page{}, deadline.ErrPagesElsewhere
		case path == "/metrics":
			return page, nil
		}
		return read(ctx, path)
	}
}
