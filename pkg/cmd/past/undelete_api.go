package past

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/discovery/cached/memory"
	"k8s.io/client-go/dynamic"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/restmapper"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

// checkAPI sets how the objects come back. However etcd is reached, the kubeconfig's API server is used if it is that of
// this etcd. Otherwise [undelete.ModeFor] decides between an error and a note.
func (u *undeleter) checkAPI(ctx context.Context) error {
	wanted, access := undelete.Direct, accessTo(u.cluster)
	if u.throughAPI {
		wanted = undelete.ThroughAPI
	}
	api, owns := u.api()
	switch {
	case owns == nil:
		owns = askOwner(ctx, api, u.cluster, u.client, u.target)
		if apierrors.IsForbidden(owns) && !u.HasKubeconfig() { // in a pod, client-go takes its account, which the user has not chosen
			access = undelete.ByNode
		}
	case !u.HasKubeconfig():
		return nil //nolint:nilerr // there is no kubeconfig, and none is needed
	case u.NamesKubeconfig(): // the user means a cluster, and it may not be this node's
		access = undelete.ByAddress
	}
	mode, err := undelete.ModeFor(wanted, owns, access, u.force)
	switch other := errors.Is(owns, undelete.ErrOtherCluster); {
	case ctx.Err() != nil:
		return ctx.Err()
	case u.throughAPI && (other || errors.Is(err, undelete.ErrMayBeCopy)):
		return cli.WithHint(err, "%s", otherKubeconfig)
	case err != nil && u.throughAPI:
		return err
	case err != nil && other:
		return refuseOther(err, writeAnyway)
	case err != nil:
		return refuseUncompared(err, writeAnyway)
	case mode == wanted:
		u.mode = mode
		u.core, err = u.coreAPI()
		return err
	case other:
		u.NoticeWrapped("note: the API server is not used, because your kubeconfig is for another cluster")
	default:
		u.NoticeWrapped("note: the API server is not used, and %s: %s", uncompared, etcd.Shorten(owns))
	}
	u.cluster.Kubernetes = nil
	return nil
}

const (
	writeAnyway = "if you do mean this etcd, write to it without an API server"
	uncompared  = "it is not known whether this etcd is that of your kubeconfig's cluster"
)

// accessTo returns how an etcd was chosen.
func accessTo(c *connect.Cluster) undelete.Access {
	switch {
	case c.Kubernetes != nil && c.Name == "main":
		return undelete.ByAPIServer
	case c.Kubernetes != nil:
		return undelete.InCluster
	case c.Transport == connect.OnNode:
		return undelete.ByNode
	}
	return undelete.ByAddress
}

// refuseUncompared returns the error for an etcd that could not be compared with the kubeconfig's cluster. insist says what
// --overrule other-cluster does.
func refuseUncompared(cause error, insist string) error {
	var hints []command.Text
	switch hinted, ok := errors.AsType[*cli.HintedError](cause); {
	case ok:
		hints = slices.Clone(hinted.Hints[:min(len(hinted.Hints), 1)]) // the others lead to etcd, which is not the problem
	case errors.Is(cause, registry.ErrEncrypted):
		hints = []command.Text{command.Textf("pass the API server's keys: %s", rerun.Set("--encryption-config", rerun.File))}
	case apierrors.IsForbidden(cause):
		other := rerun.Set("--kubeconfig", rerun.File).Without("--context")
		hints = []command.Text{command.Textf("use a kubeconfig that may get and list namespaces: %s", other)}
	}
	hints = append(hints, command.Textf("%s: %s", insist, rerun.Overrule(rerun.OtherCluster).Without("--yes")))
	return cli.WithHints(fmt.Errorf("nothing was changed, because %s: %w", uncompared, cause), hints...)
}

