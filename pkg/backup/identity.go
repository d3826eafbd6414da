package backup

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// The key of the namespace kube-system is the API server's --etcd-prefix, followed by systemKey.
const usualPrefix, systemKey = "/registry/", "namespaces/kube-system"

// identity says which cluster an etcd is.
type identity struct {
	segment.Identity
	system namespace // zero if etcd has none, or it was not found
	// none means that etcd was searched, and has no namespace kube-system. empty means that it was never written to.
	none, empty bool
	revision    int64
}

// namespace is a key of the namespace kube-system. Unlike etcd's cluster ID, it stays the same after a restore, and
// differs in a cluster that is rebuilt at the same addresses.
type namespace struct {
	key, fingerprint string
	uid              string // empty if the value is encrypted
	created          int64
	denied           bool // this user may not read the key
}

// uidField finds metadata.uid in protobuf, where it is field 5 with 36 bytes, and in JSON.
var uidField = regexp.MustCompile(`(?:\x2a\x24|"uid":")([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})`)

func namespaceOf(kv *mvccpb.KeyValue) namespace {
	sum := sha256.Sum256(kv.Value)
	n := namespace{key: string(kv.Key), created: kv.CreateRevision, fingerprint: fmt.Sprintf("%d:%d:%x", kv.CreateRevision, kv.ModRevision, sum[:8])}
	if field := uidField.FindSubmatch(registry.Unpack(kv.Value)); field != nil {
		n.uid = string(field[1])
	}
	return n
}

// otherNamespace reports whether two fingerprints can't be of one key's history: it was created at another revision,
// or has another value at the same one.
func otherNamespace(a, b string) bool {
	x, y := strings.Split(a, ":"), strings.Split(b, ":")
	return len(x) == 3 && len(y) == 3 && (x[0] != y[0] || x[1] == y[1] && x[2] != y[2])
}

// document returns the identity as it is stored.
func (id identity) document() store.Identity {
	d := store.NewIdentity(id.Identity)
	d.Fingerprint = id.system.fingerprint
	return d
}

// owns returns store.ErrOtherCluster unless a timeline with that identity is of this cluster.
func (id identity) owns(archived store.Identity) error {
	err := store.SameCluster(archived.Segment(), id.Identity)
	switch own := id.system.fingerprint; {
	case own != "" && own == archived.Fingerprint && (id.KubeSystemUID == "" || archived.KubeSystemUID == ""):
		return nil
	case err == nil && (id.system.uid == "" || archived.KubeSystemUID == "") && otherNamespace(own, archived.Fingerprint):
		return fmt.Errorf("%w: it has another namespace kube-system than this etcd", store.ErrOtherCluster)
	}
	return err
}

// wiped reports whether etcd has lost the Kubernetes cluster that a timeline with that identity has.
func (id identity) wiped(archived store.Identity) bool {
	return id.none && (archived.Fingerprint != "" || id.empty && archived.KubeSystemUID != "")
}

// replacedBy reports whether a change creates the namespace kube-system of another cluster.
func (id identity) replacedBy(c segment.Change) bool {
	for _, e := range c.Events {
		var kv mvccpb.KeyValue
		if !bytes.Contains(e.Record, []byte(systemKey)) || proto.Unmarshal(e.Record, &kv) != nil || kv.Version != 1 {
			continue
		}
		n := namespaceOf(&kv)
		if n.key == id.system.key && n.created > id.system.created ||
			id.none && strings.HasSuffix(n.key, "/"+systemKey) && n.uid != "" && id.KubeSystemUID != "" && n.uid != id.KubeSystemUID {
			return true
		}
	}
	return false
}

// guard returns take, which ends the capture before the first change of another cluster.
func (id identity) guard(take func(segment.Record) error) func(segment.Record) error {
	return func(r segment.Record) error {
		if c, ok := r.(segment.Change); ok && id.replacedBy(c) {
			return fmt.Errorf("%w: revision %d creates a new namespace kube-system", ErrFork, c.Revision)
		}
		return take(r)
	}
}

// CheckCluster returns store.ErrOtherCluster if the archive or KubeSystemUID is of another cluster than the one in
// etcd, and an error if the writer would weaken the archive's protection. It writes nothing.
// TakeBase and Follow check that too.
func CheckCluster(ctx context.Context, options ArchiveOptions) error {
	id, err := originOf(&session{options: options}).identify(ctx)
	if err != nil {
		return err
	}
	timelines, _ := options.Archive.Timelines(ctx) // tipsOf returns the error
	a, hasTimeline := options.Archive, slices.ContainsFunc(timelines, func(t store.Timeline) bool { return id.owns(t.Identity) == nil })
	if hasTimeline {
		err = admit(ctx, a, id.owns)
	} else {
		var tips []*tip
		tips, _, err = tipsOf(ctx, a, id)
		hasTimeline = len(tips) > 0
	}
	if err == nil {
		err = admitCluster(ctx, a, id, hasTimeline)
	}
	if err != nil {
		return err
	}
	p, err := a.Policy(ctx)
	if err != nil {
		return err
	}
	return a.CheckWriter(ctx, p, id.document(), options.Settings)
}

