package apiserver

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// RecordOptions say what a [Recorder] reads.
type RecordOptions struct {
	Namespace string   // the only one; empty for all, and the cluster-scoped types
	LeaveOut  []string // types, by their plural, their kind, or their name with the group
	// OnlyThese ends the list of the archive's earlier writer. Otherwise both count.
	OnlyThese bool
}

// Recorder reads all objects and their changes for an archive. It needs only the rights list and watch, and keeps no values.
// record_base.go has the full backups, record_watch.go the changes of one type, and record_order.go brings all types into one order.
type Recorder struct {
	options RecordOptions
	source  *Source
	server  []byte // identifies the cluster if its namespace kube-system can't be read
	sizes   seenSizes
}

// ForbiddenError means that the user may not list some types, although the whole cluster is to be recorded.
type ForbiddenError struct{ Types []string }

func (e *ForbiddenError) Error() string {
	const few = 4
	more := ""
	if len(e.Types) > few {
		more = fmt.Sprintf(" and %d more", len(e.Types)-few)
	}
	return "you may not list and watch " + strings.Join(e.Types[:min(len(e.Types), few)], ", ") + more
}

// UnknownTypeError means that a name is probably mistyped.
type UnknownTypeError struct{ Type string }

func (e *UnknownTypeError) Error() string {
	return fmt.Sprintf("the API server has no type %q", e.Type)
}

// TypeNames returns the names with their groups, for names as in [RecordOptions.LeaveOut]. Errors are [*UnknownTypeError] and the API server's.
func TypeNames(ctx context.Context, config *rest.Config, given []string) (names []string, err error) {
	s, err := newSource(config, Options{OneState: true})
	if err != nil {
		return nil, err
	}
	all, _, err := s.discover(ctx)
	if err != nil {
		return nil, err
	}
	for _, name := range given {
		name, before := strings.TrimSpace(name), len(names)
		for _, t := range all {
			if t.isNamed(name) {
				names = append(names, t.resource.GroupResource().String())
			}
		}
		if len(names) == before {
			return nil, &UnknownTypeError{name}
		}
	}
	return names, nil
}

// OpenRecorder checks that the types can be read. Errors are [*ForbiddenError] and the API server's.
func OpenRecorder(ctx context.Context, config *rest.Config, o RecordOptions) (*Recorder, error) {
	config = rest.CopyConfig(config)
	config.Timeout, config.WarningHandler = 0, rest.NoWarnings{} // watches last, and deprecated types are recorded too
	loaded := rest.CopyConfig(config)                            // client-go renews only the certificates that stay files
	if err := rest.LoadTLSFiles(loaded); err != nil {
		return nil, fmt.Errorf("read the kubeconfig's certificates: %w", err)
	}
	s, err := newSource(config, Options{Namespace: o.Namespace, Within: o.Namespace, OneState: true})
	if err != nil {
		return nil, err
	}
	r := &Recorder{options: o, source: s, server: loaded.CAData}
	if len(r.server) == 0 {
		r.server = []byte(config.Host)
	}
	all, _, err := s.discover(ctx)
	if err != nil {
		return nil, err
	}
	if err := r.checkRights(ctx, slices.DeleteFunc(all, func(t *table) bool { return !r.wants(t) || r.excludes(t) })); err != nil {
		return r, err
	}
	return r, r.checkNamespace(ctx)
}

// checkNamespace refuses a namespace that doesn't exist. For a user who may not list namespaces, checkRights has done that.
func (r *Recorder) checkNamespace(ctx context.Context) error {
	if r.options.Namespace == "" {
		return nil
	}
	uid, err := r.namespaceUID(ctx, r.options.Namespace)
	if err == nil && uid == "" {
		return fmt.Errorf("the cluster has no namespace %q", r.options.Namespace)
	}
	if apierrors.IsForbidden(err) {
		return nil
	}
	return err
}

// namespaceUID returns "" if the namespace doesn't exist.
func (r *Recorder) namespaceUID(ctx context.Context, name string) (uid string, err error) {
	err = r.source.request(ctx, func(ctx context.Context) error {
		options := metav1.ListOptions{FieldSelector: scope{name: name}.selector()}
		list, err := r.source.names.Resource(schema.GroupVersionResource{Version: "v1", Resource: "namespaces"}).List(ctx, options)
		if err == nil && len(list.Items) > 0 {
			uid = string(list.Items[0].UID)
		}
		return err
	})
	return uid, err
}

// checkRights chooses the table whose revisions count. One Role rarely allows every type, so a namespace needs only some.
func (r *Recorder) checkRights(ctx context.Context, tables []*table) (err error) {
	r.source.reference, err = firstReadable(ctx, slices.DeleteFunc(slices.Clone(tables), func(t *table) bool { return t.scope.name != "" }))
	if err == nil {
		err = r.probe(ctx, tables)
	}
	if err != nil && !apierrors.IsForbidden(err) {
		return err
	}
	refusal := &ForbiddenError{}
	for _, t := range tables {
		if failure := t.unread.Load(); failure != nil && apierrors.IsForbidden(failure) {
			refusal.Types = append(refusal.Types, t.name())
		}
	}
	if none := err != nil || len(followed(tables)) == 0; none || r.options.Namespace == "" && len(refusal.Types) > 0 {
		return refusal
	}
	return nil
}

