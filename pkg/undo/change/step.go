package change

import (
	"cmp"
	"errors"
	"maps"
	"reflect"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/apiwrite"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

// Verb says what a step does.
type Verb string

// The verbs.
const (
	Update  Verb = "update"
	Replace Verb = "replace" // delete the object and create the earlier one, because some of its fields can't change
	Delete  Verb = "delete"
)

// Step takes back what was done to one object.
type Step struct {
	history.Object
	Verb Verb `json:"verb"`
	// Fields are those that change back, from their present values. They have no values of Secrets.
	Fields  []past.Field `json:"fields,omitempty"`
	LeftOut []string     `json:"leftOut,omitempty"` // the paths of those that can't
	// Reason is why the object is left as it is. It is zero if the step can run, or has worked.
	Reason reason.Reason `json:"reason,omitzero"`
	// Risk names the data that the object's deletion may destroy. Such a step needs a consent of its own.
	Risk string `json:"risk,omitempty"`
	// LostClaim is a deleted claim whose name the step would give to a new, empty one. It is zero if there is none.
	LostClaim registry.Object `json:"lostClaim,omitzero"`
	// Doubt is what the API server has answered to a dry run, if that has failed. Another step may remove the cause.
	Doubt    string `json:"doubt,omitempty"`
	Revision int64  `json:"revision"` // at which the object was as it is wanted
	Done     bool   `json:"done"`     // it is as wanted

	kind schema.GroupVersionKind
	// These are stored values. wanted is the earlier one, and nil for a deletion. made is what the action has left, or else what
	// the plan has shown. now is nil if the object doesn't exist.
	wanted, made, now []byte
	stale             bool // now has to be read again

	final    bool             // Reason doesn't depend on the object's present state
	replaced bool             // the action has deleted the object and created another
	later    []*history.Write // by others, since the action
	clients  []string         // those of the action
	orphans  bool             // older objects belong to it, so its replacement keeps what it owns
	unseen   bool             // it may hold objects of types that can't be listed
	removed  removed
	release  string // the Helm release that has installed it, as NAMESPACE/NAME
	asked    bool   // its deletion was requested, perhaps without an answer
	sent     bool   // one of our requests may have changed the object
}

// unknownClient stands for a client whose write shows no name.
const unknownClient = "somebody"

// StepFor returns the step that takes back some writes of an object. It reports false if they need none: either they have
// left nothing, or they have only deleted the object, and package planner brings it back.
func StepFor(life history.Life) (Step, bool) {
	first, last := life.Writes[0], life.Writes[len(life.Writes)-1]
	s := Step{Object: life.Object, Verb: Update, Revision: first.Revision - 1, wanted: first.Before.Value, made: last.After.Value}
	s.later, s.orphans = life.Later, life.Adopted != registry.Object{}
	for _, w := range life.Writes {
		if !slices.Contains(s.clients, w.Client) {
			s.clients = append(s.clients, w.Client)
		}
		s.removed.add(w.Before.Value, w.After.Value)
	}
	deletion := slices.IndexFunc(life.Writes, func(w *history.Write) bool { return w.Verb == history.Deleted })
	switch {
	case life.IsOutdated():
		s.block(reason.Outdated)
	case !life.Exists() && (!life.Existed() || deletion == 0):
		return s, false
	case !life.Existed():
		s.Verb = Delete
	case deletion < 0:
		s.joinChanges(life.Writes)
	case life.Exists():
		s.replaced = true
		s.removed.add(s.wanted, s.made)
	default:
		s.joinChanges(life.Writes[:deletion])
	}
	s.describe()
	if life.Foreign != nil && s.Verb == Delete {
		s.block(reason.HoldsOthers, life.Foreign.String())
	}
	if s.orphans && s.Verb == Delete {
		s.block(reason.HoldsOthers, life.Adopted.String())
	}
	return s, true
}

// StepTo returns the step that gives an object the content that it had at a revision, whatever has happened since.
func StepTo(o registry.Object, then past.KeyValue, revision int64) Step {
	s := Step{Object: history.Object{Object: o}, Verb: Update, Revision: revision, wanted: then.Value}
	s.describe()
	return s
}

func (s *Step) block(why reason.Code, details ...string) {
	if !s.final {
		s.Reason, s.final = reason.Of(why, details...), true
	}
}

// HoldReplacements leaves the objects that kubectl replace seems to have created, if the earlier changes of their types are
// forgotten. It may have deleted other objects first, and then the undo would leave neither.
func HoldReplacements(steps []Step, forgotten []string) {
	for _, s := range pointers(steps) {
		if s.Verb == Delete && slices.Contains(s.clients, "kubectl-replace") && slices.Contains(forgotten, s.ResourceName()) {
			s.block(reason.MayReplace)
		}
	}
}

// describe fills in what the stored values show.
func (s *Step) describe() {
	for _, value := range [][]byte{s.made, s.wanted} {
		if value == nil {
			continue
		}
		meta, err := registry.Metadata(value)
		switch {
		case errors.Is(err, registry.ErrEncrypted):
			s.block(reason.Encrypted)
		case err != nil:
			s.block(reason.Undecodable, err.Error())
		default:
			s.Kind, s.kind, s.release = meta.Kind, meta.GroupVersionKind(), cmp.Or(history.InstalledBy(meta), s.release)
		}
	}
	if s.Resource == definitionType {
		s.kind.Version = "v1" // etcd has v1beta1, which is not served
	}
	if earlier, err := registry.Metadata(s.wanted); err == nil && s.isRecord() && strings.HasPrefix(earlier.Labels["status"], "pending-") {
		s.block(reason.ReleaseCut)
	}
}

// joinChanges sets the two values of the step from several changes. What others have written between those is in both.
func (s *Step) joinChanges(changes []*history.Write) {
	s.made = changes[len(changes)-1].After.Value
	adjoining := true
	for i, w := range changes[1:] {
		adjoining = adjoining && w.Before.ModRevision == changes[i].Revision
	}
	first, err := registry.Decode(s.wanted)
	if adjoining || err != nil {
		return
	}
	wanted := contentOf(s.made)
	for _, w := range slices.Backward(changes) {
		before, after := contentOf(w.Before.Value), contentOf(w.After.Value)
		if before == nil || after == nil || wanted == nil {
			s.block(reason.Encrypted)
			return
		}
		var conflicts []string
		wanted, conflicts = takeBack(before, after, wanted)
		if len(conflicts) > 0 {
			s.block(reason.ChangedLater, s.editorOf(conflicts[0]), conflicts[0])
		}
	}
	s.wanted, _ = withContent(first, wanted).MarshalJSON() // it was decoded from such a value
}

// contentOf returns the content of a stored object, or nil if that can't be read.
func contentOf(value []byte) tree {
	object, err := registry.Decode(value)
	if err != nil {
		return nil
	}
	return past.Content(object)
}

// withContent returns a copy of an object that has another content.
func withContent(object *unstructured.Unstructured, content tree) *unstructured.Unstructured {
	changed, own := &unstructured.Unstructured{Object: runtime.DeepCopyJSON(content)}, object.DeepCopy()
	labels, annotations := changed.GetLabels(), map[string]string{}
	for name, value := range own.GetAnnotations() {
		if slices.Contains(past.Counters(), name) {
			annotations[name] = value
		}
	}
	maps.Copy(annotations, changed.GetAnnotations())
	if len(annotations) == 0 {
		annotations = nil
	}
	for _, name := range []string{"apiVersion", "metadata", "status"} {
		if value, has := own.Object[name]; has {
			changed.Object[name] = value
		}
	}
	changed.SetLabels(labels)
	changed.SetAnnotations(annotations)
	return changed
}

// decision is what a step has to do with the object as it is now.
type decision struct {
	now    *unstructured.Unstructured // nil if it doesn't exist
	update *unstructured.Unstructured // nil if its content stays
	remove bool
}

// decide compares the step with the object as it was last read, and sets what follows from that.
func (s *Step) decide() (d decision) {
	if s.final {
		return d
	}
	s.Reason, s.Done = reason.Reason{}, false
	if s.now != nil {
		d.now, _ = registry.Decode(s.now) // an API server has sent it
	}
	switch {
	case s.Verb == Delete:
		d.remove = s.decideDeletion(d.now)
	case d.now == nil:
		s.Reason = reason.Of(reason.DeletedLater)
	case d.now.GetDeletionTimestamp() != nil:
		s.Reason = beingDeleted(d.now)
	case s.Verb == Replace && s.sent:
		s.Done = true
	case s.Verb == Replace:
		d.remove = s.decideDeletion(d.now)
	default:
		d.update = s.decideUpdate(d.now)
	}
	return d
}

func beingDeleted(now *unstructured.Unstructured) reason.Reason {
	if finalizers := now.GetFinalizers(); len(finalizers) > 0 {
		return reason.Of(reason.BeingDeleted, "the finalizer "+strings.Join(finalizers, ", "))
	}
	return reason.Of(reason.BeingDeleted, "Kubernetes")
}

// decideDeletion reports whether the object can be deleted: it has the UID that the action created, and no later edit.
func (s *Step) decideDeletion(now *unstructured.Unstructured) bool {
	made, _ := registry.Decode(s.made) // describe has checked it
	switch {
	case now == nil:
		s.Done = true
	case now.GetUID() != made.GetUID() && s.sent:
		s.Reason = reason.Of(reason.CreatedAgain)
	case now.GetUID() != made.GetUID():
		s.Reason = reason.Of(reason.CreatedLater)
	case now.GetDeletionTimestamp() != nil:
		s.Reason = beingDeleted(now)
	case s.editor(made, now) != "" && !reflect.DeepEqual(past.Content(made), past.Content(now)):
		s.Reason = reason.Of(reason.WrittenLater, s.editor(made, now))
	default:
		return true
	}
	return false
}

// editor returns a client, other than Kubernetes itself, that has written the object since the action. It is empty if there is none.
func (s *Step) editor(made, now *unstructured.Unstructured) string {
	for i, w := range slices.Backward(s.later) {
		if w.Client != apiwrite.FieldManager || i == 0 {
			return cmp.Or(w.Client, unknownClient)
		}
	}
	editors := past.Editors(made.GetManagedFields(), now.GetManagedFields())
	if i := slices.IndexFunc(editors, func(e metav1.ManagedFieldsEntry) bool {
		return e.Subresource != "status" && !past.IsSystemClient(e.Manager)
	}); i >= 0 {
		return editors[i].Manager
	}
	return ""
}

// finish ends a step that has nothing more to write.
func (s *Step) finish() {
	s.Done = len(s.LeftOut) == 0
	if !s.Done {
		s.Reason = reason.Of(reason.Unchangeable, strings.Join(s.LeftOut, ", "))
	}
}

// Acts reports whether the step changes the cluster.
func (s *Step) Acts() bool { return !s.Done && s.Reason.Code == 0 }

// IsPartlyDone reports whether the step has changed back some fields, and has left out others.
func (s *Step) IsPartlyDone() bool { return s.sent && s.Reason.Code == reason.Unchangeable }

// conceal returns an answer of the API server without the values of the step's object, if that is a Secret.
func (s *Step) conceal(answer error) error {
	var objects []*unstructured.Unstructured
	for _, value := range [][]byte{s.wanted, s.made, s.now} {
		if object, err := registry.Decode(value); err == nil {
			objects = append(objects, object)
		}
	}
	return apiwrite.Conceal(answer, objects...)
}

// Redoer returns the tool that would do again what the step takes back, and the command that pauses it. Both are empty if
// there is none.
func (s *Step) Redoer() (tool string, pause []string) {
	mayBeTool := slices.ContainsFunc(s.clients, func(client string) bool {
		return client == "" || strings.HasPrefix(client, "argocd") || slices.Contains([]string{"kustomize-controller", "helm-controller"}, client)
	})
	meta, err := registry.Metadata(s.now)
	if err != nil || len(s.clients) > 0 && !mayBeTool {
		return "", nil
	}
	labels := map[string]string{}
	if slices.ContainsFunc(s.clients, func(client string) bool { return strings.HasPrefix(client, "argocd") }) {
		labels["argocd.argoproj.io/instance"] = meta.Labels["app.kubernetes.io/instance"] // the default before Argo CD 3; charts set it too
	}
	maps.Copy(labels, meta.Labels)
	return registry.PauseGitOps(labels, meta.Annotations)
}
