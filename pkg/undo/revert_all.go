package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/change"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/writer"
)

// PrepareRevertAll plans how the selected objects get the content that they had at a moment. A namespace stands for what is in it.
// The plan has only steps: it deletes nothing, and brings nothing back. The caller closes the job.
func PrepareRevertAll(ctx context.Context, o Options) (*Job, error) {
	o.Several = true
	u := newUndeleter(o)
	u.mode = writer.ModeThroughAPI
	r := &reversion{RevertOptions: RevertOptions{Env: u.Env, Target: u.Target, OtherCluster: u.OtherCluster}, changes: true}
	if err := r.checkOwner(ctx); err != nil {
		return nil, err
	}
	plan := &planner.Plan{Target: u.Target, ByRevision: u.At.Revision() > 0, Within: u.commonNamespace()}
	var steps []change.Step
	state, err := source.Open(ctx, u.Spec, u.At.Moment, func(state *source.State) (err error) {
		u.revision, plan.Revision, plan.At = state.Revision, state.Revision, timeOfState(ctx, state, u.At.Moment)
		u.recorded = state.Coverage
		if err := r.checkSource(ctx, state); err != nil {
			return err
		}
		steps, err = u.findChanged(ctx, state, plan)
		return err
	})
	if err != nil {
		return nil, err
	}
	if err := errors.Join(state.Close(), u.planSteps(ctx, plan, steps)); err != nil {
		return nil, err
	}
	plan.Unread = u.unreadTypes()
	if u.Names == nil || slices.ContainsFunc(u.Names, history.Name.IsNamespace) {
		u.warnOfFailures()
	}
	return &Job{Plan: plan, undeleter: u}, nil
}

// findChanged returns a step for each selected object that is not as it was. It gives the plan a note on those that are newer.
func (u *undeleter) findChanged(ctx context.Context, state *source.State, plan *planner.Plan) (steps []change.Step, err error) {
	if err := u.checkNames(ctx, state); err != nil {
		return nil, err
	}
	differences, err := findDifferences(ctx, state, u.Etcd, u.commonNamespace())
	if err != nil {
		return nil, err
	}
	differences = slices.DeleteFunc(differences, func(d Difference) bool { return d.StatusOnly })
	var earlier, later []past.Version
	for _, d := range differences {
		earlier, later = append(earlier, past.Version{Key: d.Key, Revision: state.Revision}), append(later, past.Version{Key: d.Key})
	}
	then, thenErr := past.GetAll(ctx, state.Source, earlier)
	now, nowErr := past.GetAll(ctx, u.Etcd, later)
	_, head, headErr := u.Etcd.Bounds(ctx)
	if err := errors.Join(thenErr, nowErr, headErr); err != nil {
		return nil, err
	}
	reveal, newer := u.revealer(ctx, u.Target, state.Source), planner.Note{Text: "created since then, and left as it is; undo deletes what an action has created"}
	revealNow := u.revealer(ctx, u.Target, u.Etcd)
	for i, d := range differences {
		if now[i] != nil && u.filter.Labels != nil {
			*now[i] = revealNow(ctx, d.Object, *now[i], head)
		}
		if then[i] == nil {
			if now[i] != nil && u.filter.HasChange(d.Object, *now[i], now[i]) {
				newer.Objects = append(newer.Objects, planner.Object{Object: d.Object})
			}
			continue
		}
		*then[i] = reveal(ctx, d.Object, *then[i], state.Revision)
		if u.filter.HasChange(d.Object, *then[i], now[i]) {
			steps = append(steps, change.StepTo(d.Object, *then[i], state.Revision))
		}
	}
	if len(newer.Objects) > 0 {
		plan.Notes = append(plan.Notes, newer)
	}
	if len(steps) == 0 {
		return nil, u.checkAny(ctx, state)
	}
	return steps, nil
}

// checkAny returns an error if no object was in the selection's namespace, or had its labels, because these are probably mistyped.
func (u *undeleter) checkAny(ctx context.Context, state *source.State) error {
	all, namespace := planner.Several(state.Prefix, nil), u.commonNamespace()
	if u.filter.Labels == nil && namespace == "" {
		return nil
	}
	inside := func(kv past.KeyValue) bool {
		o, ok := all.Parse(kv.Key)
		isInside := cmp.Or(namespace, o.Namespace) == o.Namespace || o == registry.Object{Resource: planner.NamespaceType, Name: namespace}
		return ok && all.Lasts(kv.Key) && isInside
	}
	for kv, err := range past.Select(ctx, state.Source, all.All(), state.Revision, inside) {
		if err != nil || u.filter.Labels == nil {
			return err
		}
		if meta, err := registry.Metadata(kv.Value); err == nil && u.filter.Labels.Matches(labels.Set(meta.Labels)) {
			return nil
		}
	}
	if u.filter.Labels == nil {
		return u.refuseUnknown("namespace "+namespace+" had no object", state.Revision)
	}
	return u.refuseUnknown(fmt.Sprintf("no object that can be read had the labels %s", u.filter.Labels), state.Revision)
}

// refuseUnknown returns the error for a selection that meant nothing at a revision.
func (u *undeleter) refuseUnknown(what string, revision int64) error {
	return command.WithHint(fmt.Errorf("%s at revision %d; nothing was changed", what, revision),
		"see what has changed since: %s", u.withSource("diff", "--at", strconv.FormatInt(revision, 10)))
}

// checkNames returns an error for a name that meant nothing at the earlier state, because it is probably mistyped. A manifest
// may have newer objects, but not only those.
func (u *undeleter) checkNames(ctx context.Context, state *source.State) error {
	for _, name := range u.Names {
		if err := u.unreadName(name); err != nil && len(u.Manifests) > 0 {
			continue
		} else if err != nil {
			return err
		}
		exists := name.Key != ""
		if exists && name.Name != "" {
			kv, err := past.Get(ctx, state.Source, name.Key, state.Revision)
			if err != nil {
				return err
			}
			exists = kv != nil
		}
		switch inManifest := len(u.Manifests) > 0; {
		case exists && inManifest:
			return nil
		case !exists && !inManifest:
			return u.refuseUnknown(name.String()+" did not exist", state.Revision)
		}
	}
	if len(u.Manifests) > 0 && len(u.Names) > 0 {
		return u.refuseUnknown("no object of the manifest, such as "+u.Names[0].String()+", existed", state.Revision)
	}
	return nil
}

// commonNamespace returns the only namespace that the selection's objects can be in, or "".
func (u *undeleter) commonNamespace() string {
	home := func(n history.Name) string {
		if n.IsNamespace() {
			return n.Name
		}
		return n.Namespace
	}
	if len(u.Names) == 0 {
		return u.Namespace
	}
	if slices.ContainsFunc(u.Names, func(n history.Name) bool { return home(n) != home(u.Names[0]) }) {
		return ""
	}
	return home(u.Names[0])
}