// Identity says which cluster an etcd is, by the same facts as an archive does.
type Identity struct {
	ClusterID etcd.ID
	Revision  int64 // of the member that was asked
	// KubeSystemUID is that of the namespace kube-system. It is empty if the namespace is encrypted, and Fingerprint then
	// stands for it. Both are empty if it was not found.
	KubeSystemUID, Fingerprint string
	// NoNamespace means that etcd was searched to its end, and has no such namespace.
	NoNamespace bool
}

// Identify asks the first member that answers. If etcd has several clusters, it describes the one with the given UID, which
// may be empty.
func Identify(ctx context.Context, sources []etcd.Source, uid string) (Identity, error) {
	var failed []error
	for _, source := range sources {
		id, err := identifyMember(ctx, source.Client, uid, true)
		if err == nil {
			return Identity{etcd.ID(id.Cluster), id.revision, id.system.uid, id.system.fingerprint, id.none}, nil
		}
		failed = append(failed, Failure{source.Name, err})
	}
	return Identity{}, errors.Join(append([]error{ErrNoMember}, failed...)...)
}

// identify asks the members which cluster they are. It returns store.ErrOtherCluster if that is not the one with
// KubeSystemUID.
func identify(ctx context.Context, o ArchiveOptions) (identity, error) {
	var failed []error
	for _, source := range o.Sources {
		// Another etcd is that for events, which has no namespaces, or has those of a hosted cluster.
		isMain := o.Archive.ID().Etcd == "main"
		members, err := memberIDs(ctx, source.Client)
		var id identity
		if err == nil {
			id, err = identifyMember(ctx, source.Client, o.KubeSystemUID, isMain)
		}
		id.Members = members
		if isMain && id.system.denied && o.OnNotice != nil && o.Now != nil {
			o.OnNotice(Notice{Time: o.Now(), Warning: warning.Advisory(warning.State, "the namespace kube-system may not be read in etcd, "+
				"so a new cluster at the same addresses is not noticed")})
		}
		switch {
		case err != nil:
			failed = append(failed, fmt.Errorf("%s: %w", source.Name, err))
			continue
		case id.KubeSystemUID == "":
			id.KubeSystemUID = id.system.uid
		case isMain && id.system.uid != "" && id.system.uid != id.KubeSystemUID:
			return id, fmt.Errorf("%w: this backup was set up for a kube-system with the UID %s, and here it is %s", store.ErrOtherCluster, id.KubeSystemUID, id.system.uid)
		}
		return id, nil
	}
	return identity{}, fmt.Errorf("read etcd's cluster ID: %w", errors.Join(failed...))
}

// memberIDs returns the sorted member list. A gRPC proxy hides it.
func memberIDs(ctx context.Context, client *etcd.Client) (ids []segment.ID, err error) {
	ctx, cancel := context.WithTimeout(ctx, deadline.Scale(ctx, callTimeout))
	defer cancel()
	members, err := client.Members(ctx)
	for _, m := range members {
		ids = append(ids, segment.ID(m.ID))
	}
	slices.Sort(ids)
	return ids, err
}

func identifyMember(ctx context.Context, client *etcd.Client, uid string, search bool) (id identity, err error) {
	call, cancel := context.WithTimeout(ctx, deadline.Scale(ctx, callTimeout))
	defer cancel()
	status, err := client.Status(call)
	if err != nil {
		return id, err
	}
	id.KubeSystemUID, id.Cluster, id.empty = uid, segment.ID(status.ClusterID), status.Revision <= 1
	id.revision = status.Revision
	if id.system, err = readNamespace(ctx, client, usualPrefix); err != nil {
		return id, err
	}
	if n := id.system; !search || n.key != "" && (uid == "" || n.uid == "" || n.uid == uid) {
		return id, nil
	}
	prefix, err := findPrefix(ctx, client, uid)
	if err != nil { // a backup must not depend on a search that may be too slow, or forbidden
		id.none = errors.Is(err, past.ErrNoPrefix)
		return id, ctx.Err()
	}
	id.system, err = readNamespace(ctx, client, prefix)
	id.none = id.system.key == ""
	return id, err
}

// findPrefix returns the key prefix of the cluster in an etcd. Of several, it takes the one that has the UID, or may have it.
func findPrefix(ctx context.Context, client *etcd.Client, uid string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, deadline.Scale(ctx, 2*callTimeout))
	defer cancel()
	prefix, err := past.FindPrefix(ctx, past.Live{Client: client})
	several, ok := errors.AsType[*past.SeveralPrefixesError](err)
	if !ok || uid == "" {
		return prefix, err
	}
	for _, want := range []string{uid, ""} {
		if i := slices.IndexFunc(several.Tenants, func(t past.Tenant) bool { return t.UID == want }); i >= 0 {
			return several.Tenants[i].Prefix, nil
		}
	}
	return several.Tenants[0].Prefix, nil
}

// readNamespace returns no key if it doesn't exist, or this user may not read it.
func readNamespace(ctx context.Context, client *etcd.Client, prefix string) (namespace, error) {
	ctx, cancel := context.WithTimeout(ctx, deadline.Scale(ctx, callTimeout))
	defer cancel()
	found, err := client.Raw().Get(ctx, prefix+systemKey, clientv3.WithSerializable())
	if errors.Is(err, rpctypes.ErrPermissionDenied) || err == nil && len(found.Kvs) == 0 {
		return namespace{denied: err != nil}, nil
	}
	if err != nil {
		return namespace{}, fmt.Errorf("read the namespace kube-system: %w", err)
	}
	return namespaceOf(found.Kvs[0]), nil
}
