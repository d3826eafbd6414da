package connect

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/relay"
)

// relayCluster returns a kubeadm cluster with three members, the last on a node that is not ready.
func relayCluster() discover.Cluster {
	c := discover.Cluster{Name: "main", Namespace: "kube-system", Distro: "kubeadm"}
	pki := "/etc/kubernetes/pki/etcd/"
	for _, n := range []string{"0", "1", "2"} {
		c.Pods = append(c.Pods, discover.Pod{
			Namespace: "kube-system", Name: "etcd-node" + n, Node: "node" + n, NodeReady: n != "2", TLS: true,
			HostIP: "10.0.0.1" + n, ClientPort: 2379, PeerPort: 2380,
			ClientURLs: []string{"https://10.0.0.1" + n + ":2379"}, PeerURLs: []string{"https://10.0.0.1" + n + ":2380"},
			NodeFiles: &discover.NodeFiles{CA: pki + "ca.crt", Cert: pki + "healthcheck-client.crt", Key: pki + "healthcheck-client.key"},
		})
	}
	return c
}

// fakeRelay records how it is used.
type fakeRelay struct {
	mu      sync.Mutex // for streams
	streams []relay.Stream
	closed  int
	stays   error // what Close returns
}

func (f *fakeRelay) DialContext(_ context.Context, stream relay.Stream) (net.Conn, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.streams = append(f.streams, stream)
	return nil, relay.ErrMember
}

func (f *fakeRelay) seen() []relay.Stream {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.streams)
}

func (f *fakeRelay) Connects(context.Context, string, int) ([]time.Duration, error) { return nil, nil }

func (f *fakeRelay) Close(context.Context) error { f.closed++; return f.stays }

// relayOpener returns an opener that finds cluster, and starts relays with start.
func relayOpener(t *testing.T, cluster discover.Cluster, start func(relay.Options) (startedRelay, error)) *opener {
	t.Helper()
	o := testOpener(t, execDialer{}, cluster)
	o.RelayImage = "example.com/relay:1"
	o.startRelay = func(_ context.Context, options relay.Options) (startedRelay, error) { return start(options) }
	return o
}

