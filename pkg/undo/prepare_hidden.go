package undo

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/apiserver"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// This part of the package says what a plan lacks, and what differs, if the API server is read in place of etcd.

// hiddenEtcd is an etcd of which only the API server can be reached. [modeThroughAPI] writes no keys.
type hiddenEtcd struct{ *apiserver.Source }

var errHidden = errors.New("this needs access to etcd")

func (hiddenEtcd) Create(context.Context, []etcd.KeyValue) (int64, error) { return 0, errHidden }
func (hiddenEtcd) Rewrite(context.Context, etcd.KeyValue, int64) error    { return errHidden }

// notesOfCopies returns what follows for an object from being a copy.
func notesOfCopies(o Object) (texts []string) {
	switch {
	case o.Resource == crds:
		return []string{"its custom resources can be read only once it is back, and come back then; answer before etcd forgets them"}
	case o.Group != "":
		return nil
	}
	text, has := map[string]string{
		"services":        "keeps its addresses and its node ports, where those are still free",
		"serviceaccounts": "tokens of the old account are no longer valid",
		claimType:         "is bound to its old volume again, if that still exists and you may change it",
	}[o.Resource]
	if !has {
		return nil
	}
	return []string{text}
}

// noteHidden adds the notes on copies to a plan, and warns of what may belong to it and was not read.
func (u *undeleter) noteHidden(ctx context.Context, plan *Plan) error {
	plan.ByAPIServer = true
	plan.Objects = slices.DeleteFunc(plan.Objects, func(o Object) bool { return o.service != "" }) // an address comes with its Service
	for _, o := range plan.Objects {
		for _, text := range notesOfCopies(o) {
			plan.Notes = addNote(plan.Notes, o, text)
		}
	}
	for i, left := range plan.NewUID {
		if u.mayHaveUnseenOwner(left) {
			plan.NewUID[i].Reason = reason.Of(reason.OwnerUnseen, left.owners()[0].Kind, left.owners()[0].Name)
		}
	}
	if u.Several && u.Names == nil {
		plan.Unread = u.unreadTypes()
	}
	if u.Several || u.Target.Selector.Labels != nil && u.At.IsZero() {
		u.noteGaps(min(plan.kept.Revision, u.filter.Since), false)
	}
	unread, err := u.undefined(ctx, plan)
	for _, failure := range u.APIServer.Unread() {
		contained := failure.Namespaced && plan.Target.has(namespaces) && !apiserver.IsElsewhere(failure)
		if plan.Target.defines(failure.Type) || contained {
			unread = append(unread, failure.Type)
		}
	}
	beyond := plan.Target.hasNamespaceBeside(u.APIServer.Namespace())
	for _, confined := range u.APIServer.Confined() {
		if plan.Target.defines(confined) || beyond {
			unread = append(unread, confined)
		}
	}
	if len(unread) > 0 {
		u.User.Warn(warning.Shortfall("objects of these types may be missing, because they can't be read: %s", strings.Join(unread, ", ")))
	}
	return err
}

// unreadTypes returns the types that the API server doesn't list, Kubernetes' own first. If only one namespace is read, those
// without a namespace don't count.
func (u *undeleter) unreadTypes() []string {
	if u.APIServer == nil {
		return nil
	}
	var builtIn, custom []string
	for _, unread := range u.APIServer.Unread() {
		switch {
		case apiserver.IsElsewhere(unread), !unread.Namespaced && cmp.Or(u.Namespace, u.APIServer.Namespace()) != "":
		case strings.Contains(unread.Type, "."):
			custom = append(custom, unread.Type)
		case (Object{Object: registry.Object{Resource: unread.Type}}).holdsData(): // nothing else has their content
			builtIn = slices.Insert(builtIn, 0, unread.Type)
		default:
			builtIn = append(builtIn, unread.Type)
		}
	}
	return slices.Concat(builtIn, custom)
}

// mayHaveUnseenOwner reports whether an object that the plan takes for ownerless may have an owner of a type that is not read.
func (u *undeleter) mayHaveUnseenOwner(left Left) bool {
	return len(u.APIServer.Unread()) > 0 && (left.Reason.Code == reason.OwnerGone || left.Reason.Code == reason.OwnerUnseen)
}

// defines reports whether the target has the definition of a type.
func (t Target) defines(name string) bool {
	return t.Is(registry.Object{Group: definitionOf(registry.Object{}).Group, Resource: crds, Name: name})
}

