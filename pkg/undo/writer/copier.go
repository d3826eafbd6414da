package writer

import (
	"context"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/apiwrite"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

// copier creates copies through the API server, with new UIDs. It remembers what became of each object, so it never sends one
// again that is back. An object that is refused stops only those that need it.
type copier struct {
	api    API
	plan   *planner.Plan // has what else comes back
	report reporter

	items    []*item // in the order in which they are sent
	byName   map[registry.Object]*item
	byUID    map[types.UID]*item // by the UID of the original
	releases map[string][]*item  // what Helm has installed, and the newest record, by release

	uids    map[types.UID]types.UID // from those of the originals to those of their successors
	arrived int                     // how often an object was found to exist, after a creation or after a refusal
	defined []planner.Object        // the new definitions that the API servers may not serve yet
	failing map[string]time.Time    // since when the requests of each kind have failed in a way that may pass
	took    time.Duration

	awaitedServers bool // the Pods behind the plan's guards have had their time to start
	announced      bool // the user knows that a webhook is waited for
}

// item is an object of a [copier], and what became of it.
type item struct {
	planner.Object
	sent     bool          // it has a result, or is about to get one
	reopened bool          // it had one before
	left     *planner.Left // why it is not back as it was, or not by our write
	exists   bool          // an object has its name
	now      types.UID     // of that object

	unsure    bool   // one of our requests may have created it
	noStatus  error  // why the copy lacks its status
	dropped   string // a field that the copy lacks
	wrappedUp bool

	refusal     error     // the last one, while it doesn't exist
	firstSent   time.Time // since the user last asked for a try
	arrivedThen int       // the copier's count at the last refusal
}

// isCopy reports whether the object that has the name is our copy.
func (it *item) isCopy() bool {
	return it.exists && (it.left == nil || it.left.Reason.Code == reason.VolumeNeedsAdmin)
}

// hasFailed reports whether the object is missing, and may come back with another try.
func (it *item) hasFailed() bool { return it.left != nil && it.left.Reason.IsNotCreated() }

func (it *item) leave(why reason.Code, details ...string) {
	it.left = &planner.Left{Object: it.Object, Reason: reason.Of(why, details...)}
}

// reopen lets the next pass send the object again.
func (it *item) reopen() {
	*it = item{Object: it.Object, unsure: it.unsure, firstSent: it.firstSent, reopened: true}
}

func newCopier(api API, plan *planner.Plan, report reporter) *copier {
	return &copier{
		api: api, plan: plan, report: report,
		byName: map[registry.Object]*item{}, byUID: map[types.UID]*item{}, releases: map[string][]*item{},
		uids: map[types.UID]types.UID{}, failing: map[string]time.Time{},
	}
}

// add adds the objects that the copier doesn't have yet.
func (c *copier) add(objects ...planner.Object) {
	for _, o := range objects {
		if c.byName[o.Object] != nil {
			continue
		}
		it := &item{Object: o}
		c.items, c.byName[o.Object] = append(c.items, it), it
		if o.UID != "" {
			c.byUID[o.UID] = it
		}
		if release := history.InstalledBy(o.Meta); release != "" {
			c.releases[release] = append(c.releases[release], it)
		}
		if release, version := history.RecordOf(o.Object); version > 0 && !slices.ContainsFunc(c.releases[release], (*item).IsRecord) {
			c.releases[release] = append(c.releases[release], it)
		}
	}
}

// skip gives an object the result that a later plan has for it, unless it was sent. If it was refused and exists by now, the next
// pass compares it, and sends what has waited for it.
func (c *copier) skip(left planner.Left) {
	c.add(left.Object)
	switch it := c.byName[left.Object.Object]; {
	case !it.sent && !it.reopened:
		it.sent, it.left = true, &left
	case it.refusal != nil && left.Reason.HasSuccessor():
		c.reopen([]*item{it})
	}
}

// send creates copies of the objects that it doesn't have yet. It sends a refused object again as long as there is hope. The error
// is that of ctx: if the API server doesn't answer, send waits for it.
func (c *copier) send(ctx context.Context, objects []planner.Object) error {
	began := time.Now()
	defer func() { c.took += time.Since(began) }()
	c.add(objects...)
	for {
		if err := c.pass(ctx); err != nil {
			return err
		}
		again, waits := c.worthAnotherTry(ctx)
		if len(again) == 0 {
			c.wrapUp(ctx)
			return nil
		}
		if waits {
			if err := deadline.Sleep(ctx, LimitsOf(ctx).Passing/10); err != nil {
				return err
			}
		}
		c.reopen(again)
	}
}

// sendAgain sends all that has failed once more, with new patience.
func (c *copier) sendAgain(ctx context.Context) error {
	failed := slices.DeleteFunc(slices.Clone(c.items), func(it *item) bool { return it.refusal == nil })
	for _, it := range failed {
		it.firstSent = time.Time{}
	}
	clear(c.failing)
	c.reopen(failed)
	return c.send(ctx, nil)
}

// reopen lets the next pass send refused objects again, and all that waits for others.
func (c *copier) reopen(refused []*item) {
	if slices.ContainsFunc(refused, func(it *item) bool { return it.left.Reason.Code == reason.NoType }) {
		c.api.Mapper.Reset()
	}
	for _, it := range refused {
		it.reopen()
	}
	for _, it := range c.items {
		if it.left != nil && it.left.Reason.IsWaiting() {
			it.reopen()
		}
	}
}

// pass sends each object that has no result.
func (c *copier) pass(ctx context.Context) error {
	for _, it := range c.items {
		if it.IsGuard() && !c.awaitedServers {
			c.awaitedServers = true
			if !slices.ContainsFunc(c.items, func(other *item) bool { return other.hasFailed() || !other.sent && len(other.Owners()) > 0 }) {
				c.wrapUp(ctx) // a webhook without a Pod would refuse these writes
			}
			_, guards := partition(inCopyOrder(c.plan), func(o planner.Object) bool { return o.IsGuard() })
			awaitServers(ctx, c.plan, c.api.isServed, guards, c.report)
		}
		if err := c.sendInTurn(ctx, it); err != nil {
			return err
		}
	}
	return c.awaitDefinitions(ctx)
}

// sendInTurn sends an object after all that it needs. If one of those has failed, the object waits for it.
func (c *copier) sendInTurn(ctx context.Context, it *item) error {
	if it.sent {
		return nil
	}
	it.sent = true // so that objects which own each other end the recursion
	release, _ := history.RecordOf(it.Object.Object)
	for _, needs := range []struct {
		items   []*item
		without reason.Code
	}{{c.needs(it), reason.NeedsMissing}, {c.releases[release], reason.ReleaseIncomplete}} {
		for _, needed := range needs.items {
			if err := c.sendInTurn(ctx, needed); err != nil {
				return err
			}
			if needed.hasFailed() {
				it.leave(needs.without, needed.String())
				return nil
			}
		}
	}
	if it.Resource != planner.DefinitionType { // one wait for all
		if err := c.awaitDefinitions(ctx); err != nil {
			return err
		}
	}
	return c.create(ctx, it)
}

// needs returns an object's namespace, definition and owners, as far as they get copies too.
func (c *copier) needs(it *item) []*item {
	needed := []*item{c.byName[planner.NamespaceOf(it.Object.Object)], c.byName[planner.DefinitionOf(it.Object.Object)]}
	for _, owner := range it.Owners() {
		needed = append(needed, c.byUID[owner.UID])
	}
	return slices.DeleteFunc(needed, func(other *item) bool { return other == nil })
}

// awaitDefinitions waits until the new definitions are served. If one never is, only its custom resources fail.
func (c *copier) awaitDefinitions(ctx context.Context) error {
	if len(c.defined) > 0 {
		_ = c.api.Servers.awaitServing(ctx, c.defined)
		c.defined = nil
		c.api.Mapper.Reset()
	}
	return ctx.Err()
}

// worthAnotherTry returns the refused objects that may be accepted now, because others have come back since. If there are none,
// it returns those for which it is worth waiting.
func (c *copier) worthAnotherTry(ctx context.Context) (again []*item, waits bool) {
	var later []*item
	for _, it := range c.items {
		switch {
		case it.refusal == nil:
		case it.arrivedThen < c.arrived:
			again = append(again, it)
		case time.Since(it.firstSent) < c.patienceFor(ctx, it):
			later = append(later, it)
		}
	}
	if len(again) > 0 {
		return again, false
	}
	if i := slices.IndexFunc(later, c.awaitsWebhook); i >= 0 && !c.announced {
		c.announced = true
		c.report.announce("waiting up to 2 minutes for the webhook that checks " + later[i].String())
	}
	return later, true
}

// patienceFor returns for how long a refused object is sent again.
func (c *copier) patienceFor(ctx context.Context, it *item) time.Duration {
	hasController := it.Meta != nil && metav1.GetControllerOf(it.Meta) != nil // which may create it, although the user may not
	newQuota := strings.Contains(it.refusal.Error(), "status unknown for quota")
	mayPass := apiwrite.MayPass(it.refusal) || apierrors.IsAlreadyExists(it.refusal)
	switch {
	case c.awaitsWebhook(it):
		return LimitsOf(ctx).Webhook
	case hasController, newQuota, mayPass:
		return LimitsOf(ctx).Passing
	}
	return 0
}

// awaitsWebhook reports whether an object was refused because a webhook is down, and something has come back that may serve it. The
// API server doesn't always say in which namespace the webhook is, and few users may read its configuration.
func (c *copier) awaitsWebhook(it *item) bool {
	namespace, failed := apiwrite.FailedWebhook(it.refusal)
	mayServe := func(o planner.Object) bool {
		if copied := c.byName[o.Object]; copied != nil && !copied.exists {
			return false
		}
		if namespace != "" {
			return o.Namespace == namespace
		}
		return slices.Contains([]string{"services", "deployments", "statefulsets", "daemonsets"}, o.Resource)
	}
	return failed && (slices.ContainsFunc(c.plan.Objects, mayServe) || slices.ContainsFunc(planner.ObjectsOf(c.plan.NewUID), mayServe))
}

// outcome returns what became of the objects so far.
func (c *copier) outcome() Outcome {
	done := Outcome{Took: c.took}
	for _, it := range c.items {
		if it.left != nil {
			done.Conflict = append(done.Conflict, *it.left)
		}
		if it.isCopy() {
			done.Written++
		}
	}
	return done
}

// refused returns the objects that the API server has refused.
func (c *copier) refused() (refused []planner.Left) {
	for _, it := range c.items {
		if it.refusal != nil {
			refused = append(refused, *it.left)
		}
	}
	return refused
}
