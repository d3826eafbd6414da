package connect

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	appsclient "k8s.io/client-go/kubernetes/typed/apps/v1"
	authorizationclient "k8s.io/client-go/kubernetes/typed/authorization/v1"
	batchclient "k8s.io/client-go/kubernetes/typed/batch/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	rbacclient "k8s.io/client-go/kubernetes/typed/rbac/v1"
	"k8s.io/client-go/rest"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
)

// APITimeout is the timeout for a few requests to the API server. --request-timeout overrides it for
// the search.
const APITimeout = 15 * time.Second

// Kubernetes is a Kubernetes cluster with the etcd clusters that were found in it and match Options.Name.
type Kubernetes struct {
	discover.Found
	Host   string // the API server's URL
	Client Client
	Apps   appsclient.AppsV1Interface // for the agents' DaemonSets
	Roles  rbacclient.RbacV1Interface // for a recorder's role

	dialer dialer
}

// Client is the part of kubernetes.Interface that we use. The other fifty API groups would add 9 MB to the
// binary.
type Client interface {
	CoreV1() coreclient.CoreV1Interface
	BatchV1() batchclient.BatchV1Interface
	AuthorizationV1() authorizationclient.AuthorizationV1Interface
}

type client struct {
	core          *coreclient.CoreV1Client
	batch         *batchclient.BatchV1Client
	authorization *authorizationclient.AuthorizationV1Client
	apps          *appsclient.AppsV1Client
	roles         *rbacclient.RbacV1Client
}

// newClient returns a client whose groups share their connections.
func newClient(config *rest.Config) (*client, error) {
	if config.QPS == 0 { // client-go's default of 5 a second is less than waiting for a pod on each node needs
		config = rest.CopyConfig(config)
		config.QPS = -1 // a limiter would also report a missed deadline as its own error
	}
	shared, err := rest.HTTPClientFor(config)
	if err != nil {
		return nil, err
	}
	c := &client{}
	if c.core, err = coreclient.NewForConfigAndClient(config, shared); err != nil {
		return nil, err
	}
	if c.batch, err = batchclient.NewForConfigAndClient(config, shared); err != nil {
		return nil, err
	}
	if c.authorization, err = authorizationclient.NewForConfigAndClient(config, shared); err != nil {
		return nil, err
	}
	if c.apps, err = appsclient.NewForConfigAndClient(config, shared); err != nil {
		return nil, err
	}
	c.roles, err = rbacclient.NewForConfigAndClient(config, shared)
	return c, err
}

func (c *client) CoreV1() coreclient.CoreV1Interface { return c.core }

func (c *client) BatchV1() batchclient.BatchV1Interface { return c.batch }

func (c *client) AuthorizationV1() authorizationclient.AuthorizationV1Interface {
	return c.authorization
}

// Find looks for etcd clusters in Kubernetes without connecting to them.
func Find(ctx context.Context, options Options) (*Kubernetes, error) {
	return newOpener(options).search(ctx)
}

// WithoutEtcd returns the way to a Kubernetes cluster, without a search for its etcd. It sends no request.
func WithoutEtcd(options Options) (*Kubernetes, error) {
	config := rest.CopyConfig(options.Kubernetes)
	client, err := newClient(config)
	if err != nil {
		return nil, fmt.Errorf("make Kubernetes client: %w", err)
	}
	k, o := &Kubernetes{Host: config.Host, Client: client, Apps: client.apps, Roles: client.roles}, newOpener(options)
	config.Timeout = 0 // a tunnel must not end after the timeout for requests
	k.dialer, err = o.newDialer(config, tunnel.Options{Logger: o.Logger})
	return k, err
}

// One returns the only cluster, or a [SeveralError].
func (k *Kubernetes) One() (discover.Cluster, error) {
	if len(k.Clusters) > 1 {
		return discover.Cluster{}, &SeveralError{clusterNames(k.Clusters)}
	}
	return k.Clusters[0], nil
}

// UID returns the UID of the namespace kube-system, which identifies a Kubernetes cluster.
func (k *Kubernetes) UID(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, APITimeout)
	defer cancel()
	namespace, err := k.Client.CoreV1().Namespaces().Get(ctx, metav1.NamespaceSystem, metav1.GetOptions{})
	if err != nil {
		return "", err
	}
	return string(namespace.UID), nil
}

// DialPod connects to a port of a pod, through a port-forward.
func (k *Kubernetes) DialPod(ctx context.Context, namespace, pod string, port int) (net.Conn, error) {
	return k.dialer.DialContext(ctx, tunnel.Pod{Namespace: namespace, Name: pod}, port)
}

// ServerConfig returns config for one API server, which it reaches through a port-forward to its pod. The
// address in a kubeconfig may lead to any of them.
func (k *Kubernetes) ServerConfig(config *rest.Config, server discover.APIServer) *rest.Config {
	c := tunnel.LoginAt(config, server.URL)
	c.ServerName, c.Proxy = tunnel.APIServerName, http.ProxyURL(nil)
	c.Dial = func(ctx context.Context, _, address string) (net.Conn, error) {
		_, port, err := net.SplitHostPort(address)
		if err != nil {
			return nil, err
		}
		number, err := strconv.Atoi(port)
		if err != nil {
			return nil, err
		}
		return k.dialer.DialContext(ctx, tunnel.Pod{Namespace: metav1.NamespaceSystem, Name: server.Pod}, number)
	}
	return c
}

