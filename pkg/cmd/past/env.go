package past

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/discovery/cached/memory"
	"k8s.io/client-go/dynamic"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/restmapper"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/writer"
)

// env returns what package undo needs of a cluster, the flags and the terminal. cluster is nil if the API server is read.
func (o *objectOptions) env(ctx context.Context, cluster *connect.Cluster) (undo.Env, error) {
	env := undo.Env{
		APIServer: o.server, Timeout: o.Timeout, Spec: o.spec, Log: o.Log,
		Clients: undo.Clients{
			API: o.api, Core: o.coreAPI, Metadata: o.metadataAPI, Timeout: connect.APITimeout,
			Servers:       func() (writer.Servers, error) { return nil, nil },
			HasKubeconfig: o.HasKubeconfig(), NamesKubeconfig: o.NamesKubeconfig(),
		},
		Flags: undo.Flags{Backup: o.backupFlags, EncryptionConfig: o.config, EtcdPrefix: o.prefix},
		User: undo.User{
			Step:   func(text string) { o.Stepf("%s", text) },
			Detail: func(text string) { o.Detailf("%s", text) },
			Notice: func(text command.Text) { o.Noticef("%s", text.With(o.HintFlags)) },
			Warn:   o.Warn,
		},
	}
	if cluster == nil {
		return env, nil
	}
	member, err := readerOf(ctx, &o.Target, cluster)
	if err != nil {
		return undo.Env{}, err
	}
	live := o.spare(member, true)
	o.AddEtcd(&o.spec, cluster, live)
	env.Etcd, env.Spec, env.Access, env.OtherEtcds = live, o.spec, accessTo(cluster), inOtherEtcds(cluster)
	env.Clients.Servers = func() (writer.Servers, error) { return o.servers(cluster.Kubernetes) }
	return env, nil
}

// spare lets what is too much for a member be read from a snapshot, or else refused. The caller closes o.spared. If shown is
// false, the screen belongs to another program meanwhile.
func (o *objectOptions) spare(member past.Live, shown bool) *source.Spared {
	client, direct := member.Client.(*etcd.Client)
	if !direct || o.completes {
		o.spared = o.spec.SpareWithoutSnapshot(member.Client)
		return o.spared
	}
	spec, download := o.spec, backup.Download{Client: client, Silence: max(o.Timeout, time.Minute)}
	if shown {
		download.Progress = func(bytes int64) { o.Transferred(bytes, 0) }
	} else {
		spec.Step = nil
	}
	o.spared = spec.Spare(download)
	return o.spared
}

// backupFlags returns the flags with which another command reads the same snapshot or archive.
func (o *objectOptions) backupFlags(spec source.Spec) []string {
	switch {
	case spec.Archive.NeedsAgent():
		return spec.Archive.AsGiven().Args()
	case spec.NamesArchive():
		return spec.Archive.Args()
	case o.file != "":
		return append([]string{"--from-file", o.file}, o.IdentityArgs()...)
	}
	return o.ReadAgain()
}

// accessTo returns how an etcd was chosen.
func accessTo(c *connect.Cluster) undo.Access {
	switch {
	case c.Kubernetes != nil && c.Name == "main":
		return undo.ByAPIServer
	case c.Kubernetes != nil:
		return undo.InCluster
	case c.Transport == connect.OnNode:
		return undo.ByNode
	}
	return undo.ByAddress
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
func (o *objectOptions) servers(k *connect.Kubernetes) (writer.Servers, error) {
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
			return writer.Servers{}, nil
		}
		if server.URL != "" {
			configs[server.Pod] = k.ServerConfig(config, server)
		}
	}
	if len(configs) == 0 {
		configs[config.Host] = config
	}
	servers := writer.Servers{}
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
func (o *objectOptions) api() (writer.API, error) {
	config, err := o.RESTConfig()
	if err != nil {
		return writer.API{}, err
	}
	config.QPS = -1 // requests are sent one by one, and the default allows only 5 a second

	config.Timeout = cmp.Or(config.Timeout, time.Minute) // the API server's own limit, which a proxy before it may lack
	client, err := dynamic.NewForConfig(config)
	if err != nil {
		return writer.API{}, fmt.Errorf("make Kubernetes client: %w", err)
	}
	types, err := o.Kube.ToDiscoveryClient()
	if err != nil {
		return writer.API{}, fmt.Errorf("ask for the API's resources: %w", err)
	}
	return writer.API{Client: client, Mapper: explainingMapper{restmapper.NewDeferredDiscoveryRESTMapper(types), types}, WithoutEtcd: o.server != nil}, nil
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