// hasNamespaceBeside reports whether the target has a namespace of another name.
func (t Target) hasNamespaceBeside(name string) bool {
	for o := range t.chosen {
		if o.Group == "" && o.Resource == namespaces && o.Name != name {
			return true
		}
	}
	return false
}

// undefined returns the types that a plan's namespaces may have had, and whose definitions are gone and don't come back.
func (u *undeleter) undefined(ctx context.Context, plan *Plan) (types []string, err error) {
	if !plan.Target.has(namespaces) {
		return nil, nil
	}
	folder := registry.Key(u.Target.prefix, definitionOf(registry.Object{}).Group, registry.Object{Resource: crds})
	span := past.Span{From: folder, End: strings.TrimSuffix(folder, "/") + "0"} // the character after the slash
	for lost, err := range past.Gone(ctx, u.Etcd, span, plan.kept.Revision, plan.kept.Seen, func(string) bool { return true }) {
		if past.IsUnread(err) || errors.Is(err, past.ErrForgotten) {
			break
		}
		if err != nil {
			return nil, err
		}
		if o, _ := u.Target.parse(lost.Key); lost.Now == nil && !plan.dealsWith(o) {
			types = append(types, o.Name+" (its CRD was deleted)")
		}
	}
	return types, nil
}

// onlyAccepted returns a plan without the objects that the API server refuses in a dry run, and without those that need a
// refused namespace or definition.
func (a API) onlyAccepted(ctx context.Context, plan Plan) (*Plan, error) {
	plan.Notes = nil
	refused, err := a.rehearsePlan(ctx, &plan)
	isRefused := func(o Object) bool {
		needed := []registry.Object{o.Object, namespaceOf(o.Object), definitionOf(o.Object)}
		return slices.ContainsFunc(refused, func(left Left) bool { return slices.Contains(needed, left.Object.Object) })
	}
	plan.Objects = slices.DeleteFunc(slices.Clone(plan.Objects), isRefused)
	plan.NewUID = slices.DeleteFunc(slices.Clone(plan.NewUID), func(left Left) bool { return isRefused(left.Object) })
	return &plan, err
}

// refresh follows a question. etcd may have forgotten meanwhile what the API server has last shown as the present.
func (e *Env) refresh(ctx context.Context) error {
	if e.APIServer == nil {
		return nil
	}
	return e.APIServer.Refresh(ctx)
}

// noteGaps says of which types the API server has not shown all changes after a revision, and reports whether there are any.
// They are usual for busy types, so they are a shortfall only if they leave the user's question without an answer.
func (e *Env) noteGaps(after int64, unanswered bool) bool {
	if e.APIServer == nil {
		return false
	}
	types := e.APIServer.Gaps(after)
	const lost = "the API server has lost some changes of %s, so an object that existed only briefly may be missing"
	switch {
	case len(types) == 0:
		return false
	case unanswered:
		e.User.Warn(warning.Shortfall(lost, SomeTypes(types)))
	default:
		e.User.Warn(warning.Note(warning.Scope, lost, SomeTypes(types)))
	}
	return true
}

// SomeTypes returns the first few of some types, and how many more there are.
func SomeTypes(types []string) string {
	if len(types) <= FewNames+1 {
		return strings.Join(types, ", ")
	}
	return strings.Join(types[:FewNames], ", ") + " and " + etcd.Count(len(types)-FewNames, "more type")
}

// keepHint says how to keep the objects of a plan beyond etcd's history, without access to etcd. Only the user puts them on a disk.
func (u *undeleter) keepHint() command.Text {
	if u.APIServer == nil {
		return keepHistory
	}
	moment := "TIME"
	if u.before > 0 {
		moment = strconv.FormatInt(u.before, 10)
	}
	return command.Textf("etcd forgets what was deleted after 5 to 10 minutes; to save what you need with kubectl, open a shell in that moment now: %s",
		u.withEtcd("at", moment))
}

// unlessUnread returns nil for a type that the user may not read. The API server then judges the copy that needs it.
func unlessUnread(err error) error {
	if past.IsUnread(err) {
		return nil
	}
	return err
}

// claimedVolumes returns the volumes of the claims that a deletion removes, for a user who may not see their reclaim policies.
func (w *heldDeletion) claimedVolumes() (names []string) {
	for _, kv := range w.values {
		if o, _ := w.target.parse(kv.Key); o.Group != "" || o.Resource != claimType {
			continue
		}
		if claim, err := registry.Decode(kv.Value); err == nil && claimedVolume(claim) != "" {
			names = append(names, claimedVolume(claim))
		}
	}
	return names
}
