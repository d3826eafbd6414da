package recover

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

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

// healthy reports whether etcd has a leader and answers a read that needs a quorum.
func (n *Node) healthy(ctx context.Context) bool {
	quorum, _ := n.askQuorum(ctx) // without an answer, it is not known to be healthy
	return quorum
}

// askQuorum is healthy, with the error of the request.
func (n *Node) askQuorum(ctx context.Context) (bool, error) {
	body, err := n.health(ctx, "exclude=NOSPACE")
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
	return Probe{Quorum: n.healthy(ctx), Leads: bytes.Contains(metrics, []byte("\netcd_server_is_leader 1")), Answers: n.answers(ctx) == nil}
}

var runningVersion = regexp.MustCompile(`\netcd_server_version{server_version="(3\.[4-7])\.`)

// etcdVersion returns the minor version of this node's etcd, or "". If the image doesn't say it, a running etcd does.
func (n *Node) etcdVersion(ctx context.Context) string {
	if version := n.host().EtcdVersion(); version != "" {
		return version
	}
	metrics, _ := n.page(ctx, strings.TrimSuffix(n.Health, "health")+"metrics") // it may be down
	if found := runningVersion.FindSubmatch(metrics); found != nil {
		return string(found[1])
	}
	return ""
}

func (n *Node) health(ctx context.Context, query string) ([]byte, error) {
	return n.page(ctx, n.Health+"?"+query)
}

// page reads a page of etcd. If that needs TLS, it logs in as the API server does.
func (n *Node) page(ctx context.Context, url string) ([]byte, error) {
	transport := &http.Transport{DisableKeepAlives: true} // without a proxy: the address may be the node's own
	if strings.HasPrefix(n.Health, "https:") {
		config, err := node.LoadTLS(n.etcdAuthority(), n.file(node.APIServer, "etcd-certfile"), n.file(node.APIServer, "etcd-keyfile"))
		if err != nil {
			return nil, err
		}
		transport.TLSClientConfig = config
	}
	return get(ctx, &http.Client{Transport: transport}, url)
}

// answers returns nil when the node's own API server is ready. It may refuse anonymous requests, and the administrator's
// certificate may have expired: neither says anything about the state that it serves.
func (n *Node) answers(ctx context.Context) error {
	authority, err := os.ReadFile(n.authority())
	if err != nil {
		return err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	if own, err := os.ReadFile(n.file(node.APIServer, "tls-cert-file")); err == nil { // it may be from another CA
		roots.AppendCertsFromPEM(own)
	}
	client := &http.Client{Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: "kubernetes"}, DisableKeepAlives: true,
	}}
	ready := "https://" + n.APIServer + "/readyz"
	if _, err := get(ctx, client, ready); err != nil {
		return err
	}
	api, err := n.kubernetes()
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
