package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/apiserver"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// This part of the package says what a plan lacks, and what differs, if the API server is read in place of etcd.

// hiddenEtcd is an etcd of which only the API server can be reached. [ModeThroughAPI] writes no keys.
type hiddenEtcd struct{ *apiserver.Source }

var errHidden = errors.New("this needs access to etcd")

func (hiddenEtcd) Create(context.Context, []etcd.KeyValue) (int64, error) { return 0, errHidden }

func (hiddenEtcd) Rewrite(context.Context, etcd.KeyValue, int64) error { return errHidden }

// notesOfCopies returns what follows for an object from being a copy.
func (u *undeleter) notesOfCopies(o planner.Object) (texts []string) {
	switch {
	case o.Resource == planner.DefinitionType && u.running:
		return []string{"its custom resources can be read only once it is back, and come back then; answer before etcd forgets them"}
	case o.Group != "":
		return nil
	}
	text, has := map[string]string{
		"services":        "keeps its addresses and its node ports, where those are still free",
		"serviceaccounts": "tokens of the old account are no longer valid",
		planner.ClaimType: "is bound to its old volume again, if that still exists and you may change it",
	}[o.Resource]
	if !has {
		return nil
	}
	return []string{text}
}

// noteHidden adds the notes on copies to a plan, and warns of what may belong to it and was not read.
func (u *undeleter) noteHidden(ctx context.Context, plan *planner.Plan) error {
	if plan.OtherCluster && !u.ThroughAPI {
		return planner.ErrOtherCluster
	}
	plan.ByAPIServer = true
	plan.Objects = slices.DeleteFunc(plan.Objects, func(o planner.Object) bool { return o.ServiceKey != "" }) // an address comes with its Service
	for _, o := range plan.Objects {
		for _, text := range u.notesOfCopies(o) {
			plan.Notes = planner.AddNote(plan.Notes, o, text)
		}
	}
	for i, left := range plan.NewUID {
		if left.Reason.LacksOwner() && len(u.APIServer.Unread()) > 0 {
			plan.NewUID[i].Reason = reason.Of(reason.OwnerUnseen, left.Owners()[0].Kind, left.Owners()[0].Name)
		}
	}
	if u.Several && u.Names == nil {
		plan.Unread = u.unreadTypes()
	}
	u.noteReach(plan)
	unread, err := u.undefined(ctx, plan)
	for _, name := range u.filter.Names {
		if failure := u.unreadName(name); failure != nil {
			unread = append(unread, failure.Type)
		}
	}
	var failed, elsewhere []string
	for _, failure := range u.APIServer.Unread() {
		_, group, _ := strings.Cut(failure.Type, ".")
		if failure.Namespaced && apiserver.IsElsewhere(failure) && registry.IsCustomGroup(group) {
			elsewhere = append(elsewhere, failure.Type)
		}
		contained := failure.Namespaced && plan.Target.Has(planner.NamespaceType) && !apiserver.IsElsewhere(failure)
		if plan.Target.Defines(failure.Type) || contained {
			unread = append(unread, failure.Type)
		} else if !isLasting(failure) || apiserver.IsPartitioned(failure) {
			failed = append(failed, failure.Type)
		}
	}
	noteAggregated(plan, elsewhere)
	if len(failed) > 0 && plan.Unread != nil { // the user has asked for all of a period
		unread = append(unread, failed...)
	} else if len(failed) > 0 {
		text := "the API server fails to list " + SomeTypes(failed) + ", so dependents among them may be missing; -v shows why"
		plan.Notes = append(plan.Notes, planner.Note{Text: text})
	}
	if namespace := u.APIServer.Namespace(); namespace != "" && u.Names == nil && u.Several {
		plan.Notes = append(plan.Notes, planner.Note{Text: "only namespace " + namespace + " is read; -n chooses another"})
	}
	beyond := plan.Target.HasNamespaceBeside(u.APIServer.Namespace())
	for _, confined := range u.APIServer.Confined() {
		if plan.Target.Defines(confined) || beyond {
			unread = append(unread, confined)
		}
	}
	if len(unread) > 0 {
		u.User.Warn(warning.Shortfall("objects of these types may be missing, because they can't be read: %s",
			strings.Join(slices.Compact(slices.Sorted(slices.Values(unread))), ", ")))
	}
	return err
}

