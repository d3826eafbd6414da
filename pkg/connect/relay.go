package connect

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/relay"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// startedRelay is implemented by *relay.Relay, and by fakes in tests.
type startedRelay interface {
	DialContext(ctx context.Context, stream relay.Stream) (net.Conn, error)
	Connects(ctx context.Context, peer string, count int) ([]time.Duration, error)
	Close(ctx context.Context) error
}

// openRelays starts a relay on the node of every member, and opens the members through them.
func (o *opener) openRelays(ctx context.Context, k *Kubernetes, cluster discover.Cluster) (*Cluster, error) {
	places, err := relayPlaces(cluster)
	if err != nil {
		return nil, err
	}
	options, err := o.clientOptions(nil)
	if err != nil {
		return nil, err
	}
	c := &Cluster{Cluster: cluster, Transport: Relay, notice: o.Notice}
	relays, err := o.startRelays(ctx, k, c, cluster.Pods, places)
	if err != nil {
		return nil, err
	}
	for i, r := range relays {
		m := k.member(cluster.Pods[i])
		c.Members = append(c.Members, m)
		if m.Err = r.err; r.relay == nil {
			continue
		}
		m.Connects = r.relay.Connects
		stream := relay.Stream{Member: r.place.Members[0], ALPN: relay.HTTP2}
		m.open(etcd.Endpoint{
			Name: m.Name, URL: "http://" + stream.Member, Certificates: r.shown.list, // TLS ends at the relay
			Dial: func(ctx context.Context) (net.Conn, error) { return r.relay.DialContext(ctx, stream) },
			DialPages: func(ctx context.Context) (net.Conn, error) {
				return r.relay.DialContext(ctx, relay.Stream{Member: stream.Member, ALPN: relay.HTTP1})
			},
		}, options)
	}
	return c, nil
}

// nodeRelay is the relay at a place, or the reason why none runs there.
type nodeRelay struct {
	place relay.Place
	relay startedRelay
	err   error
	shown *shownCertificates
	shell func() error // waits until the pod that has copied the program is gone; nil without one
}

// startRelays starts a relay at each place, which is on the node of the pod with the same index. c closes them. It is an
// error if none starts.
func (o *opener) startRelays(ctx context.Context, k *Kubernetes, c *Cluster, pods []discover.Pod, places []relay.Place) ([]nodeRelay, error) {
	rights := needs(Relay, c.Namespace)
	load := sync.OnceValues(func() (*node.Binary, error) {
		program, err := o.Builds.LoadForPod(ctx, o.Program, pods)
		if err != nil {
			return nil, err
		}
		program.Prepare()
		if o.RelayImage != "" {
			o.Notice(warning.Note(warning.Detour, "the relay's image can't be pulled, so %s", copiesProgram))
		}
		return program, nil
	})
	if o.RelayImage == "" {
		if _, err := load(); err != nil {
			return nil, err
		}
		rights = append(rights, needs(Exec, c.Namespace)...)
	}
	if err := o.preflight(ctx, k.Client, rights); err != nil {
		return nil, err
	}
	relays := make([]nodeRelay, len(places))
	podless := len(c.ClientNodes) > 0
	if nodes := readyNodes(pods); nodes != "" {
		o.announceRelays(c.Namespace, nodes)
		defer o.Wait("waiting for the temporary pods to start")()
	}
	var starting sync.WaitGroup
	for i, place := range places {
		r := &relays[i]
		r.place, r.shown = place, &shownCertificates{}
		if !pods[i].NodeReady {
			r.err = fmt.Errorf("no relay: node %s is not ready", place.Node)
			continue
		}
		starting.Go(func() { o.startOne(ctx, k, c, pods[i], r, load) })
	}
	starting.Wait()
	var failures []error
	for _, r := range relays {
		if r.shell != nil {
			c.closeRelays = append(c.closeRelays, r.shell)
		}
		if r.relay == nil {
			failures = append(failures, r.err)
			continue
		}
		c.closeRelays = append(c.closeRelays, func() error { return r.relay.Close(ctx) })
	}
	if err := ctx.Err(); err != nil || len(failures) == len(relays) {
		if podless && len(failures) > 0 && !slices.ContainsFunc(failures, func(err error) bool { return !isFull(err) }) {
			failures = failures[:1]
		}
		return nil, errors.Join(err, errors.Join(failures...), c.Close())
	}
	return relays, nil
}

const copiesProgram = "a privileged pod puts this program into " + node.ProgramHome + " on each node"

func (o *opener) announceRelays(namespace, nodes string) {
	text := "starting temporary pods in " + namespace + ", on " + nodes
	if o.RelayImage == "" {
		text += "; " + copiesProgram
	}
	o.Announce(text)
}

// readyNodes names those nodes of the pods that can start another one.
func readyNodes(pods []discover.Pod) string {
	var nodes []string
	for _, pod := range pods {
		if pod.NodeReady {
			nodes = append(nodes, pod.Node)
		}
	}
	return strings.Join(nodes, ", ")
}