// askOwner is [undelete.Owns] with a time limit.
func askOwner(ctx context.Context, api undelete.API, c *connect.Cluster, live past.Source, target undelete.Target) error {
	ctx, cancel := context.WithTimeout(ctx, connect.APITimeout)
	defer cancel()
	return undelete.Owns(ctx, api, live, target, accessTo(c) == undelete.ByAPIServer)
}

var otherKubeconfig = command.Textf("use the etcd and the kubeconfig of one cluster: %s", rerun.Set("--kubeconfig", rerun.File).Without("--context", "--cluster", "--server"))

// refuseOther returns the error for data that is not of the kubeconfig's cluster. insist says what --overrule other-cluster does.
func refuseOther(cause error, insist string) error {
	return cli.WithHints(fmt.Errorf("%w; nothing was changed", cause), otherKubeconfig,
		command.Textf("%s: %s", insist, rerun.Overrule(rerun.OtherCluster).Without("--yes")))
}

// coreAPI returns a client for namespaces, volumes, ConfigMaps and Events.
func (o *objectOptions) coreAPI() (coreclient.CoreV1Interface, error) {
	config, err := o.RESTConfig()
	if err != nil {
		return nil, err
	}
	config.QPS, config.Timeout = -1, cmp.Or(config.Timeout, connect.APITimeout)
	return coreclient.NewForConfig(config)
}

// servers returns the API servers of the cluster. k is nil if etcd was not found through them.
func (o *objectOptions) servers(k *connect.Kubernetes) (undelete.Servers, error) {
	if k == nil { // the kubeconfig leads to only one of them, so there is a pause instead
		return nil, nil
	}
	config, err := o.RESTConfig()
	if err != nil {
		return nil, err
	}
	configs := map[string]*rest.Config{}
	for _, server := range k.APIServers {
		if server.Pod == "" { // no port-forward leads to it, so there is a pause too
			return undelete.Servers{}, nil
		}
		if server.URL != "" {
			configs[server.Pod] = k.ServerConfig(config, server)
		}
	}
	if len(configs) == 0 {
		configs[config.Host] = config
	}
	servers := undelete.Servers{}
	for name, config := range configs {
		config.Timeout = connect.APITimeout
		client, err := discovery.NewDiscoveryClientForConfig(config)
		if err != nil {
			return nil, fmt.Errorf("make Kubernetes client: %w", err)
		}
		servers[name] = restmapper.NewDeferredDiscoveryRESTMapper(memory.NewMemCacheClient(client))
	}
	return servers, nil
}

// api returns a client for objects of any type.
func (o *objectOptions) api() (undelete.API, error) {
	config, err := o.RESTConfig()
	if err != nil {
		return undelete.API{}, err
	}
	config.QPS = -1 // requests are sent one by one, and the default allows only 5 a second

	config.Timeout = cmp.Or(config.Timeout, time.Minute) // the API server's own limit, which a proxy before it may lack
	client, err := dynamic.NewForConfig(config)
	if err != nil {
		return undelete.API{}, fmt.Errorf("make Kubernetes client: %w", err)
	}
	types, err := o.Kube.ToDiscoveryClient()
	if err != nil {
		return undelete.API{}, fmt.Errorf("ask for the API's resources: %w", err)
	}
	return undelete.API{Client: client, Mapper: explainingMapper{restmapper.NewDeferredDiscoveryRESTMapper(types), types}}, nil
}

// metadataAPI returns a client that lists the names of objects of any type.
func (o *objectOptions) metadataAPI() (metadata.Interface, meta.RESTMapper, error) {
	config, err := o.RESTConfig()
	if err != nil {
		return nil, nil, err
	}
	config.QPS = -1
	client, err := metadata.NewForConfig(config)
	if err != nil {
		return nil, nil, fmt.Errorf("make Kubernetes client: %w", err)
	}
	mapper, err := o.Kube.ToRESTMapper()
	if err != nil {
		return nil, nil, fmt.Errorf("ask for the API's resources: %w", err)
	}
	return client, mapper, nil
}
