package connect

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/relay"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
)

// podlessCluster returns relayCluster without its pods. node1 has no files that can be trusted.
func podlessCluster(name string) discover.Cluster {
	c := relayCluster()
	c.Name, c.Distro, c.Pods[1].NodeFiles = name, "k3s", nil
	for i := range c.Pods {
		c.Pods[i].Name, c.Pods[i].MetricsPort = "", 2381
	}
	c.ClientNodes = slices.Clone(c.Pods)
	return c
}

// podlessOpener returns an opener for clusters, with the fake relays that it has started and their places, by node.
func podlessOpener(t *testing.T, clusters ...discover.Cluster) (*opener, map[string]*fakeRelay, map[string]relay.Place) {
	t.Helper()
	var mu sync.Mutex
	started, places := map[string]*fakeRelay{}, map[string]relay.Place{}
	o := testOpener(t, execDialer{}, clusters...)
	o.RelayImage = "example.com/relay:1"
	o.startRelay = func(_ context.Context, options relay.Options) (startedRelay, error) {
		mu.Lock()
		defer mu.Unlock()
		started[options.Place.Node], places[options.Place.Node] = &fakeRelay{}, options.Place
		return started[options.Place.Node], nil
	}
	return o, started, places
}

func TestPodlessAsksOnce(t *testing.T) {
	for _, answer := range []bool{true, false} {
		o, started, _ := podlessOpener(t, podlessCluster("main"), podlessCluster("events"))
		asked := 0
		o.ReadOnly, o.Offer = true, func(context.Context, Access) (bool, error) { asked++; return answer, nil }
		clusters, err := o.open(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if refused := errors.Is(clusters[1].Members[0].Err, ErrNeedsPods); asked != 1 || refused == answer || (len(started) > 0) != answer {
			t.Errorf("answer %t: asked %d times, started %v, error %v", answer, asked, started, clusters[1].Members[0].Err)
		}
		if err := Close(clusters); err != nil || answer && started["node0"].closed != 1 {
			t.Errorf("not closed once: %v", err)
		}
	}
	o, started, _ := podlessOpener(t, podlessCluster("main"))
	if _, err := o.openOne(t); !errors.Is(err, ErrNeedsPods) || len(started) > 0 {
		t.Errorf("without a question: %v, started %v", err, started)
	}
}

// A node without files still serves its member's metrics. Its member, and that of a node that is down, is reached from
// another node.
func TestPodlessRoutes(t *testing.T) {
	o, started, places := podlessOpener(t, podlessCluster("main"))
	o.Transport = Relay
	c, err := o.openOne(t)
	if err != nil {
		t.Fatal(err)
	}
	if len(places) != 2 || !places["node0"].HostNetwork || places["node0"].Key == "" || places["node1"].Key != "" {
		t.Errorf("places %+v", places)
	}
	for _, m := range c.Members {
		_, err := m.Client.Status(t.Context())
		if want := (relay.Stream{Member: m.Pod.HostIP + ":2379", ALPN: relay.HTTP2}); !slices.Contains(started["node0"].seen(), want) || !errors.Is(err, ErrPodless) {
			t.Errorf("%s: %v, streams %v", m.Name, err, started["node0"].seen())
		}
	}
	_, _ = c.Members[1].MetricsPage(t.Context(), "/metrics")
	if diff := cmp.Diff([]relay.Stream{{Member: "127.0.0.1:2381", ALPN: relay.Plain}}, started["node1"].seen()); diff != "" || c.Members[2].MetricsPage != nil {
		t.Errorf("metrics:\n%s", diff)
	}
}

func TestPodlessDoesNotWaitForASilentKubelet(t *testing.T) {
	api := apiserver.New()
	api.Handle("/api/v1/nodes/node1/proxy/healthz", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) })
	o, _, _ := podlessOpener(t, podlessCluster("main"))
	o.Transport, o.Kubernetes.Host = Relay, api.Start(t)
	o.startRelay = func(ctx context.Context, options relay.Options) (startedRelay, error) {
		if options.Place.Node == "node1" {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		return &fakeRelay{}, nil
	}
	said := notices(o)
	if _, err := o.openOne(t); err != nil || !strings.Contains(said.String(), "on node1: its kubelet doesn't answer") {
		t.Errorf("%v, notices:\n%s", err, said)
	}
}

// plainRelay opens Plain streams to the addresses that it knows.
type plainRelay struct {
	fakeRelay
	to map[string]string
}

func (r *plainRelay) DialContext(ctx context.Context, stream relay.Stream) (net.Conn, error) {
	if r.to[stream.Member] == "" || stream.ALPN != relay.Plain {
		return nil, relay.ErrMember
	}
	return (&net.Dialer{}).DialContext(ctx, "tcp", r.to[stream.Member])
}

