package past

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
)

// choosing has the options that choose objects of any types.
type choosing struct {
	since, until string
	manifests    []string
	recursive    bool
	all          bool
	unreadFiles  []string // the errors of those manifests that can't be read

	several     bool          // they are in use
	lists       bool          // nothing is chosen, so the deletions are listed
	first, last source.Moment // of since and until
	names       []history.Name
}

// wantsSeveral reports whether the command line means more than objects of one type.
func (o *undeleteOptions) wantsSeveral(args []string) bool {
	if len(args) == 0 || o.since != "" || o.until != "" || len(o.manifests) > 0 || o.all {
		return true
	}
	kind, _, named := strings.Cut(args[0], "/")
	return !named && strings.Contains(kind, ",") || named && o.labels == "" && slices.ContainsFunc(args[1:], func(arg string) bool {
		other, _, named := strings.Cut(arg, "/")
		return named && other != kind
	})
}

func (o *undeleteOptions) completeSeveral(ctx context.Context, args []string) error {
	o.lists = len(args)+len(o.manifests) == 0 && o.since == "" && o.until == ""
	switch {
	case o.lists && o.yes:
		return cli.AgainWithout(cli.Usagef("--yes needs to know what comes back: first list what was deleted"), "--yes")
	case o.at != "" && (o.since != "" || o.until != ""):
		return cli.AgainWithout(cli.Usagef("--at can't be combined with --since or --until: leave it out"), "--at")
	}
	if err := o.completePeriod(); err != nil || len(args)+len(o.manifests) == 0 {
		return err
	}
	return o.completeNames(ctx, args)
}

// completePeriod prepares the choice of objects of any types, by their labels and by a period.
func (o *undeleteOptions) completePeriod() (err error) {
	o.several = true
	if err := cmp.Or(o.completeLabels(), o.completeType("")); err != nil {
		return err
	}
	o.first, err = o.EarlierFlag("--since", o.since, o.now())
	if err == nil {
		o.last, err = o.EarlierFlag("--until", o.until, o.now())
	}
	return err
}

// completeNames reads the names in the arguments or in the manifests. If there are none, it limits the choice to one namespace.
func (o *undeleteOptions) completeNames(ctx context.Context, args []string) (err error) {
	if len(args) > 0 && len(o.manifests) > 0 {
		return cli.AgainWithout(cli.Usagef("--manifest names the objects: leave out %q", args[0]), args...)
	}
	namespace := o.namespace
	if namespace == "" {
		namespace, _, err = o.Kube.ToRawKubeConfigLoader().Namespace()
		if err != nil && o.HasKubeconfig() && !o.everywhere { // with --endpoints, there may be none
			return command.WithHint(fmt.Errorf("read the context's namespace: %w", err), "fix the kubeconfig, or name the namespace with -n")
		}
	}
	namespace = cmp.Or(namespace, metav1.NamespaceDefault)
	if len(o.manifests) > 0 {
		o.names, err = o.readManifests(ctx, namespace)
		return err
	}
	if o.everywhere {
		namespace = ""
	}
	if len(args) == 0 {
		o.namespace = namespace
		return nil
	}
	o.names, err = parseNames(args, namespace)
	return err
}

// parseNames reads TYPE/NAME..., TYPES NAME..., or TYPES for all their objects. TYPES has commas between them.
func parseNames(args []string, namespace string) (names []history.Name, err error) {
	kinds, _, named := strings.Cut(args[0], "/")
	whole := !named && len(args) == 1
	if !named && !whole {
		args = args[1:]
	}
	for _, arg := range args {
		name := arg
		if named || whole {
			kinds, name, _ = strings.Cut(arg, "/")
		}
		for kind := range strings.SplitSeq(strings.ToLower(kinds), ",") {
			if kind == "" || name == "" && !whole || strings.Contains(name, "/") {
				return nil, cli.Usagef("%q is not TYPE/NAME, such as namespace/shop", arg).Hint("run this: %s", rerun.For(rerun.Object))
			}
			names = append(names, history.Name{Type: schema.ParseGroupResource(kind), Namespace: namespace, Name: name})
		}
	}
	return names, nil
}

// resolveNames gives those names a key whose type is built in, or known to the API server. The others' types may be among
// the deleted objects.
func (o *undeleteOptions) resolveNames(ctx context.Context, prefix string, names []history.Name) ([]history.Name, error) {
	type resolved struct {
		resource   schema.GroupResource
		namespaced bool
		err        error
	}
	types := map[schema.GroupResource]resolved{}
	for i, name := range names {
		t, known := types[name.Type]
		if !known {
			t.resource, t.namespaced, t.err = o.resourceOf(ctx, name.Type)
			types[name.Type] = t
		}
		if errors.Is(t.err, errAggregated) && len(o.manifests) == 0 { // the rest of a manifest comes back
			return nil, t.err
		}
		if t.err != nil {
			continue
		}
		if t.namespaced && name.Namespace == "" && name.Name != "" { // it may be in any namespace
			stored := planner.NewTarget(prefix, t.resource.Group, registry.Object{Resource: t.resource.Resource, Namespace: "any", Name: name.Name})
			names[i].Type = schema.GroupResource{Group: stored.Group, Resource: stored.Resource}
			continue
		}
		if !t.namespaced {
			names[i].Namespace = ""
		}
		names[i].Key = planner.NewTarget(prefix, t.resource.Group, registry.Object{
			Resource: t.resource.Resource, Namespace: names[i].Namespace, Name: name.Name,
		}).Key()
	}
	return names, ctx.Err()
}
