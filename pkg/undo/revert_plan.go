package undo

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/apiwrite"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/change"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/writer"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// RevertOptions configure [PrepareRevert].
type RevertOptions struct {
	Env
	Target       planner.Target // one object
	At           source.Moment
	OtherCluster bool // take the earlier state even from an etcd or a backup that is not of the kubeconfig's cluster
	DryRun       bool
}

// RevertPlan is how an object is changed back. Show its comparison, then its warnings.
type RevertPlan struct {
	Comparison
	Warnings []warning.Warning
	Refusal  error // why it must not run, although there is a difference to show
	// Writes means that there is something for [Revert] to do. With OnlyManagers, the content is as it was: an earlier revert
	// was interrupted before it gave the fields back to their managers.
	Writes, OnlyManagers bool
	// Risk names the data that the change may destroy. [Revert] then runs only if the caller has set DeletesData.
	Risk        string
	DeletesData bool

	reversion *reversion
}

// reversion compares one object with its earlier state, and may change it back.
type reversion struct {
	RevertOptions
	changes   bool // it is for a revert, and not only for a comparison
	revision  int64
	time      time.Time // see source.State
	then, now *unstructured.Unstructured
	client    dynamic.ResourceInterface
	cluster   *change.Cluster
	lostClaim registry.Object // see change.Step
	foreign   bool            // then is from another cluster
	leftOut   []string        // the fields that can't be changed back; then has their present values
}

func newReversion(o RevertOptions) *reversion {
	r := &reversion{RevertOptions: o}
	r.Spec.WritesBack = true
	r.begin(o.Target.Prefix())
	return r
}

// PrepareRevert plans how an object gets the content that it had at a moment. It sends the API server only dry runs.
func PrepareRevert(ctx context.Context, o RevertOptions) (*RevertPlan, error) {
	r := newReversion(o)
	r.changes = true
	if err := r.checkOwner(ctx); err != nil {
		return nil, err
	}
	if err := r.read(ctx); err != nil {
		return nil, err
	}
	refusal, err := r.leaveOut(ctx)
	if err != nil {
		return nil, err
	}
	c, err := r.compare(r.now, r.reverted(r.now))
	if err != nil {
		return nil, err
	}
	plan := &RevertPlan{Comparison: *c, reversion: r}
	differs, deleting, fixed := c.Diff != "", r.now.GetDeletionTimestamp() != nil, strings.Join(r.leftOut, ", ")
	switch {
	case deleting && (!differs || r.DryRun):
		plan.Refusal = r.beingDeleted(r.now, "nothing was changed")
	case differs:
		plan.Writes = !r.DryRun
		plan.Risk, r.lostClaim = r.cluster.RiskOfUpdate(ctx, r.now, r.reverted(r.now))
		if deleting {
			plan.Warnings = append(plan.Warnings, warning.Advisory(warning.Verdict, "%s is being deleted, and revert changes only its content", r.name()))
		}
		if fixed != "" {
			plan.Warnings = append(plan.Warnings, warning.Shortfall("left out, because it can't be changed back: %s", fixed))
		}
	case fixed != "":
		if refusal != nil && r.now.GetKind() != "Secret" { // a policy explains itself there, but the message may repeat values
			line, _, _ := strings.Cut(refusal.Error(), "\n")
			r.User.Warn(warning.Note(warning.Verdict, "the API server says: %q", line))
		}
		return nil, command.WithHints(fmt.Errorf("%s differs only in what can't be changed back: %s; nothing was changed", r.name(), fixed), r.forTheRest(r.now))
	case apiwrite.HasTakenFields(writer.FieldManager, r.now, r.then), apiwrite.OwesFields(r.now, r.then):
		plan.Writes, plan.OnlyManagers = !r.DryRun, true
	}
	return plan, nil
}

func (r *reversion) name() string { return r.Target.Describe() }

// moment names the earlier state in an error: by its time, if that is known. The revision is a detail then.
func (r *reversion) moment() string {
	if r.time.IsZero() {
		return fmt.Sprintf("revision %d", r.revision)
	}
	r.User.Detail(fmt.Sprintf("%s is revision %d", stamp(r.time), r.revision))
	return stamp(r.time)
}

const revertAnyway = "to give the object in your kubeconfig's cluster that earlier state anyway"

// checkOwner returns an error unless the etcd is known to be that of the kubeconfig's cluster. Events may have one of their own.
func (r *reversion) checkOwner(ctx context.Context) error {
	if r.OtherCluster || r.APIServer != nil || r.Target.Resource == "events" {
		return nil
	}
	api, err := r.Clients.API()
	if err != nil {
		return err
	}
	switch err := r.askOwner(ctx, api, r.Etcd, r.Target); {
	case errors.Is(err, planner.ErrOtherCluster):
		return refuseOther(err, revertAnyway)
	case errors.Is(err, writer.ErrMayBeCopy) && ctx.Err() == nil:
		return refuseUncompared(err, revertAnyway)
	default: // to overrule would not help
		return r.explainUnanswered(ctx, err)
	}
}

