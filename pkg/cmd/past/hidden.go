package past

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/apiserver"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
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

// question is what a command needs of the API server.
type question struct {
	apiserver.Options
	spreads bool // objects outside of the namespace in Within may belong to the answer
}

// openAPIServer makes the API server the present, and also the past unless a backup is named.
func (o *objectOptions) openAPIServer(ctx context.Context, q question) error {
	config, err := o.RESTConfig()
	if err != nil {
		return err
	}
	namespace, _, err := o.Kube.ToRawKubeConfigLoader().Namespace()
	if err != nil {
		return fmt.Errorf("read the context's namespace: %w", err)
	}
	o.Stepf("reading the earlier state")
	q.Namespace = cmp.Or(q.Within, o.namespace, namespace)
	o.server, err = q.open(ctx, config)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if q.Only.Name == "" && past.IsUnread(err) && apierrors.IsForbidden(err) {
		return command.WithHints(fmt.Errorf("you may list nothing in namespace %s, and can't reach etcd: %w", q.Namespace, o.noEtcd),
			command.Textf("ask your administrator, or name a namespace in which you have rights: %s",
				rerun.Set("--namespace", rerun.Namespace).Without("--all-namespaces")),
			command.Textf("if you have them in %s, etcd is probably down, and the API server refuses everyone; %s", q.Namespace, hint.LookOnNode))
	}
	if err != nil && (q.Only.Name == "" || !past.IsUnread(err)) { // both ways have failed
		return fmt.Errorf("%w; the API server can't be read instead: %s", o.noEtcd, err.Error())
	}
	further := "-v shows more"
	o.spec.Agent = o.KubeconfigAgent()
	switch {
	case o.spec.NamesBackup(), o.spec.Archive.Location != "", len(o.spec.Archive.Identities) > 0:
	case o.spec.Agent.Records(ctx):
		further = "to read its recording too, add --identity FILE"
	default:
		o.spec.Agent = nil
		o.WithoutEtcd()
	}
	o.Warn(warning.Note(warning.Detour, "%s, so the API server is read instead%s; %s", o.whyNoEtcd, o.limits(), further))
	if err != nil {
		return err
	}
	o.showDetails()
	o.spec.Prefix, o.spec.Etcd, o.spec.APIServer = apiserver.Prefix, &source.Etcd{Source: o.server}, o.server
	o.spec.OnFallback = func(a source.Archive) { o.UseArchive(&o.spec, a) }
	return nil
}

// open reads one namespace if that has the whole answer, and otherwise all.
func (q question) open(ctx context.Context, config *rest.Config) (*apiserver.Source, error) {
	server, err := apiserver.Open(ctx, config, q.Options)
	if err == nil && !q.OneState {
		err = server.Follow(ctx)
	}
	beyond := false
	if err == nil && q.spreads {
		beyond, err = server.ReachesBeyond(ctx)
	}
	if err != nil {
		return nil, err
	}
	if beyond {
		q.Within, q.spreads = "", false
		return q.open(ctx, config)
	}
	return server, nil
}

// limits returns the words for what is not read. They are empty for undelete, whose result says that.
func (o *objectOptions) limits() (text string) {
	if o.server == nil || o.needs != nil {
		return ""
	}
	if namespace := o.server.Namespace(); namespace != "" {
		text = ", in namespace " + namespace
	}
	if unread := o.server.Unread(); len(unread) == 1 {
		text += ", without " + unread[0].Type
	} else if len(unread) > 1 {
		text += ", without " + etcd.Count(len(unread), "type")
	}
	return text
}

// showDetails says for -v and -o wide what the API server doesn't show.
func (o *objectOptions) showDetails() {
	if o.needs != nil && !o.throughAPI && !cli.IsManaged(o.noEtcd) {
		o.Detailf("%s", command.Textf("objects keep their UIDs only with access to etcd; see what that takes: %s", hint.SeeStatus).With(o.HintFlags))
	}
	for _, namespaced := range []bool{true, false} { // those that a user misses come first
		for _, unread := range o.server.Unread() {
			if unread.Namespaced == namespaced {
				o.Detailf("%s", unread)
			}
		}
	}
}

// openOneState is openAPIServer for at, which needs no present. So it reads an archive instead if the user has given its key.
func (o *objectOptions) openOneState(ctx context.Context) error {
	if o.Given("identity") {
		return o.ArchiveInstead(ctx, &o.spec, o.noEtcd)
	}
	o.spec.Archive.Location, o.spec.Archive.Name = "", "" // nothing shows that the default one is of this cluster
	return o.openAPIServer(ctx, question{Options: apiserver.Options{OneState: true}})
}

// withAPIServer is withTarget for the API server. do gets no cluster.
func (o *objectOptions) withAPIServer(ctx context.Context, do func(context.Context, *connect.Cluster, planner.Target) error) error {
	target, err := o.targetIn(ctx, apiserver.Prefix)
	if err != nil {
		return err
	}
	var q question
	switch {
	case o.needs != nil:
		q, err = o.needs(ctx, target)
	case o.named != "":
		q.Only = target.Object
	default:
		q.Within = o.namespace
	}
	if err == nil {
		err = o.openAPIServer(ctx, q)
	}
	if err != nil {
		return err
	}
	named := o.server.Unread()
	err = do(ctx, nil, target)
	for _, unread := range o.server.Unread() {
		if o.needs == nil && !slices.Contains(named, unread) {
			o.Warn(warning.Shortfall("some differences may be missing, because %s", unread))
		}
	}
	return err
}

// question returns what undelete needs. That is one namespace, unless the user names a cluster-scoped object, whose
// dependents may be anywhere. For a namespace or a Helm release, the API server is asked whether there are any.
func (o *undeleteOptions) question(ctx context.Context, target planner.Target) (q question, err error) {
	backup := o.spec.NamesBackup()
	q.Deletions = o.at == "" || o.lists || backup
	names, err := o.resolveNames(ctx, apiserver.Prefix, o.names)
	if !o.several {
		names = []history.Name{{Namespace: target.Namespace, Name: target.Name, Key: target.Key()}}
	}
	q.Within, q.spreads = o.namespace, len(names) == 0 || len(o.manifests) > 0
	for i, name := range names {
		home, isNamespace := name.Namespace, name.Name != "" && name.Key == apiserver.Prefix+"namespaces/"+name.Name
		if isNamespace && !backup {
			home = name.Name
		}
		if name.Key == "" || i > 0 && home != q.Within {
			home = ""
		}
		q.Within, q.spreads = home, q.spreads || isNamespace || history.IsRecord(name.Name)
	}
	q.spreads = q.spreads && !backup
	return q, err
}