// startOne starts r from the relay's image, or else from a copy of the program that load returns.
func (o *opener) startOne(ctx context.Context, k *Kubernetes, c *Cluster, pod discover.Pod, r *nodeRelay, load func() (*node.Binary, error)) {
	if r.place.HostNetwork { // another node can stand in, so this one is not waited for if it has just failed
		var stop func() error
		ctx, stop = k.whileKubeletAnswers(ctx, pod.Node)
		defer func() {
			if silent := stop(); silent != nil && r.err != nil {
				r.err = silent
			}
		}()
	}
	options := relay.Options{
		Place: r.place, Image: o.RelayImage, Client: k.Client, Logger: o.Logger, OnCertificates: r.shown.note,
		Dial: func(ctx context.Context, namespace, pod string, port int) (net.Conn, error) {
			conn, err := k.dialer.DialContext(ctx, tunnel.Pod{Namespace: namespace, Name: pod}, port)
			c.refused.note(err, "pods/portforward", namespace)
			return conn, err
		},
	}
	if o.RelayImage != "" {
		r.relay, r.err = o.startRelay(ctx, options)
		if o.RelayImage != o.Builds.Image || !errors.As(r.err, new(node.NotPulledError)) {
			return
		}
	}
	program, err := load()
	if err != nil {
		r.err = errors.Join(r.err, err)
		return
	}
	options.Image, options.Program = k.imageForProgram(ctx, pod, o.HelperImage), program.Path()
	r.relay, r.err = o.startBeside(ctx, options, func(copying func()) (err error) {
		r.shell, err = k.copyProgram(ctx, pod, o.HelperImage, program, copying)
		return err
	})
}

// whileKubeletAnswers returns a context that ends if the API server can't reach the kubelet of a node, which counts as
// ready for 50 seconds after it has failed. stop ends the context, and returns that cause or nil.
func (k *Kubernetes) whileKubeletAnswers(ctx context.Context, node string) (_ context.Context, stop func() error) {
	ctx, cancel := context.WithCancel(ctx)
	silent := make(chan error, 1)
	go func() {
		bounded, end := context.WithTimeout(ctx, APITimeout)
		defer end()
		var status int
		_ = k.Client.CoreV1().RESTClient().Get().Resource("nodes").Name(node).SubResource("proxy").Suffix("healthz").Do(bounded).StatusCode(&status)
		if status != http.StatusBadGateway && status != http.StatusServiceUnavailable && !errors.Is(bounded.Err(), context.DeadlineExceeded) {
			silent <- nil // without the right to ask, the pod's start shows it
			return
		}
		silent <- fmt.Errorf("%w on %s: its kubelet doesn't answer", relay.ErrNotStarted, node)
		cancel()
	}()
	return ctx, func() error { cancel(); return <-silent }
}

// startBeside starts a relay while provide makes sure that its node has the program, which saves the time of a pod's start.
// If provide has to copy the program, it calls copying first. Then the relay is started again after the copy, because its
// kubelet waits longer after each try to mount a missing file.
func (o *opener) startBeside(ctx context.Context, options relay.Options, provide func(copying func()) error) (startedRelay, error) {
	var (
		first    startedRelay
		failed   error
		starting sync.WaitGroup
		copied   bool
	)
	early, giveUp := context.WithCancel(ctx)
	defer giveUp()
	starting.Go(func() { first, failed = o.startRelay(early, options) })
	err := provide(func() { copied = true; giveUp() })
	if err != nil {
		giveUp()
	}
	starting.Wait()
	if err == nil && !copied {
		return first, failed
	}
	if failed == nil {
		err = errors.Join(err, first.Close(ctx))
	}
	if err != nil {
		return nil, err
	}
	return o.startRelay(ctx, options)
}

// shownCertificates has the certificates that a relay reported for its last connection to the member.
type shownCertificates struct {
	mu   sync.Mutex
	last []etcd.Certificate
}

func (s *shownCertificates) note(member, client *x509.Certificate) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last = []etcd.Certificate{etcd.NewCertificate(etcd.ServerSide, member), etcd.NewCertificate(etcd.ClientSide, client)}
}

func (s *shownCertificates) list() []etcd.Certificate {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.last
}

// relayPlaces returns where the relay of each pod runs, in the order of the pods.
func relayPlaces(cluster discover.Cluster) ([]relay.Place, error) {
	var peers []string
	for _, pod := range cluster.Pods {
		peers = append(peers, addressesOf(pod.PeerURLs, pod.HostIP, pod.PeerPort)...)
	}
	places := make([]relay.Place, len(cluster.Pods))
	for i, pod := range cluster.Pods {
		if pod.NodeFiles == nil {
			return nil, fmt.Errorf("etcd %q (%s): %w", cluster.Name, cluster.Distro, ErrNodeFiles)
		}
		places[i] = relay.Place{
			Namespace: pod.Namespace, Node: pod.Node,
			CA: pod.NodeFiles.CA, Cert: pod.NodeFiles.Cert, Key: pod.NodeFiles.Key,
			Members: addressesOf(pod.ClientURLs, pod.HostIP, pod.ClientPort), Peers: peers,
		}
	}
	return places, nil
}

// addressesOf returns the HOST:PORT of each URL that a pod on the node can connect to. If there is none,
// it returns the node's address with port.
func addressesOf(urls []string, hostIP string, port int) []string {
	if addresses := Addresses(urls); len(addresses) > 0 || hostIP == "" || port == 0 {
		return addresses
	}
	return []string{net.JoinHostPort(hostIP, strconv.Itoa(port))}
}

// Addresses returns the HOST:PORT of each URL that another machine can connect to.
func Addresses(urls []string) (addresses []string) {
	for _, text := range urls {
		u, err := url.Parse(text)
		if err != nil || u.Port() == "" || u.Hostname() == "localhost" {
			continue
		}
		if ip := net.ParseIP(u.Hostname()); ip == nil || !ip.IsLoopback() && !ip.IsUnspecified() {
			addresses = append(addresses, u.Host)
		}
	}
	return addresses
}
