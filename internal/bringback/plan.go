// Package bringback runs an undelete from its first plan to its last check. Package undelete has the single steps.
//
// A [Planner] makes the plan, and waits for a namespace that is still being deleted. [Run.Write] writes the objects in
// the right order, ahead of Kubernetes' garbage collector. [Run.Check] then watches them, and writes again what the
// collector has deleted. The package prints nothing: it reports an [Event].
package bringback

import (
	"context"
	"errors"

	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

// Planner plans how one target comes back.
type Planner struct {
	Target undelete.Target
	Etcd   undelete.Etcd // the running one
	// Then shows the target before its deletion: at Revision or, if that is 0, just before it.
	Then     past.Source
	Revision int64
	// Waited is set by [Planner.First] if the target was still being deleted.
	Waited *undelete.Waited
}

// Waiting is what it takes to wait for a namespace that is still being deleted.
type Waiting struct {
	Agree   func() error                         // asks whether to wait
	Say     func(string)                         // gets what is being waited for
	Volumes coreclient.PersistentVolumeInterface // nil without an API server
}

// First makes the first plan. If the target is a namespace that is still being deleted, it waits until that is gone.
// For other targets, or if waiting is nil, it returns [undelete.ErrTerminating] instead.
func (p *Planner) First(ctx context.Context, waiting *Waiting) (*undelete.Plan, error) {
	plan, err := p.plan(ctx, p.Revision)
	if err == nil && p.Target.Name != "" { // a plan for a given moment doesn't look at the deletion
		err = undelete.CheckTerminating(ctx, p.Etcd, p.Target)
	}
	if !errors.Is(err, undelete.ErrTerminating) || p.Target.Resource != "namespaces" || waiting == nil {
		return plan, err
	}
	source := past.Join(p.Then, p.Etcd, p.Revision)
	if p.Waited, err = undelete.AfterDeletion(ctx, source, p.Target, p.Revision, waiting.Volumes, waiting.Agree, waiting.Say); err != nil {
		return nil, err
	}
	return p.plan(ctx, p.Waited.Revision)
}

// plan plans what to bring back from revision.
func (p *Planner) plan(ctx context.Context, revision int64) (*undelete.Plan, error) {
	switch {
	case p.Waited != nil:
		return undelete.PlanFrom(ctx, p.Waited, p.Target, revision)
	case p.Target.Name == "":
		return undelete.PlanSelected(ctx, p.Then, p.Etcd, p.Target, p.Revision)
	}
	return undelete.PlanFrom(ctx, past.Join(p.Then, p.Etcd, p.Revision), p.Target, revision)
}
