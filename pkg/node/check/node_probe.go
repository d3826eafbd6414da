package check

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

// HasQuorum reports whether etcd has a leader and answers a read that needs a quorum.
func (n *Node) HasQuorum(ctx context.Context) bool {
	quorum, _ := n.AskQuorum(ctx) // without an answer, it is not known to be healthy
	return quorum
}

// AskQuorum is [Node.HasQuorum], with the error of the request.
func (n *Node) AskQuorum(ctx context.Context) (bool, error) {
	body, err := n.AskHealth(ctx, "exclude=NOSPACE")
	return err == nil && bytes.Contains(body, []byte(`"health":"true"`)), err
}

// Probe is what works on a node at the moment.
type Probe struct {
	Quorum  bool // its etcd answers a read that needs a quorum, so it has caught up
	Leads   bool // its etcd is the leader
	Answers bool // its API server is ready
}

// Probe asks the node's etcd and API server. It reads no data.
func (n *Node) Probe(ctx context.Context) Probe {
	metrics, _ := n.page(ctx, strings.TrimSuffix(n.Health, "health")+"metrics") // an etcd that doesn't answer doesn't lead
	return Probe{Quorum: n.HasQuorum(ctx), Leads: bytes.Contains(metrics, []byte("\netcd_server_is_leader 1")), Answers: n.AskAPIServer(ctx) == nil}
}

var runningVersion = regexp.MustCompile(`\netcd_server_version{server_version="(3\.[4-7])\.`)

// EtcdVersion returns the minor version of this node's etcd, or "". If the image doesn't say it, a running etcd does.
func (n *Node) EtcdVersion(ctx context.Context) string {
	if version := n.Runner().EtcdVersion(); version != "" {
		return version
	}
	metrics, _ := n.page(ctx, strings.TrimSuffix(n.Health, "health")+"metrics") // it may be down
	if found := runningVersion.FindSubmatch(metrics); found != nil {
		return string(found[1])
	}
	return ""
}

// AskHealth returns etcd's page /health for a query.
func (n *Node) AskHealth(ctx context.Context, query string) ([]byte, error) {
	return n.page(ctx, n.Health+"?"+query)
}

// page reads a page of etcd. If that needs TLS, it logs in as the API server does.
func (n *Node) page(ctx context.Context, url string) ([]byte, error) {
	transport := &http.Transport{DisableKeepAlives: true} // without a proxy: the address may be the node's own
	if strings.HasPrefix(n.Health, "https:") {
		config, err := node.LoadTLS(n.EtcdCA(), n.File(node.APIServer, "etcd-certfile"), n.File(node.APIServer, "etcd-keyfile"))
		if err != nil {
			return nil, err
		}
		transport.TLSClientConfig = config
	}
	return get(ctx, &http.Client{Transport: transport}, url)
}

// AskAPIServer returns nil when the node's own API server is ready. It may refuse anonymous requests, and the administrator's
// certificate may have expired: neither says anything about the state that it serves.
func (n *Node) AskAPIServer(ctx context.Context) error {
	authority, err := os.ReadFile(n.KubernetesCA())
	if err != nil {
		return err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	if own, err := os.ReadFile(n.File(node.APIServer, "tls-cert-file")); err == nil { // it may be from another CA
		roots.AppendCertsFromPEM(own)
	}
	client := &http.Client{Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: "kubernetes"}, DisableKeepAlives: true,
	}}
	ready := "https://" + n.APIServer + "/readyz"
	if _, err := get(ctx, client, ready); err != nil {
		return err
	}
	api, err := n.Client()
	if err != nil {
		return nil
	}
	var status *apierrors.StatusError
	switch err = api.RESTClient().Get().AbsPath("/readyz").MaxRetries(0).Do(ctx).Error(); {
	case apierrors.IsForbidden(err): // one that can't read its roles forbids everything, to everyone
		return errors.New("the API server forbids even the administrator to read /readyz")
	case errors.As(err, &status) && status.Status().Code >= http.StatusTooManyRequests:
		return errors.New("the API server says at /readyz that it is not ready")
	case err != nil: // it may have crashed between the two requests
		_, err = get(ctx, client, ready)
	}
	return err
}

// Client returns a client of this node's own API server, as its administrator.
func (n *Node) Client() (coreclient.CoreV1Interface, error) {
	config, err := input.RESTConfig("https://"+n.APIServer, n.Runner().Keys().Admin)
	if err != nil {
		return nil, err
	}
	config.Timeout, config.QPS, config.Burst = 10*time.Second, 200, 200
	return coreclient.NewForConfig(config)
}

// AskKubelet returns nil if the node's kubelet answers.
func (n *Node) AskKubelet(ctx context.Context) error {
	_, err := get(ctx, http.DefaultClient, n.Kubelet)
	return err
}

// get fetches a page. It also returns the body on a server error, because the body may contain the reason.
func get(ctx context.Context, client *http.Client, url string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, deadline.Scale(ctx, 5*time.Second))
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil {
		return nil, err
	}
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close() //nolint:errcheck // only read
	body, err := io.ReadAll(io.LimitReader(response.Body, 1<<20))
	if response.StatusCode >= http.StatusInternalServerError {
		err = fmt.Errorf("%s: %s", url, response.Status)
	}
	return body, err
}