// With a certificate of the user's, no file of a node is mounted, and TLS reaches the member.
func TestPodlessWithOwnCertificate(t *testing.T) {
	t.Parallel()
	running := etcdtest.Start(t, 1, etcdtest.Options{})
	member := running.Members[0]
	cluster := podlessCluster("main")
	cluster.Pods = cluster.Pods[:1]
	cluster.Pods[0].ClientURLs = []string{member.ClientURL}
	o, _, _ := podlessOpener(t, cluster)
	pair := running.Authority.Issue(certs.Leaf{CommonName: "user"})
	o.Timeout, o.Secret, o.Offer = time.Minute, "a/b", func(context.Context, Access) (bool, error) { return true, nil }
	o.readSecret = func(context.Context, discover.Client, discover.Cluster, discover.CredentialOptions) (*discover.Secret, error) {
		return &discover.Secret{CA: running.Authority.CertPEM, Cert: pair.CertPEM, Key: pair.KeyPEM}, nil
	}
	o.startRelay = func(_ context.Context, options relay.Options) (startedRelay, error) {
		if options.Place.Key != "" {
			t.Errorf("it mounts %s", options.Place.Key)
		}
		return &plainRelay{to: map[string]string{member.Addr(): member.Addr()}}, nil
	}
	c, err := o.openOne(t)
	if err != nil {
		t.Fatal(err)
	}
	if status, err := c.Members[0].Client.Status(t.Context()); err != nil || status.MemberID != member.ID() || len(c.Members) != 1 {
		t.Errorf("%+v, %v", status, err)
	}
}

func TestChooseMembers(t *testing.T) {
	type answer struct {
		name string
		id   etcd.ID
	}
	list := []etcd.Member{{ID: 1}, {ID: 2}, {ID: 3}}
	for name, test := range map[string]struct {
		known    []etcd.ID
		added    map[etcd.ID]answer
		doubtful []answer // a name with "server" has settings
		want     string
		hidden   bool
	}{
		"all are known":       {known: []etcd.ID{1, 2, 3}, want: "known known known"},
		"one is omitted":      {known: []etcd.ID{1, 2}, added: map[etcd.ID]answer{3: {"c", 3}}, want: "known known c"},
		"and it is down":      {known: []etcd.ID{1, 2}, added: map[etcd.ID]answer{3: {"c", 0}}, want: "known known c"},
		"a load balancer":     {added: map[etcd.ID]answer{1: {"a", 1}, 2: {"b", 2}, 3: {"c", 0}}, doubtful: []answer{{"balancer", 2}}, want: "a b c"},
		"and a firewall":      {added: map[etcd.ID]answer{1: {"a", 0}, 2: {"b", 0}, 3: {"c", 0}}, doubtful: []answer{{"balancer", 2}}, want: "balancer", hidden: true},
		"only loopback works": {added: map[etcd.ID]answer{1: {"a", 0}, 2: {"b", 0}, 3: {"c", 0}}, doubtful: []answer{{"n1", 1}, {"n2", 2}, {"n3", 0}}, want: "n1 n2 c"},
		"an outdated address": {known: []etcd.ID{1, 2, 3}, doubtful: []answer{{"old", 0}}, want: "known known known"},
		"another cluster":     {known: []etcd.ID{1, 2, 3}, doubtful: []answer{{"stray", 9}}, want: "known known known stray"},
		"no second answer":    {doubtful: []answer{{"n1", 0}}, want: "n1"},
		"a removed server":    {known: []etcd.ID{1, 2, 3}, doubtful: []answer{{"server", 0}}, want: "known known known server"},
	} {
		answers, known, added := map[*Member]etcd.ID{}, map[etcd.ID]*Member{}, map[etcd.ID]*Member{}
		member := func(a answer) *Member {
			m := &Member{Source: etcd.Source{Name: a.name}, Pod: &discover.Pod{}}
			if answers[m] = a.id; a.name == "server" {
				m.Pod.Settings = discover.Settings{}
			}
			return m
		}
		for _, id := range test.known {
			known[id] = member(answer{name: "known"})
		}
		for id, a := range test.added {
			added[id] = member(a)
		}
		var doubtful []*Member
		for _, a := range test.doubtful {
			doubtful = append(doubtful, member(a))
		}
		members, hidden := chooseMembers(list, known, added, doubtful, answers)
		var names []string
		for _, m := range members {
			names = append(names, m.Name)
		}
		if got := strings.Join(names, " "); got != test.want || hidden != test.hidden {
			t.Errorf("%s: %s, hidden %t", name, got, hidden)
		}
	}
}

func TestUsualShell(t *testing.T) {
	const older = "mine.example/rancher/mirrored-library-busybox:1.36.1"
	images := []corev1.ContainerImage{{Names: []string{older}}}
	for image, want := range map[string]string{
		"registry.k8s.io/etcd:3.7.3-0":             shellImage,
		"docker.io/rancher/mirrored-pause:3.6":     "docker.io/rancher/mirrored-library-busybox:1.37.0",
		"mine.example/rancher/mirrored-pause:3.6":  older,
		"mine.example/rancher/hardened-etcd:v3":    older,
		"b.example/rancher/hardened-etcd@sha256:0": "b.example/rancher/mirrored-library-busybox:1.36.1",
	} {
		if got := usualShell(discover.Pod{Image: image}, images); got != want {
			t.Errorf("%s: %s", image, got)
		}
	}
}