// explainUnanswered adds a hint to an error, if no API server has answered.
func (r *reversion) explainUnanswered(ctx context.Context, err error) error {
	if !errors.As(err, new(*url.Error)) || ctx.Err() != nil || r.Target.Name == "" {
		return err
	}
	return command.WithHint(err, "this needs the API server; without it, see the object's changes: %s", r.withSource("history", objectArgs(r.Target.Object)...))
}

// read reads the object as it was, and as it is.
func (r *reversion) read(ctx context.Context) error {
	state, err := source.Open(ctx, r.Spec, r.At, func(state *source.State) error { return r.readFrom(ctx, state) })
	if err != nil {
		return err
	}
	return state.Close()
}

func (r *reversion) readFrom(ctx context.Context, earlier *source.State) error {
	r.revision, r.time = earlier.Revision, timeOfState(ctx, earlier, r.At)
	kv, err := past.Get(ctx, earlier, r.Target.Key(), r.revision)
	if err != nil {
		return err
	}
	if kv == nil && !earlier.Coverage.Has(r.Target.Key()) {
		return fmt.Errorf("%s was not recorded at %s", r.name(), r.moment())
	}
	if kv == nil {
		return fmt.Errorf("%s did not exist at %s: choose a later time with --at", r.name(), r.moment())
	}
	r.then, err = registry.Decode(r.revealer(ctx, r.Target, earlier.Source)(ctx, r.Target.Object, *kv, r.revision).Value)
	if err != nil {
		return fmt.Errorf("%s at %s: %w", r.name(), r.moment(), err)
	}
	api, err := r.Clients.API()
	if err != nil {
		return err
	}
	if err := r.checkSource(ctx, earlier); err != nil {
		return err
	}
	r.cluster = &change.Cluster{Resource: api.Resource}
	r.now, r.client, err = api.ReadNow(ctx, r.then)
	if errors.Is(err, writer.ErrGone) {
		return command.WithHint(fmt.Errorf("%s: %w", r.name(), err), "bring it back: %s", r.withSource("undelete", objectArgs(r.Target.Object)...))
	}
	if err != nil && api.ServesOnlyOtherVersions(r.then.GroupVersionKind()) {
		return command.WithHint(fmt.Errorf("%s: %s", r.name(), reason.Of(reason.Unserved, r.then.GetAPIVersion())),
			setByHand, r.withSource("at", strconv.FormatInt(r.revision, 10)))
	}
	if err != nil {
		return fmt.Errorf("%s: %w", r.name(), err)
	}
	return nil
}

// reverted returns the object as revert writes it.
func (r *reversion) reverted(now *unstructured.Unstructured) *unstructured.Unstructured {
	wanted := change.RevertedTo(now, r.then)
	for _, name := range past.Counters() {
		if value, has := now.GetAnnotations()[name]; has {
			_ = unstructured.SetNestedField(wanted.Object, value, "metadata", "annotations", name)
		}
	}
	if r.changes {
		change.KeepState(now, wanted, now.GetUID() != r.then.GetUID())
	}
	return wanted
}

// leaveOut takes the fields that can't be changed back out of the earlier state. It returns why the API server refuses
// the whole state, or nil.
func (r *reversion) leaveOut(ctx context.Context) (refusal, err error) {
	r.leftOut = change.KeepState(r.now, r.then.DeepCopy(), r.now.GetUID() != r.then.GetUID())
	part, err := change.AcceptedPart(r.now, r.reverted(r.now), func(changed *unstructured.Unstructured) error {
		_, err := r.client.Update(ctx, changed, metav1.UpdateOptions{FieldManager: writer.FieldManager, DryRun: []string{metav1.DryRunAll}})
		return err
	})
	if err != nil {
		return nil, r.notChanged(err)
	}
	if part.Refusal != nil {
		then := change.RevertedTo(r.then, part.Object) // it keeps the UID and the owners of that time
		r.then, r.leftOut = then, append(r.leftOut, part.LeftOut...)
	}
	return part.Refusal, nil
}

// checkSource returns an error if the earlier state is another cluster's, unless the user insists.
func (r *reversion) checkSource(ctx context.Context, earlier *source.State) error {
	if r.Target.Name != "" {
		if err := checkRecorded(earlier.Coverage, r.Target); err != nil {
			return err
		}
	}
	api, err := r.Clients.API()
	if err != nil {
		return err
	}
	err = api.CheckSource(ctx, earlier, r.Target, earlier.Revision)
	r.foreign = errors.Is(err, planner.ErrOtherCluster)
	switch {
	case r.foreign && !r.changes:
		return command.WithHints(err, otherKubeconfig)
	case r.foreign && !r.OtherCluster:
		return refuseOther(err, revertAnyway)
	case !r.foreign && err != nil:
		return r.explainUnanswered(ctx, err)
	}
	return nil
}
