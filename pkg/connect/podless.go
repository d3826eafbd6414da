package connect

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/relay"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// openPodless opens a cluster whose members have no pods, through a relay in the network of each of its client nodes.
// With the user's own certificate, the relays mount no file and pass TLS on.
func (o *opener) openPodless(ctx context.Context, k *Kubernetes, cluster discover.Cluster) (*Cluster, error) {
	var certificate *Certificate
	if o.Transport == "" {
		var err error
		if certificate, err = o.podCertificate(ctx, k, cluster); err != nil {
			return nil, err
		}
	}
	options, err := o.clientOptions(certificate)
	if err != nil {
		return nil, err
	}
	w := ways{k: k, options: options, nodeFiles: certificate.empty() && needsCertificate(cluster)}
	nodes, places, err := podlessPlaces(cluster, w.nodeFiles)
	if err != nil {
		return nil, errors.Join(err, notesError(k.Notes))
	}
	if err := o.allowPods(ctx, Access{Transport: Relay, Cluster: cluster.Name, Image: o.RelayImage, Places: places, Settings: o.settingsFile(cluster)}); err != nil {
		return nil, err
	}
	c := &Cluster{Cluster: cluster, Transport: Relay, notice: o.Notice}
	if w.relays, err = o.startRelays(ctx, k, c, nodes, places); isFull(err) {
		c.closeRelays = nil // startRelays has closed them
		w.relays = o.relaysInAgents(ctx, k, c, places, "--cacert", "--cert", "--key")
		if len(w.relays) > 0 {
			o.Notice(warning.Note(warning.Detour, "etcd is full, so no pod can start; the backup agents' pods are used instead"))
			err = nil
		}
	}
	if err != nil {
		return nil, withoutPod(err)
	}
	for _, r := range w.relays {
		if r.err != nil {
			o.Notice(warning.Note(warning.State, "no relay runs on %s, so nothing is measured from there: %s", r.place.Node, etcd.Shorten(r.err)))
		}
	}
	c.Pods = slices.Clone(c.Pods) // they are completed
	for _, pod := range cluster.Pods {
		c.Members = append(c.Members, w.open(pod))
	}
	c.followList(ctx, w, o.Timeout)
	for i, m := range c.Members {
		if slices.ContainsFunc(c.Members[:i], func(other *Member) bool { return other.Name == m.Name }) { // a node has several
			m.Name = firstAddress(m.Clients)
		}
	}
	o.addSettings(ctx, k, c, w)
	if err := ctx.Err(); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// notesError returns the notes of discovery as an error, or nil. They say why a node's files are not used.
func notesError(notes []string) error {
	if len(notes) == 0 {
		return nil
	}
	return errors.New(strings.Join(notes, "\n"))
}

// withoutPod adds ErrPodless to an error, and keeps its text.
func withoutPod(err error) error { return deadline.Reword(errors.Join(err, ErrPodless), err.Error()) }

// podlessPlaces returns the client nodes that are ready, and the places of their relays. If files is set, those mount
// their node's certificate, and at least one must have it.
func podlessPlaces(cluster discover.Cluster, files bool) (nodes []discover.Pod, places []relay.Place, err error) {
	for _, node := range cluster.ClientNodes {
		if !node.NodeReady {
			continue
		}
		place := relay.Place{Namespace: node.Namespace, Node: node.Node, HostNetwork: true}
		if f := node.NodeFiles; files && f != nil {
			place.CA, place.Cert, place.Key = f.CA, f.Cert, f.Key
		}
		nodes, places = append(nodes, node), append(places, place)
	}
	switch {
	case len(nodes) == 0:
		return nil, nil, withoutPod(fmt.Errorf("%w: no control plane node is ready", relay.ErrNotStarted))
	case files && !slices.ContainsFunc(places, func(p relay.Place) bool { return p.Key != "" }):
		return nil, nil, fmt.Errorf("etcd %q (%s): %w", cluster.Name, cluster.Distro, ErrNodeFiles)
	}
	return nodes, places, nil
}

// allowPods asks for permission to start relays, once for all clusters. A Transport is that permission.
func (o *opener) allowPods(ctx context.Context, access Access) (err error) {
	if o.Transport == "" && o.Offer != nil && !o.asked {
		o.asked = true
		if o.allowed, err = o.Offer(ctx, access); err != nil {
			return err
		}
	}
	if o.Transport == "" && !o.allowed {
		return fmt.Errorf("etcd %q %w", access.Cluster, ErrNeedsPods)
	}
	return nil
}

// ways are the relays through which members without pods are reached.
type ways struct {
	k       *Kubernetes
	relays  []nodeRelay
	options etcd.Options
	// nodeFiles means that the relays speak TLS, with their nodes' certificates.
	nodeFiles bool
}

// on returns the relay that runs on a node, or nil.
func (w ways) on(node string) startedRelay {
	if i := slices.IndexFunc(w.relays, func(r nodeRelay) bool { return r.place.Node == node }); i >= 0 {
		return w.relays[i].relay
	}
	return nil
}

// to returns the relays that can open a member's address, that of its own node first.
func (w ways) to(pod discover.Pod, address string) (relays []startedRelay) {
	remote := len(Addresses([]string{"//" + address})) > 0
	for _, r := range w.relays {
		switch {
		case r.relay == nil, w.nodeFiles && pod.TLS && r.place.Key == "":
		case r.place.Node == pod.Node:
			relays = slices.Insert(relays, 0, r.relay)
		case remote:
			relays = append(relays, r.relay)
		}
	}
	return relays
}

// open returns a member with its connection. It is named after its node, or else its address.
func (w ways) open(pod discover.Pod) *Member {
	m, address := w.k.member(pod), firstAddress(pod.ClientURLs)
	if own := w.on(pod.Node); own != nil {
		m.Connects = own.Connects
		if pod.MetricsPort > 0 {
			m.MetricsPage = metricsThrough(own, pod)
		}
	}
	relays := w.to(pod, address)
	if len(relays) == 0 || address == "" {
		m.Err = withoutPod(fmt.Errorf("it can be reached only from node %s, where no relay runs", pod.Node))
		return m
	}
	grpc := relay.Stream{Member: address, ALPN: relay.Plain}
	pages, pagesRelays := grpc, relays
	if apart := firstAddress(strings.Split(pod.Settings["listen-client-http-urls"].Value, ",")); apart != "" && len(w.to(pod, apart)) > 0 {
		pages.Member, pagesRelays = apart, w.to(pod, apart) // the client port then speaks only gRPC
	}
	endpoint, shown := etcd.Endpoint{Name: m.Name, URL: "http://" + address}, &shownCertificates{}
	switch {
	case pod.TLS && w.nodeFiles: // TLS ends at the relay
		grpc.ALPN, pages.ALPN, endpoint.Certificates = relay.HTTP2, relay.HTTP1, shown.list
	case pod.TLS:
		endpoint.URL = "https://" + address
	}
	endpoint.Dial, endpoint.DialPages = dialThrough(relays, grpc, shown), dialThrough(pagesRelays, pages, shown)
	m.open(endpoint, w.options)
	return m
}

// firstAddress returns the HOST:PORT of a member's URLs, if possible one that other nodes can use, or "".
func firstAddress(urls []string) string {
	if len(urls) == 0 {
		return ""
	}
	u, err := url.Parse(remoteURL(urls))
	if err != nil {
		return ""
	}
	return u.Host
}

// dialThrough returns a func that opens a stream through the first relay that works.
func dialThrough(relays []startedRelay, stream relay.Stream, shown *shownCertificates) func(context.Context) (net.Conn, error) {
	return func(ctx context.Context) (conn net.Conn, err error) {
		for _, r := range relays {
			if conn, err = r.DialContext(ctx, stream); err == nil || ctx.Err() != nil || errors.Is(err, relay.ErrMember) {
				break
			}
		}
		if err != nil { // a row of status has room only for the cause
			return nil, withoutPod(deadline.Reword(err, strings.TrimPrefix(err.Error(), relay.ErrMember.Error()+": dial tcp ")))
		}
		if c, ok := conn.(certified); ok {
			c.Certificates(shown.note)
		}
		return conn, nil
	}
}

// certified is a relay's stream.
type certified interface {
	Certificates(report func(member, client *x509.Certificate))
}

// metricsThrough returns [Member.MetricsPage] for a member whose metrics URL is on the loopback address of a relay's node.
func metricsThrough(r startedRelay, pod discover.Pod) func(context.Context, string) (etcd.Page, error) {
	host := "127.0.0.1"
	if strings.Contains(pod.Settings["listen-metrics-urls"].Value, "//[::") {
		host = "::1"
	}
	stream := relay.Stream{Member: net.JoinHostPort(host, strconv.Itoa(pod.MetricsPort)), ALPN: relay.Plain}
	return func(ctx context.Context, path string) (etcd.Page, error) {
		return etcd.PageAt(ctx, func(ctx context.Context) (net.Conn, error) { return r.DialContext(ctx, stream) }, path)
	}
}