// probe leaves out the tables that can't be listed, or may not be watched.
func (r *Recorder) probe(ctx context.Context, tables []*table) error {
	if err := r.source.probeAll(ctx, tables); err != nil {
		return err
	}
	return each(ctx, followed(tables), func(ctx context.Context, t *table) error {
		options := watchFrom(t.probed, false)
		options.FieldSelector = t.scope.selector()
		changes, err := r.source.names.Resource(t.resource).Namespace(t.scope.namespace).Watch(ctx, options)
		if err == nil {
			changes.Stop()
		} else if apierrors.IsForbidden(err) {
			t.leaveOut(err)
		}
		return ctx.Err()
	})
}

// wants reports whether a type belongs into a recording. With one namespace, that object itself does too.
func (r *Recorder) wants(t *table) bool {
	if r.options.Namespace != "" && t.folder == namespaces {
		t.scope.name = r.options.Namespace
		return true
	}
	onlyNoise := t.transient() || t.name() == "componentstatuses"
	return !onlyNoise && (t.namespaced || r.options.Namespace == "")
}

func (r *Recorder) excludes(t *table) bool { return slices.ContainsFunc(r.options.LeaveOut, t.isNamed) }

func (t *table) isNamed(name string) bool {
	return slices.Contains([]string{t.resource.Resource, strings.ToLower(t.kind), t.resource.GroupResource().String()}, strings.ToLower(name))
}

// types returns the tables that can be read now, and what is left out. It doesn't probe those that known accepts.
func (r *Recorder) types(ctx context.Context, known func(*table) bool) (tables []*table, leftOut []past.LeftOut, err error) {
	all, silent, err := r.source.discover(ctx)
	if err != nil {
		return nil, nil, err
	}
	all = slices.DeleteFunc(all, func(t *table) bool { return !r.wants(t) })
	unknown := slices.DeleteFunc(slices.Clone(all), func(t *table) bool { return r.excludes(t) || known(t) })
	if len(unknown) > 0 {
		if err := r.source.probeAll(ctx, unknown); err != nil {
			return nil, nil, err
		}
	}
	for _, t := range all {
		switch failure := t.unread.Load(); {
		case r.excludes(t):
			leftOut = append(leftOut, t.leftOut(nil))
		case failure != nil && apierrors.IsNotFound(failure): // its definition has just gone
		case failure != nil:
			leftOut = append(leftOut, r.leftOutBy(t, failure.Err))
		default:
			tables = append(tables, t)
		}
	}
	for _, group := range silent { // only an aggregated API server can fail to name its types
		version, _ := schema.ParseGroupVersion(strings.TrimPrefix(group.Type, typesOf)) // discover has made the text
		leftOut = append(leftOut, past.LeftOut{Type: group.Type, Keys: Prefix + version.Group + "/", Elsewhere: true})
	}
	return tables, leftOut, nil
}

// leftOutBy describes a type that can't be read. That is a failure unless the cause lasts.
func (r *Recorder) leftOutBy(t *table, cause error) past.LeftOut {
	if r.options.Namespace != "" && apierrors.IsForbidden(cause) {
		cause = nil
	}
	return t.leftOut(cause)
}

func (t *table) leftOut(cause error) past.LeftOut {
	l := past.LeftOut{Type: t.name(), Keys: t.folder, Namespaced: t.namespaced, Elsewhere: errors.Is(cause, errElsewhere)}
	if cause != nil && !l.Elsewhere {
		l.Failure = cause.Error()
	}
	return l
}

// KeepLeavingOut adds the types that an earlier writer has left out, and returns those that are new. Nothing else may run meanwhile.
func (r *Recorder) KeepLeavingOut(earlier []string) (added []string) {
	if !r.options.OnlyThese {
		added = slices.DeleteFunc(slices.Clone(earlier), func(name string) bool { return slices.Contains(r.options.LeaveOut, name) })
		r.options.LeaveOut = slices.Concat(r.options.LeaveOut, added)
	}
	return added
}

// Namespace returns the only one that is recorded, or "".
func (r *Recorder) Namespace() string { return r.options.Namespace }

// Head returns the present revision.
func (r *Recorder) Head(ctx context.Context) (segment.Revision, error) {
	head, err := r.source.reference.revision(ctx, 0)
	return segment.Revision(head), err
}

// Identify returns what tells the cluster from others. Its ID is a hash of the UID of the namespace kube-system, or else of the API
// server's certificate authority or address.
func (r *Recorder) Identify(ctx context.Context) (id segment.Identity, err error) {
	id.KubeSystemUID, err = r.namespaceUID(ctx, metav1.NamespaceSystem)
	if err != nil && !apierrors.IsForbidden(err) {
		return id, fmt.Errorf("read the namespace kube-system: %w", err)
	}
	sum := fnv.New64a()
	if id.KubeSystemUID != "" {
		sum.Write([]byte(id.KubeSystemUID))
	} else {
		sum.Write(r.server)
	}
	id.Cluster = segment.ID(sum.Sum64() | 1)
	id.Members = []segment.ID{id.Cluster}
	return id, nil
}

// clusterTime converts a time to the API server's clock, which dates the objects. Its answers show that only to the second.
func (r *Recorder) clusterTime(own time.Time) time.Time {
	if ahead := r.source.Ahead(); ahead.Abs() > 3*time.Second {
		return own.Add(ahead)
	}
	return own
}
