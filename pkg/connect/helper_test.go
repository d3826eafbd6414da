package connect

import (
	"context"
	"errors"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/relay"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
	testneeds "github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// helperOpener returns an opener for a cluster whose nodes have the given images. It appends the
// options of each helper to read.
func helperOpener(t *testing.T, cluster discover.Cluster, images []string, to dialer, read *[]relay.HelperOptions) *opener {
	t.Helper()
	authority := certs.NewAuthority("etcd-ca")
	pair := authority.Issue(certs.Leaf{CommonName: "kube-etcd-healthcheck-client"})
	api := apiserver.New()
	api.Page("/api/v1/nodes/{name}", apiserver.Encode(&corev1.Node{Status: corev1.NodeStatus{Images: []corev1.ContainerImage{{Names: images}}}}))
	o := testOpener(t, to, cluster)
	o.Kubernetes.Host = api.Start(t)
	o.readNode = func(_ context.Context, options relay.HelperOptions) (*relay.Files, error) {
		*read = append(*read, options)
		return &relay.Files{CA: authority.CertPEM, Cert: pair.CertPEM, Key: pair.KeyPEM}, nil
	}
	return o
}

func TestHelper(t *testing.T) {
	var read []relay.HelperOptions
	o := helperOpener(t, relayCluster(), []string{"registry.k8s.io/etcd:3.7.3-0", "docker.io/library/busybox:1.35"}, execDialer{noShell}, &read)
	o.Transport = Helper
	said := notices(o)
	c, err := o.openOne(t)
	if err != nil {
		t.Fatal(err)
	}
	if c.Transport != Helper || len(c.Members) != 3 || c.Members[0].Err != nil {
		t.Errorf("got %+v", c)
	}
	if len(read) != 1 || read[0].Place.Node != "node0" || read[0].Image != "docker.io/library/busybox:1.35" || read[0].Pull {
		t.Errorf("read %+v", read)
	}
	if said := said.String(); !strings.Contains(said, "certificate of node0") || strings.Contains(said, "PRIVATE") {
		t.Errorf("it says %q", said)
	}

	o.HelperImage, o.helped = "example.com/cat:1", nil
	if _, err := o.openOne(t); err != nil || len(read) != 2 || read[1].Image != "example.com/cat:1" || !read[1].Pull {
		t.Errorf("an image that was named: %v, %+v", err, read)
	}
}

// The certificate is read only once for two clusters on the same nodes.
func TestHelperReadsOnceForTwoClusters(t *testing.T) {
	var read []relay.HelperOptions
	o := helperOpener(t, relayCluster(), []string{"docker.io/library/busybox:1"}, execDialer{noShell}, &read)
	find := o.find
	o.find = func(ctx context.Context, client discover.Client, options discover.Options) (*discover.Found, error) {
		found, err := find(ctx, client, options)
		events := relayCluster()
		events.Name = "events"
		found.Clusters = append(found.Clusters[:1:1], events)
		return found, err
	}
	o.Transport = Helper
	clusters, err := o.open(t.Context())
	if err != nil || len(clusters) != 2 || clusters[1].Transport != Helper || len(read) != 1 {
		t.Errorf("%d clusters, read %d times, %v", len(clusters), len(read), err)
	}
}

// If the etcd pod has a shell, no pod is created.
func TestHelperUsesThePodsShell(t *testing.T) {
	testneeds.Unix(t, "sh")
	authority := certs.NewAuthority("etcd-ca")
	pair := authority.Issue(certs.Leaf{CommonName: "healthcheck"})
	dir := t.TempDir()
	files := discover.NodeFiles{CA: filepath.Join(dir, "ca.crt"), Cert: filepath.Join(dir, "a client.crt"), Key: filepath.Join(dir, "client.key")}
	for path, content := range map[string][]byte{files.CA: authority.CertPEM, files.Cert: pair.CertPEM, files.Key: pair.KeyPEM} {
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cluster := relayCluster()
	for i := range cluster.Pods {
		cluster.Pods[i].PodFiles, cluster.Pods[i].Ready = &files, true
	}
	var read []relay.HelperOptions
	dialer := execDialer{func(_ tunnel.Pod, _ string, argv []string) (string, error) {
		out, err := exec.Command(argv[0], argv[1:]...).Output() // a real shell, as in the pod
		return string(out), err
	}}
	o := helperOpener(t, cluster, nil, dialer, &read)
	o.Transport = Helper
	c, err := o.openOne(t)
	if err != nil {
		t.Fatal(err)
	}
	if c.Transport != Helper || len(read) > 0 {
		t.Errorf("got %s, read %+v", c.Transport, read)
	}
	got := o.readInPods(t.Context(), dialer, cluster)
	want := &Certificate{
		CA: authority.CertPEM, Cert: pair.CertPEM, Key: pair.KeyPEM,
		FromCA: "node0:" + files.CA, FromCert: "node0:" + files.Cert, FromKey: "node0:" + files.Key,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("certificate (-want +got):\n%s", diff)
	}
}

func TestHelperPullsAnImage(t *testing.T) {
	var read []relay.HelperOptions
	o := helperOpener(t, relayCluster(), []string{"registry.k8s.io/etcd:3.7.3-0"}, execDialer{noShell}, &read)
	var offered Access
	o.Offer = func(_ context.Context, access Access) (bool, error) { offered = access; return true, nil }
	if _, err := o.openOne(t); err != nil || offered.Image != shellImage || len(read) != 1 || read[0].Image != shellImage || !read[0].Pull {
		t.Errorf("offered %+v, read %+v: %v", offered, read, err)
	}
	read = nil
	unknown := relayCluster()
	unknown.Pods[0].NodeFiles = nil
	o = helperOpener(t, unknown, []string{"docker.io/library/busybox:1"}, execDialer{noShell}, &read)
	o.Transport = Helper
	if _, err := o.openOne(t); !errors.Is(err, ErrNodeFiles) || len(read) > 0 {
		t.Errorf("a distribution whose files nobody knows: %v", err)
	}
}

// If the API server can't read its etcd, the error is not that an image is missing.
func TestHelperWithABrokenAPIServer(t *testing.T) {
	server := apiserver.New()
	server.Refuse = func(*http.Request) error {
		return apiserver.Error(http.StatusGatewayTimeout, "request did not complete within requested timeout")
	}
	o := testOpener(t, execDialer{noShell}, relayCluster())
	o.Kubernetes.Host, o.Transport = server.Start(t), Helper
	if _, err := o.openOne(t); !errors.Is(err, tunnel.ErrUnreachable) || errors.Is(err, ErrHelperImage) {
		t.Errorf("got %v", err)
	}
}

// Without a certificate and an image for relays, the user is offered a helper.
func TestHelperIsOffered(t *testing.T) {
	for _, agrees := range []bool{true, false} {
		var read []relay.HelperOptions
		o := helperOpener(t, relayCluster(), []string{"docker.io/library/alpine:3"}, execDialer{noShell}, &read)
		var offered Access
		o.Offer = func(_ context.Context, access Access) (bool, error) { offered = access; return agrees, nil }
		if _, err := o.openOne(t); (err == nil) != agrees || (len(read) > 0) != agrees {
			t.Errorf("agreed %t: read %d, %v", agrees, len(read), err)
		}
		if offered.Transport != Helper || offered.Image != "docker.io/library/alpine:3" || len(offered.Places) != 1 || offered.Places[0].Node != "node0" {
			t.Errorf("offered %+v", offered)
		}
	}
}

func TestImageWithCat(t *testing.T) {
	byDigest := "quay.io/cilium/cilium@sha256:" + strings.Repeat("0a", 32)
	for want, names := range map[string][]string{
		byDigest:                                       {"registry.k8s.io/etcd:3.7.3-0", byDigest},
		"registry.k8s.io/busybox:1.35":                 {"registry.k8s.io/etcd:3.7.3-0", "registry.k8s.io/busybox:1.35"},
		"docker.io/library/alpine:3":                   {"docker.io/library/alpine@sha256:0000", "docker.io/library/alpine:3"},
		"docker.io/rancher/mirrored-library-busybox:1": {"docker.io/rancher/mirrored-library-busybox:1"},
		"docker.io/library/ubuntu:24.04":               {"example.com:5000/busybox:1", "docker.io/evil/busybox:1", "docker.io/library/busybox-x:1", "docker.io/library/ubuntu:24.04"},
		"quay.io/cilium/cilium:v1":                     {"quay.io/cilium/operator:v1", "quay.io/cilium/cilium:v1"},
		"":                                             {"registry.k8s.io/etcd:3.7.3-0", "ghcr.io/x/busybox:1", "example.com:5000/ubuntu:24.04", "docker.io/library/debian@sha256:0000", "busybox", "busybox:1"},
	} {
		images := []corev1.ContainerImage{}
		for _, name := range names {
			images = append(images, corev1.ContainerImage{Names: []string{name}})
		}
		if got := imageWithCat(images); got != want {
			t.Errorf("%v: got %q, want %q", names, got, want)
		}
	}
}

// Without permission to create pods, a helper still works if the etcd pod has a shell. Otherwise the
// error names all missing rights.
func TestHelperWithoutTheRightToCreatePods(t *testing.T) {
	client := reviewer(nil, "create pods", "delete pods")
	o := newOpener(Options{Timeout: 5 * time.Second})
	o.readNode = func(context.Context, relay.HelperOptions) (*relay.Files, error) {
		t.Error("a pod was made")
		return nil, errors.New("untouched")
	}
	k := &Kubernetes{Client: client, dialer: execDialer{noShell}}
	if _, err := o.openHelped(t.Context(), k, relayCluster()); err == nil ||
		!strings.Contains(err.Error(), "create pods, delete pods in namespace kube-system") {
		t.Errorf("without a shell: %v", err)
	}
	cluster := relayCluster()
	cluster.Pods[0].PodFiles, cluster.Pods[0].Ready = cluster.Pods[0].NodeFiles, true
	authority := certs.NewAuthority("ca")
	pair := authority.Issue(certs.Leaf{})
	k.dialer = execDialer{func(_ tunnel.Pod, _ string, argv []string) (string, error) {
		switch path := argv[len(argv)-1]; {
		case strings.HasSuffix(path, ".key"):
			return string(pair.KeyPEM), nil
		case strings.HasSuffix(path, "client.crt"):
			return string(pair.CertPEM), nil
		}
		return string(authority.CertPEM), nil
	}}
	c, err := o.openHelped(t.Context(), k, cluster)
	if err != nil {
		t.Fatal(err)
	}
	_ = c.Close()
}
