package past

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/hashes"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/apiserver"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/serve"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
)

// objectOptions are the options for an object and the time at which to read it.
type objectOptions struct {
	writes     bool // the command writes what it reads into the cluster
	throughAPI bool
	completes  bool // it runs for a shell's completion, which has no time for a snapshot
	cli.Target
	cli.ArchiveFlags
	namespace  string
	everywhere bool // --all-namespaces
	at         string
	file       string
	config     string // --encryption-config
	prefix     string // --etcd-prefix, which chooses one of several Kubernetes clusters in an etcd

	object schema.GroupResource
	named  string // empty for several objects of the type, for example with "undelete -l"
	spec   source.Spec
	moment source.Moment // zero without --at
	keys   registry.Keys // nil without --encryption-config
	now    func() time.Time
	spared *source.Spared // the running etcd

	// needs returns what undelete needs of the API server. It is nil for the other commands.
	needs func(context.Context, planner.Target) (question, error)

	// These are set if the API server is read, because etcd can't be opened.
	server    *apiserver.Source
	noEtcd    error
	whyNoEtcd string
}

func newObjectOptions(s *cli.Session) objectOptions {
	return objectOptions{Target: cli.NewTarget(s), now: time.Now}
}

// addSource adds the flags that say what to read. file is the description of --from-file.
func (o *objectOptions) addSource(flags *pflag.FlagSet, file string) {
	flags.StringVar(&o.file, "from-file", "", file)
	flags.StringVar(&o.prefix, "etcd-prefix", "", "key `PREFIX` of the cluster, as in its API server's flag (default that of your kubeconfig's cluster)")
	o.AddReader(flags)
	o.AddScratch(flags)
	o.AddFlags(flags)
	o.AddKeyReading(flags)
}

// earlierFile describes --from-file for the commands that have --at.
const earlierFile = "snapshot `FILE` to read the earlier state from"

// addObject is addSource for a command that names an object.
func (o *objectOptions) addObject(flags *pflag.FlagSet, file string) {
	flags.StringVarP(&o.namespace, "namespace", "n", "", "`NAMESPACE` of the object (default from the context)")
	flags.StringVar(&o.config, "encryption-config", "", "read encrypted values with the keys in the API server's EncryptionConfiguration `FILE`")
	o.addSource(flags, file)
}

// readKeys reads the keys for values that API servers have encrypted.
func (o *objectOptions) readKeys() error {
	if o.config == "" {
		return nil
	}
	content, err := input.ReadText(o.config)
	if err != nil {
		return fmt.Errorf("read encryption keys: %w", err)
	}
	if o.keys, err = registry.ParseKeys(content); err != nil {
		return fmt.Errorf("%s: %w", o.config, err)
	}
	return nil
}

func (o *objectOptions) complete(args []string) error {
	kind, name, both := strings.Cut(args[0], "/")
	if len(args) == 2 && !both {
		name, both = args[1], true
	} else if len(args) == 2 {
		return cli.AgainWithout(cli.Usagef("%q and %q: name one object at a time", args[0], args[1]), args[1])
	}
	if !both || kind == "" || name == "" || strings.Contains(name, "/") {
		return cli.Usagef("%q is not TYPE/NAME, such as namespace/shop", args[0]).Hint("run this: %s", rerun.For(rerun.Object))
	}
	o.named = name
	return o.completeType(kind)
}

func (o *objectOptions) completeType(kind string) error {
	if o.file != "" && o.Location != "" {
		return cli.AgainWithout(cli.Usagef("--from-file and --archive can't be combined: keep only one of them"), "--from-file")
	}
	var err error
	if o.moment, err = o.EarlierFlag("--at", o.at, o.now()); err != nil {
		return err
	}
	o.object = schema.ParseGroupResource(kind)
	if err := o.Complete(nil); err != nil {
		return err
	}
	if err := o.readKeys(); err != nil {
		return err
	}
	o.spec, err = o.FileSpec(o.ArchiveFlags, o.Name, o.file, "")
	if err != nil {
		return err
	}
	o.spec.Keys = o.keys
	o.spec.Prefix, o.spec.ClusterUID = input.KeyPrefix(o.prefix), o.clusterUID
	return nil
}

// clusterUID returns what identifies the kubeconfig's cluster among several in one etcd.
func (o *objectOptions) clusterUID(ctx context.Context) (string, error) {
	core, err := o.coreAPI()
	if err != nil {
		return "", err
	}
	system, err := core.Namespaces().Get(ctx, metav1.NamespaceSystem, metav1.GetOptions{})
	if err != nil {
		return "", err
	}
	return string(system.UID), nil
}

// prefixOf returns the prefix of the keys of the user's cluster.
func (o *objectOptions) prefixOf(ctx context.Context, cluster *connect.Cluster) (string, error) {
	if prefix := cmp.Or(o.spec.Prefix, collect.KeyPrefix(cluster)); prefix != "" {
		return strings.TrimSuffix(prefix, "/") + "/", nil
	}
	client, err := readerOf(ctx, &o.Target, cluster)
	if err != nil {
		return "", err
	}
	return o.spec.PrefixIn(ctx, client)
}

// resolve returns the target for the TYPE/NAME that the user gave.
func (o *objectOptions) resolve(ctx context.Context, cluster *connect.Cluster) (planner.Target, error) {
	prefix, err := o.prefixOf(ctx, cluster)
	if err != nil {
		return planner.Target{}, err
	}
	return o.targetIn(ctx, prefix)
}