// noteAggregated lets the plan for a namespace name the types of other API servers. Many of those only show objects of other types.
func noteAggregated(plan *planner.Plan, types []string) {
	if len(types) > 0 && plan.Target.Has(planner.NamespaceType) {
		plan.Notes = append(plan.Notes, planner.Note{Text: "an aggregated API server has " + SomeTypes(types) + ", so those don't come back"})
	}
}

// isLasting reports whether a type is unread for a reason that another try doesn't change.
func isLasting(unread *past.UnreadError) bool {
	return apierrors.IsForbidden(unread) || apiserver.IsElsewhere(unread) || apiserver.IsPartitioned(unread)
}

// readsAPIServer reports whether the API server is the past, and not only the present.
func (u *undeleter) readsAPIServer() bool { return u.APIServer != nil && u.running }

// onlyCached reports whether etcd has already forgotten the plan's objects, and the watch cache has shown them.
func (u *undeleter) onlyCached() bool {
	return u.readsAPIServer() && u.before > 0 && u.before < u.APIServer.Compacted()
}

// unreadName returns why the API server doesn't show the objects of a name, or nil.
func (u *undeleter) unreadName(name history.Name) *past.UnreadError {
	if u.APIServer == nil || name.Key == "" {
		return nil
	}
	failure, _ := errors.AsType[*past.UnreadError](u.APIServer.Readable(name.Key))
	return failure
}

// explainUnread replaces the error that no deletion was found, if the user has named a type that can't be read.
func (u *undeleter) explainUnread(cause error) error {
	for _, name := range u.filter.Names {
		if failure := u.unreadName(name); failure != nil && errors.Is(cause, past.ErrNotDeleted) {
			return failure
		}
	}
	return cause
}

// noteReach says which changes since the plan's deletions the API server has lost. Gaps are usual for busy types. Types that
// don't reach back at all are a shortfall if the user has asked for all of a period or of a namespace.
func (u *undeleter) noteReach(plan *planner.Plan) {
	if !u.running {
		return
	}
	after := min(plan.Input.Revision, cmp.Or(u.filter.MaybeSince, u.filter.Since, math.MaxInt64)-1)
	if u.filter.Since == after+1 && u.filter.Since == u.APIServer.Compacted() { // the period is all of the history, as a hint suggests
		after++
	}
	if gaps := u.APIServer.Gaps(after); len(gaps) > 0 && (u.Several || u.Target.Selector.Labels != nil) {
		plan.Notes = append(plan.Notes, planner.Note{Text: DescribeGaps(gaps)})
	}
	const lost = "the API server has forgotten the changes of %s from that time, so objects of these types may be missing"
	switch types, period := u.APIServer.Forgotten(after, u.namespacesAsked()...), u.Several && u.Names == nil; {
	case len(types) == 0:
	case period || plan.Target.Has(planner.NamespaceType):
		u.User.Warn(warning.Shortfall(lost, SomeTypes(types)))
	default:
		plan.Notes = append(plan.Notes, planner.Note{Text: fmt.Sprintf(lost, SomeTypes(types))})
	}
	if plan.Target.Has(planner.DefinitionType) && u.onlyCached() {
		u.User.Warn(warning.Shortfall("custom resources stay deleted, because the API server has dropped them with their CRD, and etcd has forgotten them"))
	}
}

// namespacesAsked returns the namespaces of the action that an ID names, or else that of -n. It is empty if all count.
func (u *undeleter) namespacesAsked() (namespaces []string) {
	if u.ID != "" && u.selected != nil {
		for _, life := range u.selected.Lives {
			namespaces = append(namespaces, life.Namespace)
		}
		return slices.Compact(slices.Sorted(slices.Values(namespaces)))
	}
	if u.Namespace != "" {
		return []string{u.Namespace}
	}
	return nil
}

// limitToAPIServer lets a list say how far the API server's answer reaches. A gap is a shortfall only if it leaves the user's
// question without an answer.
func (u *undeleter) limitToAPIServer(list *Deletions) {
	if u.recorded != nil {
		list.Namespace, list.Gaps = u.recorded.Namespace, u.recorded.Gaps
		list.Partial = list.Partial || len(list.Gaps) > 0
		return
	}
	if u.APIServer == nil {
		return
	}
	list.Namespace = u.APIServer.Namespace()
	if !u.running {
		return
	}
	list.Gaps = u.APIServer.Gaps(list.From)
	list.Partial = list.Partial || len(list.Gaps) > 0
	if len(list.Gaps) > 0 && u.isUnanswered(list) {
		u.User.Warn(warning.Shortfall("%s", DescribeGaps(list.Gaps)))
	}
	reach := u.APIServer.Reach()
	if !list.Now.IsZero() { // an earlier revision has no time
		reach = max(reach, u.deletions.Start())
	}
	if reach > list.From {
		list.Earliest, list.From, list.Begin = list.From, reach, u.deletions.TimeOf(reach)
	}
}

