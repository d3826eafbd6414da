package change

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/apiwrite"
)

// mostRehearsals is how many updates are tried in a dry run before a question. The others of their kind usually fare the same.
const mostRehearsals = 100

// PlanOptions configure [Cluster.Plan].
type PlanOptions struct {
	// Returning has the values of the deleted objects that come back before the steps run.
	Returning map[registry.Object][]byte
	// RehearseAll tries every update in a dry run, however many there are.
	RehearseAll bool
}

// Plan compares steps with the cluster, and returns those whose objects are not as wanted. It sends only reads and dry runs.
func (c *Cluster) Plan(ctx context.Context, steps []Step, o PlanOptions) ([]Step, error) {
	steps = slices.Clone(steps)
	open := where(pointers(steps), func(s *Step) bool { return !s.final })
	if err := c.read(ctx, open); err != nil {
		return nil, err
	}
	var rehearsals atomic.Int64
	err := each(ctx, where(open, func(s *Step) bool { return !s.stale }), func(ctx context.Context, s *Step) error {
		if value := o.Returning[s.Object.Object]; s.now == nil && value != nil {
			s.now, s.stale = value, true
			if registry.EncryptionKey(value) != "" { // the run reads it through the API server
				s.now = s.made
			}
		}
		if s.made == nil {
			s.made = s.now
		}
		d := s.decide()
		if s.Done && s.Verb == Update {
			wanted, _ := registry.Decode(s.wanted) // describe has checked it
			s.Done = !apiwrite.OwesFields(d.now, wanted)
		}
		if d.update != nil {
			s.Risk, s.LostClaim = c.RiskOfUpdate(ctx, d.now, d.update)
		}
		if d.update == nil || s.stale {
			return nil
		}
		if s.replaced || o.RehearseAll || rehearsals.Add(1) <= mostRehearsals {
			return c.rehearse(ctx, s, d)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	steps = slices.DeleteFunc(steps, func(s Step) bool { return s.Done })
	all := pointers(steps)
	if err := c.holdForOthers(ctx, all, all); err != nil {
		return nil, err
	}
	holdRecords(all, nil)
	holdHolders(all)
	return steps, c.findRisks(ctx, where(all, func(s *Step) bool { return s.Acts() && s.Verb != Update && !s.orphans }))
}

// rehearse tries an update in a dry run. If some fields can't change, it leaves them out, or replaces the object as the action has.
func (c *Cluster) rehearse(ctx context.Context, s *Step, d decision) error {
	part, first, err := c.acceptedPart(ctx, s, d)
	refused := part.Refusal != nil || apierrors.IsInvalid(first) // a later dry run may have failed
	switch {
	case apiwrite.IsUnanswered(first) || ctx.Err() != nil:
		return fmt.Errorf("try %s in a dry run: %w", s.Object, first)
	case refused && s.replaced && !s.holdsData():
		s.Verb = Replace
		s.decide()
	case part.Refusal != nil && err == nil:
		s.LeftOut = append(s.LeftOut, part.LeftOut...)
		if part.Object == d.now {
			s.finish()
		}
	case first != nil && !apierrors.IsConflict(first):
		s.Doubt = s.conceal(first).Error()
	case first == nil && s.acceptDefaults(d.update, part.answer):
		s.decide()
	}
	return nil
}

// acceptedPart returns how much of an update the API server takes, and its answer to the whole.
func (c *Cluster) acceptedPart(ctx context.Context, s *Step, d decision) (part Accepted, first, err error) {
	client, err := c.client(s.place())
	if err != nil {
		return part, err, err
	}
	var answer *unstructured.Unstructured
	part, err = AcceptedPart(d.now, d.update, func(changed *unstructured.Unstructured) error {
		got, err := apiwrite.Update(ctx, client, changed, apiwrite.Options{DryRun: true})
		if changed == d.update {
			answer, first = got, err
		}
		return err
	})
	part.answer = answer
	return part, first, err
}
