package pastcmd

import (
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/discovery/cached/memory"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/restmapper"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

// servers returns the API servers of the cluster. With --endpoints and --on-node there are none.
func (o *objectOptions) servers(k *connect.Kubernetes) (undelete.Servers, error) {
	if k == nil {
		return nil, nil
	}
	config, err := o.RESTConfig()
	if err != nil {
		return nil, err
	}
	configs := map[string]*rest.Config{}
	for _, server := range k.APIServers {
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
	client, err := dynamic.NewForConfig(config)
	if err != nil {
		return undelete.API{}, fmt.Errorf("make Kubernetes client: %w", err)
	}
	types, err := o.Kube.ToDiscoveryClient()
	if err != nil {
		return undelete.API{}, fmt.Errorf("ask for the API's resources: %w", err)
	}
	return undelete.API{Client: client, Mapper: restmapper.NewDeferredDiscoveryRESTMapper(types)}, nil
}

// metadataAPI returns a client that lists the names of objects of any type.
func (o *objectOptions) metadataAPI() (metadata.Interface, meta.RESTMapper, error) {
	config, err := o.RESTConfig()
	if err != nil {
		return nil, nil, err
	}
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
