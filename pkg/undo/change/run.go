package change

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/apiwrite"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

// phase is when a step runs. Those of one phase run side by side.
type phase int

const (
	clearing        phase = iota // deletions of what may refuse the other writes, or has what a deleted object needs back
	settings                     // updates of what workloads read
	workloads                    // other updates
	customResources              // their deletions, while their operators still run
	deletions                    // other deletions
	guards                       // updates of webhooks, policies and Endpoints, which may need all the rest
	newRecords                   // the deletion of Helm's records
	oldRecords                   // their updates
	holders                      // deletions of what holds data, or gives the user's own rights
)

// glance is how often a run looks whether deletions have ended.
const glance = 500 * time.Millisecond

// RunOptions configure [NewRunner].
type RunOptions struct {
	// Returning has the types of the deleted objects that come back between [Runner.Clear] and [Runner.Run].
	Returning map[string]bool
	// DeletesData allows the steps that have a risk.
	DeletesData bool
	// Grace is how long a deletion may take.
	Grace time.Duration
}

// Runner carries out the steps of a plan. Its methods return an error only if the API server doesn't answer, or ctx ends.
type Runner struct {
	RunOptions
	cluster *Cluster
	steps   []Step
	planned []*Step // those that were to act
}

// NewRunner returns the runner for the steps of [Cluster.Plan]. It changes only its own copies of them.
func NewRunner(c *Cluster, steps []Step, o RunOptions) *Runner {
	r := &Runner{RunOptions: o, cluster: c, steps: slices.Clone(steps)}
	for _, s := range where(pointers(r.steps), (*Step).Acts) {
		if s.Risk != "" && !o.DeletesData {
			s.block(reason.NeedsConsent)
			continue
		}
		r.planned = append(r.planned, s)
	}
	return r
}

func (r *Runner) phaseOf(s *Step) phase {
	admits := strings.HasPrefix(s.Resource, "validating") || strings.HasPrefix(s.Resource, "mutating")
	isGuard := s.Resource == "apiservices" || s.Group == "" && admits
	limits, exclusive := s.is("resourcequotas", "limitranges"), s.is("services", "ingress", "ingresses") && r.Returning[s.Resource]
	grants := s.is("roles", "rolebindings", "clusterroles", "clusterrolebindings")
	switch deletes := s.Verb == Delete; {
	case s.isRecord() && deletes:
		return newRecords
	case s.isRecord():
		return oldRecords
	case deletes && (isGuard || limits), deletes && exclusive:
		return clearing
	case deletes && (s.holdsData() || grants):
		return holders
	case deletes && s.Group != "":
		return customResources
	case deletes:
		return deletions
	case isGuard, s.is("endpoints"):
		return guards
	case limits, grants, s.holdsData(), s.is("configmaps", "secrets", "serviceaccounts"):
		return settings
	}
	return workloads
}

// Clear runs the steps that have to come before deleted objects return.
func (r *Runner) Clear(ctx context.Context) error { return r.runPhases(ctx, clearing, clearing) }

// Run runs the steps that are not done. missing has an object for each Helm release that has not come back whole.
func (r *Runner) Run(ctx context.Context, missing map[string]registry.Object) error {
	if err := r.runPhases(ctx, clearing, guards); err != nil {
		return err
	}
	refused := where(r.planned, func(s *Step) bool { return s.Reason.Code == reason.Refused })
	if err := each(ctx, refused, r.carryOut); err != nil { // a later step may have removed the cause
		return err
	}
	for _, s := range where(r.planned, func(s *Step) bool { return s.Reason.Code == reason.ReleaseHeld }) {
		s.Reason = reason.Reason{}
	}
	for _, next := range []phase{newRecords, oldRecords, holders} {
		due := where(r.planned, func(s *Step) bool { return r.phaseOf(s) == next })
		if err := r.cluster.holdForOthers(ctx, due, pointers(r.steps)); err != nil { // somebody may have added to them since the plan
			return err
		}
		holdRecords(pointers(r.steps), missing)
		holdHolders(pointers(r.steps))
		if err := r.runPhases(ctx, next, next); err != nil {
			return err
		}
	}
	return nil
}

func (r *Runner) runPhases(ctx context.Context, first, last phase) error {
	for p := first; p <= last; p++ {
		due := where(r.planned, func(s *Step) bool {
			awaited := s.Reason.Code == reason.DeletedLater // it may have come back since
			s.stale = s.stale || awaited
			return r.phaseOf(s) == p && (s.Acts() || awaited)
		})
		if err := each(ctx, due, r.carryOut); err != nil {
			return err
		}
		if p == customResources {
			if err := r.awaitDeletions(ctx, due); err != nil {
				return err
			}
		}
	}
	return nil
}

// carryOut decides a step again with the object as it is, and writes it unless that has changed meanwhile.
func (r *Runner) carryOut(ctx context.Context, s *Step) error {
	return s.attempt(ctx, func() error {
		if s.stale {
			if err := r.cluster.get(ctx, s); err != nil {
				return err
			}
		}
		d := s.decide()
		if s.Verb == Replace && s.asked && d.now == nil { // the last try has deleted it
			return r.create(ctx, s)
		}
		if d.now == nil || s.Reason.Code != 0 {
			return nil
		}
		client, err := r.cluster.client(s.place())
		if err != nil {
			return err
		}
		s.stale = true
		if d.remove {
			return r.remove(ctx, client, s, d.now)
		}
		return r.update(ctx, client, s, d)
	})
}

