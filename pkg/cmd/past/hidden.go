package past

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/apiserver"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// withoutEtcd is the help's paragraph for the commands that can read the API server.
const withoutEtcd = `If etcd is hidden, as on EKS, GKE and AKS, or you may not reach it, the API server is read instead,
with your own rights.`

// openEtcd opens the etcd of a name. It returns nil, and no error, if the API server is to be read instead.
func (o *objectOptions) openEtcd(ctx context.Context, name string) (*connect.Cluster, error) {
	cluster, failure := o.ConnectToRead(ctx, name)
	if failure == nil && o.throughAPI {
		_, failure = readerOf(ctx, &o.Target, cluster)
		if failure != nil {
			failure = errors.Join(failure, cluster.Close())
		}
	}
	if failure == nil {
		return cluster, nil
	}
	o.whyNoEtcd = o.WhyNoEtcd(failure, o.throughAPI)
	if o.whyNoEtcd == "" || ctx.Err() != nil {
		return nil, failure
	}
	o.Log.Info("can't connect to etcd", "because", failure)
	o.noEtcd = failure
	return nil, nil
}

// openAPIServer makes the API server the source. only is the one object that is needed, or zero.
func (o *objectOptions) openAPIServer(ctx context.Context, only registry.Object) error {
	config, err := o.RESTConfig()
	if err != nil {
		return err
	}
	namespace, _, err := o.Kube.ToRawKubeConfigLoader().Namespace()
	if err != nil {
		return fmt.Errorf("read the context's namespace: %w", err)
	}
	o.Stepf("reading the earlier state")
	namespace = cmp.Or(o.namespace, namespace)
	o.server, err = apiserver.Open(ctx, config, apiserver.Options{Namespace: namespace, Only: only})
	if only.Name == "" && past.IsUnread(err) && apierrors.IsForbidden(err) {
		return command.WithHints(fmt.Errorf("you may list nothing in namespace %s, and can't reach etcd: %w", namespace, o.noEtcd),
			command.Textf("ask your administrator, or name a namespace in which you have rights: %s",
				rerun.Set("--namespace", rerun.Namespace).Without("--all-namespaces")),
			command.Textf("if you have them in %s, etcd is probably down, and the API server refuses everyone; %s", namespace, hint.LookOnNode))
	}
	if err != nil && (only.Name == "" || !past.IsUnread(err)) { // both ways have failed
		return fmt.Errorf("%w; the API server can't be read instead: %s", o.noEtcd, err.Error())
	}
	o.WithoutEtcd()
	o.Warn(warning.Note(warning.Detour, "%s, so the API server is read instead; -v shows more", o.whyNoEtcd))
	if err != nil {
		return err
	}
	if o.follows && !o.throughAPI && !cli.IsManaged(o.noEtcd) {
		o.Warn(warning.Note(warning.Cost, "objects keep their UIDs only with access to etcd; see what that takes: %s", hint.SeeStatus))
	}
	o.nameUnread()
	o.spec.Archive, o.spec.Prefix = source.Archive{}, apiserver.Prefix // its revisions can't be compared with a backup's
	o.spec.Etcd, o.spec.APIServer = &source.Etcd{Source: o.server}, o.server
	return nil
}

// nameUnread says what the API server doesn't show.
func (o *objectOptions) nameUnread() {
	if namespace := o.server.Namespace(); namespace != "" && o.named == "" {
		o.Warn(warning.Note(warning.Scope, "only namespace %s is read; -n chooses another", namespace))
	}
	var types []string
	for _, namespaced := range []bool{true, false} { // those that a user misses come first
		for _, unread := range o.server.Unread() {
			if unread.Namespaced == namespaced {
				types = append(types, unread.Type)
				o.Detailf("%s", unread)
			}
		}
	}
	if len(types) > 0 {
		o.Warn(warning.Note(warning.Scope, "not read, because they can't be listed: %s", undo.SomeTypes(types)))
	}
}

// withAPIServer is withTarget for the API server. do gets no cluster.
func (o *objectOptions) withAPIServer(ctx context.Context, do func(context.Context, *connect.Cluster, undo.Target) error) error {
	target, err := o.targetIn(ctx, apiserver.Prefix)
	if err != nil {
		return err
	}
	var only registry.Object
	if o.named != "" && !o.follows {
		only = target.Object
	}
	if err := o.openAPIServer(ctx, only); err != nil {
		return err
	}
	if err := o.server.Follow(ctx); err != nil {
		return err
	}
	return do(ctx, nil, target)
}
