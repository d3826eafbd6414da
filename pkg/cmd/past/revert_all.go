package past

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/serve"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
)

// meansSeveral reports whether a revert is for more than one object. A namespace stands for all that is in it.
func (o *revertOptions) meansSeveral(args []string) bool {
	if o.labels != "" || len(o.manifests) > 0 || o.everywhere {
		return true
	}
	kind, _, named := strings.Cut(args[0], "/")
	resource, _, _ := serve.Builtin(schema.ParseGroupResource(kind))
	typeAndName := !named && len(args) == 2
	one := named && len(args) == 1 || typeAndName
	return !one || strings.Contains(kind, ",") || resource.Resource == planner.NamespaceType
}

// revertAll changes several objects back, after one question.
func (o *revertOptions) revertAll(c *cobra.Command, args []string) error {
	hasName := len(args) > 1 || len(args) == 1 && strings.Contains(args[0], "/")
	if o.everywhere && hasName {
		return cli.AgainWithout(cli.Usagef("--all-namespaces can't be combined with a name: name its namespace with -n"), "--all-namespaces")
	}
	if err := cmp.Or(o.completePeriod(), o.completeWriting(c)); err != nil {
		return err
	}
	if err := o.completeNames(c.Context(), args); err != nil {
		return err
	}
	o.moment = cmp.Or(o.moment, source.Latest())
	o.needs = func(ctx context.Context, target planner.Target) (question, error) {
		q, err := o.question(ctx, target)
		q.Deletions, q.spreads = o.spec.NamesBackup(), false
		return q, err
	}
	return o.withTarget(c.Context(), func(ctx context.Context, cluster *connect.Cluster, target planner.Target) (err error) {
		options, err := o.options(ctx, cluster, target)
		if err != nil {
			return err
		}
		job, err := undo.PrepareRevertAll(ctx, options)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, job.Close()) }()
		object := func(result undo.Result) render.Object { return render.Object{Kind: "Reversion", Value: result} }
		return o.carryOutSteps(ctx, job, stepsView{object: object, question: "Change them back?", about: aboutRevert})
	})
}