// update writes the content, or as much of it as can change, and gives the fields their earlier managers.
func (r *Runner) update(ctx context.Context, client dynamic.ResourceInterface, s *Step, d decision) (err error) {
	written := d.now
	if d.update != nil {
		s.takeOver(d.update)
		written, err = apiwrite.Update(ctx, client, d.update, apiwrite.Options{})
		if err == nil {
			s.acceptDefaults(d.update, written)
		}
	}
	if apierrors.IsInvalid(err) {
		written, err = r.updatePart(ctx, client, s, d, err)
	}
	if err != nil {
		return err
	}
	s.sent = true
	if err := s.giveBack(ctx, client, written); err != nil {
		return err
	}
	s.finish()
	if !s.Done {
		s.final = true
	}
	return nil
}

func (r *Runner) updatePart(ctx context.Context, client dynamic.ResourceInterface, s *Step, d decision, refusal error) (*unstructured.Unstructured, error) {
	part, _, err := r.cluster.acceptedPart(ctx, s, d)
	switch {
	case err != nil:
		return nil, err
	case part.Refusal == nil, reflect.DeepEqual(past.Content(part.Object), past.Content(d.now)):
		return nil, refusal
	}
	s.LeftOut = append(s.LeftOut, part.LeftOut...)
	return apiwrite.Update(ctx, client, part.Object, apiwrite.Options{})
}

// takeOver lets an update take the fields from the action's clients that they have gained.
func (s *Step) takeOver(update *unstructured.Unstructured) {
	wanted, _ := registry.Decode(s.wanted) // describe has checked both
	made, _ := registry.Decode(s.made)
	apiwrite.TakeOver(update, wanted, made, s.clients)
}

func (s *Step) giveBack(ctx context.Context, client dynamic.ResourceInterface, now *unstructured.Unstructured) error {
	wanted, err := registry.Decode(s.wanted)
	if err == nil {
		err = apiwrite.GiveBackFields(ctx, client, apiwrite.FieldManager, now, wanted)
	}
	if apierrors.IsNotFound(err) { // the check finds that
		return nil
	}
	return err
}

// remove deletes the object as it was read. For [Replace] it then creates the earlier one.
func (r *Runner) remove(ctx context.Context, client dynamic.ResourceInterface, s *Step, now *unstructured.Unstructured) (err error) {
	policy := metav1.DeletePropagationBackground
	if s.orphans {
		policy = metav1.DeletePropagationOrphan
	}
	now, err = apiwrite.MarkUndone(ctx, client, now)
	if err != nil {
		return err
	}
	s.asked = true
	err = client.Delete(ctx, s.Name, metav1.DeleteOptions{
		Preconditions:     &metav1.Preconditions{UID: new(now.GetUID()), ResourceVersion: new(now.GetResourceVersion())},
		PropagationPolicy: &policy,
	})
	if err != nil && !apierrors.IsNotFound(err) {
		return err
	}
	s.sent = true
	if s.Verb == Delete {
		s.Done = true
		return nil
	}
	if err := r.awaitDeletions(ctx, []*Step{s}); err != nil || s.now != nil {
		s.decide()
		return err
	}
	return r.create(ctx, s)
}

func (r *Runner) create(ctx context.Context, s *Step) error {
	wanted, decodeErr := registry.Decode(s.wanted)
	client, err := r.cluster.client(s.place())
	if err := errors.Join(decodeErr, err); err != nil {
		return err
	}
	s.stale = true
	made, err := apiwrite.Create(ctx, client, wanted, apiwrite.Options{})
	if err != nil {
		return err
	}
	s.Reason, s.Done, s.sent = reason.Reason{}, true, true
	return s.giveBack(ctx, client, made)
}

// awaitDeletions waits for a while until the objects that some steps have deleted are gone.
func (r *Runner) awaitDeletions(ctx context.Context, steps []*Step) error {
	steps = where(steps, func(s *Step) bool { return s.sent && s.Verb != Update })
	for end := time.Now().Add(r.Grace); ; {
		if err := r.cluster.read(ctx, steps); err != nil {
			return err
		}
		steps = where(steps, func(s *Step) bool {
			now, err := registry.Metadata(s.now)
			return err == nil && now.DeletionTimestamp != nil
		})
		if len(steps) == 0 || time.Now().After(end) {
			return nil
		}
		if err := deadline.Sleep(ctx, glance); err != nil {
			return err
		}
	}
}

// Check reads the objects again once their deletions have ended, and lets that decide the result.
func (r *Runner) Check(ctx context.Context) error {
	done := where(r.planned, func(s *Step) bool { return s.Done && !s.final })
	if err := r.awaitDeletions(ctx, where(done, func(s *Step) bool { return s.Verb == Delete })); err != nil {
		return err
	}
	if err := r.cluster.read(ctx, where(done, func(s *Step) bool { return s.Verb != Delete })); err != nil {
		return err
	}
	return each(ctx, where(done, func(s *Step) bool { return !s.stale }), func(_ context.Context, s *Step) error {
		shown := s.Fields
		d := s.decide()
		switch {
		case d.update != nil && len(s.Fields) > 0:
			s.Reason = reason.Of(reason.ChangedAgain, s.Fields[0].Path)
		case d.update != nil, d.remove:
			s.Reason = reason.Of(reason.ChangedAgain, "it")
		}
		s.Fields = shown
		return nil
	})
}

// Steps returns the steps with what became of them.
func (r *Runner) Steps() []Step {
	steps := slices.Clone(r.steps)
	for _, s := range where(pointers(steps), (*Step).Acts) {
		s.Reason = reason.Of(reason.NotReached)
	}
	return steps
}
