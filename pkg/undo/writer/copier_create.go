package writer

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/apiwrite"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/change"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

// This file has the requests of a copier for one object.

// create gives an item its result. While the API server doesn't answer, it stays at this item.
func (c *copier) create(ctx context.Context, it *item) error {
	old, err := registry.Decode(it.Lost.Value)
	switch {
	case errors.Is(err, registry.ErrEncrypted):
		it.leave(reason.Encrypted)
	case err != nil:
		it.leave(reason.Undecodable, err.Error())
	case planner.IsFinishedJob(old):
		it.leave(reason.JobFinished)
	default:
		if it.firstSent.IsZero() {
			it.firstSent = time.Now()
		}
		return Retry(ctx, c.report.say, func() error {
			err := c.createOrFind(ctx, it, old)
			if apiwrite.IsUnanswered(err) || ctx.Err() != nil {
				clear(c.failing) // the failures were not about any type
				return fmt.Errorf("create %s: %w", it, errors.Join(err, ctx.Err()))
			}
			if err != nil {
				c.refuse(it, apiwrite.Conceal(err, old))
			}
			return nil
		})
	}
	return nil
}

func (c *copier) refuse(it *item, refusal error) {
	it.refusal, it.arrivedThen = refusal, c.arrived
	if meta.IsNoMatchError(refusal) {
		it.leave(reason.NoType)
	} else {
		it.leave(reason.Refused, refusal.Error())
	}
}

// errConnectionBreaks means that the API server answers other requests, so that waiting for it would not help.
var errConnectionBreaks = errors.New("the connection breaks each time that it is sent")

// createOrFind creates a copy. If that fails, the cluster decides: an object that has the name is compared, whoever has made it.
func (c *copier) createOrFind(ctx context.Context, it *item, old *unstructured.Unstructured) error {
	var client dynamic.ResourceInterface
	var made *unstructured.Unstructured
	refusal := repeat(ctx, c.failing, it.ResourceName(), func() (err error) {
		client, err = c.api.Resource(old.GroupVersionKind(), old.GetNamespace())
		if err == nil {
			made, err = c.createCopy(ctx, client, it, old.DeepCopy())
		}
		return err
	})
	if refusal == nil {
		return c.finish(ctx, client, it, made, old)
	}
	if client == nil {
		return refusal
	}
	there, err := client.Get(ctx, old.GetName(), metav1.GetOptions{})
	switch {
	case err == nil:
		return c.meet(ctx, client, it, there, old)
	case apiwrite.IsUnanswered(err):
		return err
	case apiwrite.IsUnanswered(refusal):
		return fmt.Errorf("%w: %s", errConnectionBreaks, refusal.Error())
	}
	return refusal
}

// repeat calls request again while it fails in a way that may pass. failing has since when each kind of request does so, so that
// many objects of a broken type don't take longer than one. A webhook is not waited for here: its Pod may come later in the plan.
func repeat(ctx context.Context, failing map[string]time.Time, kind string, request func() error) error {
	limit := LimitsOf(ctx).Passing
	for {
		err := request()
		if _, byWebhook := apiwrite.FailedWebhook(err); byWebhook || !apiwrite.MayPass(err) {
			delete(failing, kind)
			return err
		}
		if failing[kind].IsZero() {
			failing[kind] = time.Now()
		} else if time.Since(failing[kind]) > limit {
			return err
		}
		if deadline.Sleep(ctx, limit/20) != nil {
			return err
		}
	}
}

// createCopy gives an object its new owners, and a claim its volume, and creates it.
func (c *copier) createCopy(ctx context.Context, client dynamic.ResourceInterface, it *item, object *unstructured.Unstructured,
) (*unstructured.Unstructured, error) {
	if err := c.api.adopt(ctx, object, c.uids); err != nil {
		return nil, err
	}
	volume := registry.Object{Resource: planner.VolumeType, Name: planner.ClaimedVolume(object)}
	if it.Resource == planner.ClaimType && c.byName[volume] == nil { // a copy of the volume comes after its claim, and waits for it
		if err := c.api.release(ctx, object); apierrors.IsForbidden(err) && c.api.WithoutEtcd {
			it.left = &planner.Left{Object: it.Object, Reason: reason.Of(reason.VolumeNeedsAdmin), Volume: volume.Name}
		} else if err != nil {
			return nil, err
		}
	}
	made, err := apiwrite.Create(ctx, client, object, apiwrite.Options{WithStatus: it.IsCustom()})
	it.unsure = it.unsure || err == nil || apiwrite.MayPass(err)
	if err == nil && it.IsCustom() {
		it.dropped = droppedField(object, made)
	}
	return made, err
}

// droppedField returns the path of a field that was sent, and that the API server has not stored; or "". It drops those that a
// custom resource's schema lacks, and still answers with success.
func droppedField(sent, stored *unstructured.Unstructured) string {
	for _, field := range past.Compare(sent.Object, stored.Object) {
		elsewhere := strings.HasPrefix(field.Path, ".metadata") || strings.HasPrefix(field.Path, ".status")
		if field.Old != nil && field.New == nil && !elsewhere {
			return field.Path
		}
	}
	return ""
}

// finish records our copy. A custom resource gets its status at once, before its controller can act on an empty one for long.
func (c *copier) finish(ctx context.Context, client dynamic.ResourceInterface, it *item, made, old *unstructured.Unstructured) error {
	if it.IsCustom() {
		err := repeat(ctx, c.failing, it.ResourceName()+"/status", func() error { return apiwrite.RestoreStatus(ctx, client, made, old) })
		if apiwrite.IsUnanswered(err) {
			return err
		}
		it.noStatus = err
	}
	c.arrive(it, made)
	return nil
}

// arrive records the object that has an item's name.
func (c *copier) arrive(it *item, there *unstructured.Unstructured) {
	it.exists, it.now, c.uids[it.UID] = true, there.GetUID(), there.GetUID()
	c.arrived++
	if it.Resource == planner.DefinitionType {
		c.defined = append(c.defined, it.Object)
	}
}

// meet compares the object that has taken the name of a copy, unless that is the copy of a request whose answer was lost. The empty
// ServiceAccount that Kubernetes makes in a new namespace gets the content of the old one.
func (c *copier) meet(ctx context.Context, client dynamic.ResourceInterface, it *item, there, old *unstructured.Unstructured) error {
	managers := there.GetManagedFields()
	interrupted := it.IsCustom() && apiwrite.LacksStatus(there, old) // in an earlier command
	if interrupted || it.unsure && apiwrite.IsUnfinished(managers) {
		return c.finish(ctx, client, it, there, old)
	}
	if it.Resource == "serviceaccounts" && it.Name == "default" && len(managers) == 0 {
		wanted := change.RevertedTo(there, old)
		if equality.Semantic.DeepEqual(wanted, there) {
			return c.finish(ctx, client, it, there, old)
		}
		made, err := client.Update(ctx, wanted, metav1.UpdateOptions{FieldManager: FieldManager})
		if err != nil {
			it.unsure = it.unsure || apiwrite.MayPass(err)
			return err
		}
		return c.finish(ctx, client, it, made, old)
	}
	value, err := there.MarshalJSON()
	if err != nil {
		return err
	}
	left := it.CompareWithSuccessor(past.KeyValue{Value: value}, false)
	owesFields := apiwrite.IsUnfinished(managers) && apiwrite.HasTakenFields(apiwrite.FieldManager, there, old)
	if left.Reason.Code != reason.ExistsAgain || !owesFields { // or else it is the copy of an earlier command, which wrapUp completes
		it.left = &left
	}
	c.arrive(it, there)
	return nil
}
