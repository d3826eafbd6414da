package collect

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
)

var errNoAPIServer = errors.New("no API server of this etcd can be asked from here")

// apiServer returns a client for the kubeconfig's API server, or for the one on this node.
func (o Observer) apiServer() (coreclient.CoreV1Interface, error) {
	c := o.Cluster
	if c.Kubernetes != nil {
		return c.Kubernetes.Client.CoreV1(), nil
	}
	config, err := o.ownAPIServer()
	if err != nil {
		return nil, err
	}
	return coreclient.NewForConfig(config)
}

// ownAPIServer returns the login for the API server on this node.
func (o Observer) ownAPIServer() (*rest.Config, error) {
	c := o.Cluster
	if !o.onLiveNode() || c.Node.Kubeconfig == "" || c.Node.APIServer == nil && c.Node.Home == "" {
		return nil, errNoAPIServer
	}
	file, err := input.KubeconfigFile(c.Node.Kubeconfig)
	if err == nil {
		err = clientcmd.ResolveLocalPaths(file)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", c.Node.Kubeconfig, err)
	}
	config, err := clientcmd.NewDefaultClientConfig(*file, nil).ClientConfig()
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", c.Node.Kubeconfig, err)
	}
	if server := c.Node.APIServer; server != nil && server.URL != "" { // the file may name a load balancer
		config.Host = server.URL
	}
	config.ExecProvider, config.WarningHandler = nil, rest.NoWarnings{}
	config.Proxy = func(*http.Request) (*url.URL, error) { return nil, nil }
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { return closing{next} })
	return config, nil
}

// closing ends each connection with its request, because status --watch makes a new client for each look.
type closing struct{ http.RoundTripper }

func (c closing) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Close = true
	return c.RoundTripper.RoundTrip(r)
}

// apiServersOf returns the API servers whose flags are known.
func apiServersOf(c *connect.Cluster) []discover.APIServer {
	switch {
	case c.Kubernetes != nil:
		return c.Kubernetes.APIServers
	case c.Node != nil && c.Node.APIServer != nil:
		return []discover.APIServer{*c.Node.APIServer}
	}
	return nil
}

// cachedLists returns the paths of some resources that change often, and are in the main etcd. Each has a cache of its own.
func cachedLists(c *connect.Cluster) []string {
	var overrides []string
	for _, server := range apiServersOf(c) {
		overrides = append(overrides, server.Flags["etcd-servers-overrides"])
	}
	if c.Node != nil {
		overrides = append(overrides, command.Passed(c.Node.Flags["kube-apiserver-arg"]).List("etcd-servers-overrides")...)
	}
	const system = "/namespaces/kube-system/"
	lists := []string{"/apis/coordination.k8s.io/v1" + system + "leases", "/api/v1" + system + "configmaps", "/api/v1" + system + "pods"}
	return slices.DeleteFunc(lists, func(list string) bool { return strings.Contains(strings.Join(overrides, ","), "/"+path.Base(list)+"#") })
}

// cache compares the revision in the API server's cache with that of a member that works.
func (o Observer) cache(ctx context.Context, working []etcd.MemberView) health.Fact[health.Cache] {
	return o.cacheOf(ctx, o.apiServer, working)
}

// caches is cache for each of several API servers, by its node. It reaches them by port-forward, past a load balancer.
func (o Observer) caches(ctx context.Context, working []etcd.MemberView) map[string]health.Fact[health.Cache] {
	k := o.Cluster.Kubernetes
	if k == nil || o.Config == nil || len(k.APIServers) < 2 {
		return nil
	}
	all := map[string]health.Fact[health.Cache]{}
	servers := slices.DeleteFunc(slices.Clone(k.APIServers), func(s discover.APIServer) bool { return s.Pod == "" || s.URL == "" })
	for i, found := range parallel.Map(servers, func(s discover.APIServer) health.Fact[health.Cache] {
		return o.cacheOf(ctx, func() (coreclient.CoreV1Interface, error) {
			return coreclient.NewForConfig(k.ServerConfig(o.Config, s))
		}, working)
	}) {
		all[servers[i].Node] = found
	}
	return all
}

func (o Observer) cacheOf(ctx context.Context, open func() (coreclient.CoreV1Interface, error), working []etcd.MemberView) health.Fact[health.Cache] {
	c := o.Cluster
	at := slices.IndexFunc(working, func(m etcd.MemberView) bool { return m.Agreement == etcd.Agrees })
	api, err := open()
	if at < 0 || c.Name != "main" || c.Kubernetes != nil && !c.ControlPlane || errors.Is(err, errNoAPIServer) {
		return health.Known(health.Cache{})
	}
	found := health.Cache{Stored: working[at].Status.Revision}
	if err == nil {
		found.Revision, err = cachedRevision(ctx, api.RESTClient(), cachedLists(c))
	}
	if err == nil && found.Revision > found.Stored { // etcd has been written to since
		found.Stored, err = currentRevision(ctx, memberOf(c, working[at]).Reader, found.Revision)
	}
	return health.FactOf(found, err)
}

// cachedRevision returns the latest revision of some lists in the API server's cache. It asks for no object.
func cachedRevision(ctx context.Context, api rest.Interface, lists []string) (revision int64, err error) {
	for _, answer := range parallel.Map(lists, func(list string) rest.Result {
		return api.Get().AbsPath(list).Param("resourceVersion", "0").Param("fieldSelector", "metadata.name=kubectl-etcd-none").
			SetHeader("Accept", "application/json").MaxRetries(0).Do(ctx)
	}) {
		var list metav1.List
		body, failed := answer.Raw()
		if request, ok := errors.AsType[*url.Error](failed); ok { // its long URL would hide the cause
			failed = request.Err
		}
		err = cmp.Or(err, failed, json.Unmarshal(body, &list))
		cached, _ := strconv.ParseInt(list.ResourceVersion, 10, 64) // 0 is reported below
		revision = max(revision, cached)
	}
	if revision == 0 {
		return 0, cmp.Or(err, errors.New("its lists have no revision"))
	}
	return revision, nil
}

// currentRevision returns a member's revision. If that is below expected, it makes sure that the member is not just lagging.
func currentRevision(ctx context.Context, member etcd.Reader, expected int64) (int64, error) {
	status, err := member.Status(ctx)
	if err != nil || status.Revision >= expected {
		return status.Revision, err
	}
	reader, ok := member.(etcd.HealthReader)
	if !ok {
		return 0, errors.New("the member can't be asked whether it is up to date")
	}
	if err := reader.Health(ctx); err != nil { // it returns once the member has applied all that was committed
		return 0, err
	}
	status, err = member.Status(ctx)
	return status.Revision, err
}