func TestThroughRelays(t *testing.T) {
	var mu sync.Mutex
	started := map[string]*fakeRelay{}
	var places []relay.Place
	o := relayOpener(t, relayCluster(), func(options relay.Options) (startedRelay, error) {
		mu.Lock()
		defer mu.Unlock()
		if options.Image != "example.com/relay:1" || options.Client == nil || options.Dial == nil {
			t.Errorf("options %+v", options)
		}
		if options.Place.Node == "node1" {
			return nil, relay.ErrNotStarted
		}
		places = append(places, options.Place)
		started[options.Place.Node] = &fakeRelay{}
		return started[options.Place.Node], nil
	})
	o.Transport = Relay
	for _, readOnly := range []bool{true, false} {
		o.ReadOnly = readOnly
		clear(started)
		places = nil
		clusters, err := o.open(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		c := clusters[0]
		if c.Transport != Relay || len(c.Members) != 3 || len(started) != 1 {
			t.Fatalf("got %+v, started %v", c, started)
		}
		if err := c.Members[1].Err; !errors.Is(err, relay.ErrNotStarted) {
			t.Errorf("node1: %v", err)
		}
		if err := c.Members[2].Err; err == nil || !strings.Contains(err.Error(), "not ready") {
			t.Errorf("node2: %v", err)
		}
		_, err = c.Members[0].Client.Status(t.Context())
		if !errors.Is(err, relay.ErrMember) {
			t.Errorf("status: %v", err)
		}
		if diff := cmp.Diff(relay.Stream{Member: "10.0.0.10:2379", ALPN: relay.HTTP2}, started["node0"].seen()[0]); diff != "" {
			t.Error(diff)
		}
		if _, err := c.Members[0].Client.Page(t.Context(), "/metrics"); !errors.Is(err, relay.ErrMember) ||
			!slices.Contains(started["node0"].seen(), relay.Stream{Member: "10.0.0.10:2379", ALPN: relay.HTTP1}) {
			t.Errorf("a page went through %v: %v", started["node0"].seen(), err)
		}
		if c.Members[0].Connects == nil || c.Members[1].Connects != nil {
			t.Error("who measures the way to its peers is not who has a relay")
		}
		if err := c.Close(); err != nil || started["node0"].closed != 1 {
			t.Errorf("closed %d times, %v", started["node0"].closed, err)
		}
	}
	want := relay.Place{
		Namespace: "kube-system", Node: "node0",
		CA:      "/etc/kubernetes/pki/etcd/ca.crt",
		Cert:    "/etc/kubernetes/pki/etcd/healthcheck-client.crt",
		Key:     "/etc/kubernetes/pki/etcd/healthcheck-client.key",
		Members: []string{"10.0.0.10:2379"},
		Peers:   []string{"10.0.0.10:2380", "10.0.0.11:2380", "10.0.0.12:2380"},
	}
	if diff := cmp.Diff([]relay.Place{want}, places); diff != "" {
		t.Errorf("place (-want +got):\n%s", diff)
	}
}

// Only the release's image is replaced by a copy, and only if it can't be pulled.
func TestRelayWithoutTheRegistry(t *testing.T) {
	for _, c := range []struct {
		image  string
		fails  error
		copies bool
	}{
		{"example.com/relay:1", node.NotPulledError("ImagePullBackOff"), true},
		{"example.com/relay:1", relay.ErrLate, false},
		{"example.com/release:1", node.NotPulledError("ImagePullBackOff"), false},
	} {
		o := relayOpener(t, relayCluster(), func(relay.Options) (startedRelay, error) { return nil, c.fails })
		o.Transport, o.Builds.Image, o.Program = Relay, c.image, t.TempDir()
		if _, err := o.open(t.Context()); !errors.Is(err, c.fails) || errors.Is(err, node.ErrBuild) != c.copies {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestNoRelayStarts(t *testing.T) {
	o := relayOpener(t, relayCluster(), func(relay.Options) (startedRelay, error) { return nil, relay.ErrNotStarted })
	o.Transport = Relay
	if _, err := o.openOne(t); !errors.Is(err, relay.ErrNotStarted) {
		t.Errorf("got %v", err)
	}
	unknown := relayCluster()
	unknown.Pods[1].NodeFiles = nil
	o = relayOpener(t, unknown, nil)
	o.Transport = Relay
	if _, err := o.openOne(t); !errors.Is(err, ErrNodeFiles) {
		t.Errorf("a distribution whose files nobody knows: %v", err)
	}
}

// Without a certificate, a relay is started only if the user agrees. It is not offered to commands that
// only read.
func TestRelayIsOffered(t *testing.T) {
	want := Access{Transport: Relay, Cluster: "main", Image: "example.com/relay:1"}
	for _, agrees := range []bool{true, false} {
		starts := 0
		var mu sync.Mutex
		o := relayOpener(t, relayCluster(), func(relay.Options) (startedRelay, error) {
			mu.Lock()
			defer mu.Unlock()
			starts++
			return &fakeRelay{}, nil
		})
		var offered Access
		o.Offer = func(_ context.Context, access Access) (bool, error) { offered = access; return agrees, nil }
		_, err := o.openOne(t)
		if (starts > 0) != agrees || agrees != (err == nil) || !agrees && !errors.Is(err, ErrNeedsCertificate) {
			t.Errorf("agreed %t: %d relays started, %v", agrees, starts, err)
		}
		places := offered.Places
		offered.Places = nil
		if diff := cmp.Diff(want, offered); diff != "" || len(places) != 3 {
			t.Errorf("offered on %d nodes (-want +got):\n%s", len(places), diff)
		}
		starts = 0
		o.ReadOnly, o.Offer = true, func(context.Context, Access) (bool, error) { t.Error("somebody was asked"); return true, nil }
		if c, err := o.openOne(t); err != nil || c.Transport != Exec || starts > 0 {
			t.Errorf("looking: %+v, %v, %d relays", c, err, starts)
		}
	}
}

// If a relay can't be deleted, Close only gives a notice.
func TestRelayCantBeDeleted(t *testing.T) {
	o := relayOpener(t, relayCluster(), func(relay.Options) (startedRelay, error) {
		return &fakeRelay{stays: errors.New("no API server")}, nil
	})
	o.Transport = Relay
	said := notices(o)
	clusters, err := o.open(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := Close(clusters); err != nil {
		t.Errorf("close: %v", err)
	}
	if text := said.String(); !strings.Contains(text, "a temporary pod could not be deleted") || !strings.Contains(text, "no API server") {
		t.Errorf("it says %q", text)
	}
}

func TestAddressesOf(t *testing.T) {
	for _, test := range []struct {
		urls string
		want string
	}{
		{"https://10.0.0.1:2379", "10.0.0.1:2379"},
		{"https://127.0.0.1:2379 https://10.0.0.1:2379 https://localhost:2379", "10.0.0.1:2379"},
		{"https://[fd00::1]:2379", "[fd00::1]:2379"},
		{"https://etcd-0.etcd.svc:2379", "etcd-0.etcd.svc:2379"},
		{"https://0.0.0.0:2379", "192.0.2.1:2379"},
		{"https://10.0.0.1", "192.0.2.1:2379"},
		{"", "192.0.2.1:2379"},
	} {
		if got := strings.Join(addressesOf(strings.Fields(test.urls), "192.0.2.1", 2379), " "); got != test.want {
			t.Errorf("%s: got %s, want %s", test.urls, got, test.want)
		}
	}
	if got := addressesOf(nil, "", 2379); got != nil {
		t.Errorf("nothing is known: %v", got)
	}
}

// TestStartBeside: only a relay that runs the checked program is used, and no other one is left.
func TestStartBeside(t *testing.T) {
	errCopy := errors.New("no room")
	for name, c := range map[string]struct {
		missing, copies bool // without the file, a relay doesn't start
		fails           error
		closed          []int // of each relay that has started
	}{
		"the node has the program":        {closed: []int{0}},
		"it has none":                     {missing: true, copies: true, closed: []int{0}},
		"it has another file":             {copies: true, closed: []int{1, 0}},
		"the check fails":                 {fails: errCopy, closed: []int{1}},
		"the check fails, it has no file": {missing: true, fails: errCopy},
	} {
		var started []*fakeRelay
		o := &opener{startRelay: func(ctx context.Context, _ relay.Options) (startedRelay, error) {
			if c.missing {
				c.missing = false
				<-ctx.Done()
				return nil, relay.ErrNotStarted
			}
			started = append(started, &fakeRelay{})
			return started[len(started)-1], nil
		}}
		got, err := o.startBeside(t.Context(), relay.Options{}, func(copying func()) error {
			if c.copies {
				copying()
			}
			return c.fails
		})
		var closed []int
		for _, r := range started {
			closed = append(closed, r.closed)
		}
		if !errors.Is(err, c.fails) || !slices.Equal(closed, c.closed) || (got == nil) != (err != nil) || err == nil && got != started[len(started)-1] {
			t.Errorf("%s: got %v, %v; closed %v", name, got, err, closed)
		}
	}
}