// search looks for etcd in Kubernetes, and returns the clusters that match Options.Name.
func (o *opener) search(ctx context.Context) (*Kubernetes, error) {
	config := rest.CopyConfig(o.Kubernetes)
	client, err := newClient(config)
	if err != nil {
		return nil, fmt.Errorf("make Kubernetes client: %w", err)
	}
	switch err := tunnel.AwaitLogin(ctx, config); {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case err != nil: // the login's server may run in this cluster, and be down with it
		return nil, deadline.Reword(fmt.Errorf("%w: %w", tunnel.ErrUnreachable, err), err.Error())
	}
	timeout := APITimeout
	if config.Timeout > 0 {
		timeout = config.Timeout
	}
	bounded, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	found, err := o.find(bounded, client, discover.Options{Namespace: o.namespace(), All: o.All})
	if err != nil {
		return nil, apiError(ctx, config.Host, err)
	}
	k := &Kubernetes{Found: *found, Host: config.Host, Client: client, Apps: client.apps, Roles: client.roles}
	if k.Clusters, err = choose(found.Clusters, o.Name); err != nil {
		return nil, err
	}
	var servers []string
	for _, server := range found.APIServers {
		if server.URL != "" {
			servers = append(servers, server.URL)
		}
	}
	config.Timeout = 0 // a tunnel must not end after the timeout for requests
	if k.dialer, err = o.newDialer(config, tunnel.Options{Alternatives: servers, Logger: o.Logger}); err != nil {
		return nil, fmt.Errorf("prepare tunnel: %w", err)
	}
	return k, nil
}

// namespace returns the namespace to search: Namespace, or else the one in Name. If it is empty, the
// control plane's namespaces are searched.
func (o *Options) namespace() string {
	return cmp.Or(o.Namespace, o.Name[:max(0, strings.IndexByte(o.Name, '/'))])
}

// apiError wraps err as tunnel.ErrUnreachable if the API server at host can't be used, and otherwise as
// ErrSearch.
func apiError(ctx context.Context, host string, err error) error {
	var notFound *discover.NotFoundError
	switch {
	case ctx.Err() != nil, errors.As(err, &notFound), errors.Is(err, tunnel.ErrUnreachable):
		return err
	case errors.Is(err, context.DeadlineExceeded):
		return deadline.Reword(fmt.Errorf("%w: %w", tunnel.ErrUnreachable, err), fmt.Sprintf("%v: %s gave no answer in time", tunnel.ErrUnreachable, host))
	case deadline.DialCause(err) != "":
		return deadline.Reword(fmt.Errorf("%w: %w", tunnel.ErrUnreachable, err), fmt.Sprintf("%v: %s: %s", tunnel.ErrUnreachable, host, deadline.DialCause(err)))
	case unreachable(err):
		return fmt.Errorf("%w: %s: %w", tunnel.ErrUnreachable, host, err)
	}
	return fmt.Errorf("%w: %w", ErrSearch, err)
}

// unreachable reports whether the API server could not be reached, or could not read its own etcd.
func unreachable(err error) bool {
	var (
		network     net.Error // *url.Error implements it, whatever error it wraps
		certificate *tls.CertificateVerificationError
	)
	if errors.Is(err, context.Canceled) || errors.As(err, &certificate) {
		return false
	}
	return errors.As(err, &network) ||
		errors.Is(err, context.DeadlineExceeded) ||
		apierrors.IsTimeout(err) || apierrors.IsServerTimeout(err) ||
		apierrors.IsServiceUnavailable(err) || apierrors.IsInternalError(err) || apierrors.IsTooManyRequests(err)
}

// choose returns the clusters that match name, which is NAME or NAMESPACE/NAME. If name is empty, all match.
func choose(clusters []discover.Cluster, name string) ([]discover.Cluster, error) {
	if name == "" {
		return clusters, nil
	}
	var chosen []discover.Cluster
	for _, c := range clusters {
		if c.Name == name || c.Namespace+"/"+c.Name == name {
			chosen = append(chosen, c)
		}
	}
	if len(chosen) == 0 {
		return nil, &UnknownError{Name: name, Clusters: clusterNames(clusters)}
	}
	return chosen, nil
}

// clusterNames returns a name for each cluster that choose accepts. It includes the namespace if
// several have the same name.
func clusterNames(clusters []discover.Cluster) []string {
	count := map[string]int{}
	for _, c := range clusters {
		count[c.Name]++
	}
	names := make([]string, len(clusters))
	for i, c := range clusters {
		names[i] = c.Name
		if count[c.Name] > 1 {
			names[i] = c.Namespace + "/" + c.Name
		}
	}
	return names
}