func TestPodlessSettings(t *testing.T) {
	cluster := podlessCluster("main")
	cluster.Distro = "kubespray"
	for _, wanted := range []bool{true, false} {
		o, _, _ := podlessOpener(t, cluster)
		o.Transport, o.ReadSettings = Relay, wanted
		o.readNode = func(_ context.Context, options relay.HelperOptions) (*relay.Files, error) {
			if !wanted || options.Place.CA != "/etc/etcd.env" || options.Place.Node == "node2" {
				t.Errorf("reads %+v", options.Place)
			}
			if options.Place.Node == "node1" {
				return nil, relay.ErrNotStarted
			}
			return &relay.Files{CA: []byte("ETCD_HEARTBEAT_INTERVAL=250\nETCDCTL_KEY=/key\n")}, nil
		}
		said := notices(o)
		c, err := o.openOne(t)
		if err != nil {
			t.Fatal(err)
		}
		read := c.Members[0].Pod.Settings["heartbeat-interval"].Value == "250"
		if read != wanted || c.Members[1].Pod.Settings != nil || strings.Contains(said.String(), "/etc/etcd.env of node1 was not read") != wanted {
			t.Errorf("wanted %t: %v, notices:\n%s", wanted, c.Members[0].Pod.Settings, said)
		}
	}
}

// agentDialer runs a relay that announces port 40000 until its exec ends, and notes who was dialled.
type agentDialer struct {
	execDialer
	mu     sync.Mutex
	argv   []string
	dialed map[string]int
}

func (d *agentDialer) Exec(ctx context.Context, _ tunnel.Pod, _ string, argv []string, stdout io.Writer) error {
	d.mu.Lock()
	d.argv = argv
	d.mu.Unlock()
	_, _ = io.WriteString(stdout, relay.LogLine(relay.Pin{})+" port 40000\n")
	<-ctx.Done()
	return ctx.Err()
}

func (d *agentDialer) DialContext(_ context.Context, pod tunnel.Pod, port int) (net.Conn, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.dialed[pod.Name] = port
	return nil, tunnel.ErrRefused
}

func TestFullEtcdIsReachedThroughAgents(t *testing.T) {
	for mirror, want := range map[bool]map[string]int{false: {"agent": 40000}, true: {}} {
		pod := corev1.Pod{
			Spec:   corev1.PodSpec{NodeName: "node0", HostNetwork: true, Containers: []corev1.Container{{Args: []string{"agent", "run", "--key", "/k"}}}},
			Status: corev1.PodStatus{Phase: corev1.PodRunning},
		}
		if pod.Name = "agent"; mirror {
			pod.Annotations = map[string]string{corev1.MirrorPodAnnotationKey: ""}
		}
		api := apiserver.New()
		api.Answer("/", func(r *http.Request) (string, error) {
			if r.FormValue("labelSelector") != agent.Selector {
				return "", apiserver.Error(http.StatusNotFound, "not found")
			}
			return apiserver.Pods.List(0, apiserver.Encode(&pod)), nil
		})
		d := &agentDialer{dialed: map[string]int{}}
		o := testOpener(t, d, podlessCluster("main"))
		o.Transport, o.RelayImage, o.Kubernetes.Host = Relay, "example.com/relay:1", api.Start(t)
		o.startRelay = func(context.Context, relay.Options) (startedRelay, error) {
			return nil, apierrors.NewInternalError(errors.New("etcdserver: mvcc: database space exceeded"))
		}
		c, err := o.openOne(t)
		if mirror != errors.Is(err, ErrPodless) || mirror && strings.Count(err.Error(), "exceeded") != 1 {
			t.Fatalf("mirror %t: %v", mirror, err)
		}
		if !mirror {
			_, _ = c.Members[0].Client.Status(t.Context())
		}
		d.mu.Lock()
		if diff := cmp.Diff(want, d.dialed); diff != "" || !mirror && !strings.HasSuffix(strings.Join(d.argv, " "), "--key /k") {
			t.Errorf("mirror %t: ran %q\n%s", mirror, d.argv, diff)
		}
		d.mu.Unlock()
	}
}

func TestTheRelayNeedsNoSecondImage(t *testing.T) {
	const pause = "docker.io/rancher/mirrored-pause:3.10"
	for discovered, want := range map[string]string{pause: pause, "docker.io/rancher/mirrored-library-busybox:1.37.0": "mine"} {
		pod := discover.Pod{Image: discovered, NodeFiles: &discover.NodeFiles{}}
		if got := new(Kubernetes).imageForProgram(t.Context(), pod, "mine"); got != want {
			t.Errorf("%s: %s", discovered, got)
		}
	}
}