// DescribeGaps says what it means that the API server has not shown all changes of some types.
func DescribeGaps(types []string) string {
	if slices.Contains(types, source.AllTypes) {
		return "the recording was interrupted, so an object that existed only briefly may be missing"
	}
	return "the API server has lost some changes of " + SomeTypes(types) + ", so an object that existed only briefly may be missing"
}

// unreadTypes returns the types that the API server doesn't list, Kubernetes' own first. If only one namespace is read, those
// without a namespace don't count.
func (u *undeleter) unreadTypes() []string { return u.unreadIn(u.Namespace, u.recorded) }

// unreadIn includes the types that a recording lacks. recorded may be nil.
func (e *Env) unreadIn(namespace string, recorded *past.Coverage) []string {
	builtIn := recorded.Unread(namespace != "")
	if e.APIServer == nil {
		return builtIn
	}
	var custom []string
	for _, unread := range e.APIServer.Unread() {
		switch {
		case slices.Contains(builtIn, unread.Type):
		case apiserver.IsElsewhere(unread), !unread.Namespaced && cmp.Or(namespace, e.APIServer.Namespace()) != "":
		case strings.Contains(unread.Type, "."):
			custom = append(custom, unread.Type)
		case (planner.Object{Object: registry.Object{Resource: unread.Type}}).HoldsData(): // nothing else has their content
			builtIn = slices.Insert(builtIn, 0, unread.Type)
		default:
			builtIn = append(builtIn, unread.Type)
		}
	}
	return slices.Concat(builtIn, custom)
}

// undefined returns the types that a plan's namespaces may have had, and whose definitions are gone and don't come back.
func (u *undeleter) undefined(ctx context.Context, plan *planner.Plan) (types []string, err error) {
	if !plan.Target.Has(planner.NamespaceType) || !u.running { // a backup has such objects, and the plan names them
		return nil, nil
	}
	folder := registry.Key(u.Target.Prefix(), planner.DefinitionOf(registry.Object{}).Group, registry.Object{Resource: planner.DefinitionType})
	span := past.Span{From: folder, End: strings.TrimSuffix(folder, "/") + "0"} // the character after the slash
	for lost, err := range past.Gone(ctx, u.Etcd, span, plan.Input.Revision, plan.Input.Seen, func(string) bool { return true }) {
		if past.IsUnread(err) || errors.Is(err, past.ErrForgotten) {
			break
		}
		if err != nil {
			return nil, err
		}
		if o, _ := u.Target.Parse(lost.Key); lost.Now == nil && !plan.DealsWith(o) {
			types = append(types, o.Name+" (its CRD was deleted)")
		}
	}
	return types, nil
}

// refresh follows a question. etcd may have forgotten meanwhile what the API server has last shown as the present.
func (e *Env) refresh(ctx context.Context) error {
	if e.APIServer == nil {
		return nil
	}
	return e.APIServer.Refresh(ctx)
}

// SomeTypes returns the first few of some types, and how many more there are.
func SomeTypes(types []string) string {
	if len(types) <= planner.FewNames+1 {
		return strings.Join(types, ", ")
	}
	return strings.Join(types[:planner.FewNames], ", ") + " and " + etcd.Count(len(types)-planner.FewNames, "more type")
}

// keepHint says how to keep the objects of a plan beyond etcd's history, without access to etcd. Only the user puts them on a disk.
func (u *undeleter) keepHint() command.Text {
	if u.APIServer == nil {
		return keepHistory
	}
	if u.onlyCached() {
		return command.Textf("only the API server's memory has what was deleted, until it restarts or has 100 newer changes of that type; bring it back soon")
	}
	moment := "TIME"
	if u.before > 0 {
		moment = strconv.FormatInt(u.before, 10)
	}
	return command.Textf("etcd forgets what was deleted after 5 to 10 minutes; to save what you need with kubectl, open a shell in that moment now: %s",
		u.withEtcd("at", moment))
}