// targetIn is resolve for a known prefix of the keys.
func (o *objectOptions) targetIn(ctx context.Context, prefix string) (planner.Target, error) {
	if o.object.Empty() {
		return planner.Several(prefix, nil), nil
	}
	resource, namespaced, err := o.resourceOf(ctx, o.object)
	if err != nil {
		return planner.Target{}, err
	}
	object := registry.Object{Resource: resource.Resource, Name: o.named}
	if namespaced && !o.everywhere {
		if object.Namespace = o.namespace; object.Namespace == "" {
			if object.Namespace, _, err = o.Kube.ToRawKubeConfigLoader().Namespace(); err != nil {
				return planner.Target{}, fmt.Errorf("read the context's namespace: %w", err)
			}
		}
	}
	return planner.NewTarget(prefix, resource.Group, object), nil
}

// resourceOf returns the type that the user means. Only for one that is not built in, it needs the API server.
func (o *objectOptions) resourceOf(ctx context.Context, name schema.GroupResource) (_ schema.GroupResource, namespaced bool, err error) {
	if resource, namespaced, found := serve.Builtin(name); found {
		return resource, namespaced, nil
	}
	if _, err := o.RESTConfig(); err != nil {
		return name, false, fmt.Errorf("%s is not a built-in type, so the API server has to be asked: %w", name, err)
	}
	mapper, err := o.Kube.ToRESTMapper()
	if err != nil {
		return name, false, fmt.Errorf("ask for the API's resources: %w", err)
	}
	resource, err := mapper.ResourceFor(name.WithVersion(""))
	if meta.IsNoMatchError(err) {
		return name, false, command.WithHint(o.noSuchType(name),
			"find the right name: kubectl api-resources; if its CustomResourceDefinition was deleted, bring that back first: %s", command.New(command.Cluster, "undelete", "crd/NAME"))
	}
	if err != nil {
		return name, false, fmt.Errorf("find resource type %s: %w", name, err)
	}
	kind, err := mapper.KindFor(resource)
	if err != nil {
		return name, false, fmt.Errorf("find resource type %s: %w", name, err)
	}
	mapping, err := mapper.RESTMapping(kind.GroupKind(), kind.Version)
	if err != nil {
		return name, false, fmt.Errorf("find resource type %s: %w", name, err)
	}
	if err := o.refuseAggregated(ctx, mapper, resource); err != nil {
		return name, false, err
	}
	return resource.GroupResource(), mapping.Scope.Name() == meta.RESTScopeNameNamespace, nil
}

// withTarget opens the etcd that has the object, to read it with or without a certificate, and calls do. The
// cluster is nil if the API server is read instead.
func (o *objectOptions) withTarget(ctx context.Context, do func(context.Context, *connect.Cluster, planner.Target) error) (err error) {
	name := "main"
	if o.isEvent() {
		name = "events"
	}
	cluster, err := o.openEtcd(ctx, name)
	if err != nil {
		return err
	}
	if cluster == nil {
		return o.withAPIServer(ctx, do)
	}
	defer func() { err = errors.Join(err, cluster.Close(), o.spared.Close(ctx)) }()
	cluster.WritesBack = o.writes && o.file == "" && !o.spec.NamesArchive()
	target, err := o.resolve(ctx, cluster)
	if err != nil {
		return err
	}
	o.Stepf("reading the earlier state")
	return do(ctx, cluster, target)
}

func (o *objectOptions) isEvent() bool {
	return slices.Contains([]string{"ev", "event", "events"}, o.object.Resource)
}

// inOtherEtcds returns the types of objects that the API servers store in an etcd other than the main
// one.
func inOtherEtcds(c *connect.Cluster) (types []string) {
	if c.Kubernetes == nil || c.Name != "main" {
		return nil
	}
	for _, server := range c.Kubernetes.APIServers {
		for resource := range server.EtcdOverrides { // "/events", "coordination.k8s.io/leases"
			types = append(types, path.Base(resource))
		}
	}
	slices.Sort(types)
	return slices.Compact(types)
}

// readerOf returns a client for one member.
func readerOf(ctx context.Context, t *cli.Target, cluster *connect.Cluster) (past.Live, error) {
	if client := cluster.Reader(ctx, t.Timeout); client != nil {
		return past.Live{Client: client}, nil
	}
	var reasons []error
	for i, m := range cluster.Members {
		if m.Etcdctl == nil {
			continue
		}
		through := past.Live{Client: m.Etcdctl}
		bounded, cancel := context.WithTimeout(ctx, t.Timeout)
		_, err := past.Get(bounded, through, "x", 0)
		cancel()
		if err == nil {
			err = cluster.CheckMember(ctx, i, t.Timeout)
		}
		if err == nil {
			return through, nil
		}
		t.Log.Info("trying another member", "instead of", m.Name, "because", err)
		reasons = append(reasons, fmt.Errorf("%s: %s", m.Name, etcd.Shorten(err)))
	}
	err := cli.Unread(ctx, cluster, t.Timeout, reasons...)
	if errors.Is(err, etcd.Disputed.Err()) {
		err = command.WithHint(err, "nothing was changed. Read a backup instead: %s", rerun.Set("--from-file", rerun.File))
	}
	if errors.Is(err, hashes.ErrUnconfirmed) {
		err = command.WithHint(err, "nothing was changed. If the members are only slow, allow more time: %s; or read a backup instead: %s",
			rerun.Set("--timeout", rerun.Duration), rerun.Set("--from-file", rerun.File))
	}
	return past.Live{}, err
}
