package rebuild

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"iter"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// backup is the data that files have to fit.
type backup struct {
	data      past.Source
	prefix    string
	resources []*resource // in the order of their keys
	encrypted int
	views     map[string]*view // by the text of the encryption config, which most sets share
}

// resource says how the objects of a resource are stored.
type resource struct {
	name      schema.GroupResource // as in keys: built-in resources have no group
	plain     string               // the key of an object that is not encrypted; "" if there is none
	encrypted past.Span            // around all encrypted objects; empty if there is none
}

// readBackup reads every value once, and keeps none.
func readBackup(ctx context.Context, data past.Source) (*backup, error) {
	b := &backup{data: data, views: map[string]*view{}}
	var err error
	b.prefix, err = past.FindPrefix(ctx, data)
	if several, ok := errors.AsType[*past.SeveralPrefixesError](err); ok {
		b.prefix, err = several.Newest(ctx, data), nil
	}
	if errors.Is(err, past.ErrNoPrefix) {
		b.prefix, err = "/registry/", nil
	}
	if err != nil {
		return nil, err
	}
	known, prefixes := map[schema.GroupResource]*resource{}, registry.Prefixes{b.prefix}
	for kv, err := range data.Range(ctx, b.folder(""), 0) {
		if err != nil {
			return nil, err
		}
		object, _ := prefixes.Parse(kv.Key) // all other keys count as one resource without a name
		name := schema.GroupResource{Group: object.Group, Resource: object.Resource}
		if known[name] == nil {
			known[name] = &resource{name: name}
			b.resources = append(b.resources, known[name])
		}
		switch r := known[name]; {
		case registry.EncryptionKey(kv.Value) != "":
			b.encrypted++
			if r.encrypted.End = kv.Key + "\x00"; r.encrypted.From == "" {
				r.encrypted.From = kv.Key
			}
		case r.plain == "" && registry.Peek(kv.Value).Known:
			r.plain = kv.Key
		}
	}
	return b, nil
}

// folder returns the keys below a path such as "secrets/".
func (b *backup) folder(path string) past.Span {
	return past.Span{From: b.prefix + path, End: strings.TrimSuffix(b.prefix+path, "/") + "0"}
}

// view is the backup as an API server with one encryption config sees it.
type view struct {
	cluster *FitCluster
	// unusable says why there is no cluster, and unreadable which object the API server can't read.
	unusable, unreadable *Rejection
	plugins              []string          // the KMS plugins that objects need
	tokens               map[string]string // of service accounts: one for each header, which names the key
}

// view reads the backup with a config, unless it has done that before.
func (b *backup) view(ctx context.Context, e *encryption) (*view, error) {
	if v := b.views[e.id]; v != nil {
		return v, nil
	}
	v, decrypted := &view{}, past.Decrypt(b.data, e.all)
	var err error
	if v.cluster, err = b.readCluster(ctx, decrypted, e); err != nil && !errors.As(err, &v.unusable) {
		return nil, err
	}
	if v.plugins, err = e.readAll(ctx, b); err != nil && !errors.As(err, &v.unreadable) {
		return nil, err
	}
	if v.tokens, err = b.readTokens(ctx, decrypted); err != nil {
		return nil, err
	}
	b.views[e.id] = v
	return v, nil
}

const maxTokens = 100

// readTokens reads the tokens in Secrets. They are the only trace of the service account key in the data.
func (b *backup) readTokens(ctx context.Context, data past.Source) (map[string]string, error) {
	tokens := map[string]string{}
	for kv, err := range data.Range(ctx, b.folder("secrets/"), 0) {
		if err != nil {
			return nil, err
		}
		if len(tokens) == maxTokens || !bytes.Contains(registry.Unpack(kv.Value), []byte(corev1.SecretTypeServiceAccountToken)) {
			continue
		}
		secret, ok := decode[corev1.Secret](kv.Value)
		token := string(secret.Data[corev1.ServiceAccountTokenKey])
		if parts := strings.Split(token, "."); ok && secret.Type == corev1.SecretTypeServiceAccountToken && len(parts) == 3 && len(token) < 16<<10 {
			tokens[parts[0]] = token
		}
	}
	return tokens, nil
}

func decode[T corev1.Secret | corev1.ConfigMap | corev1.Node](value []byte) (typed T, ok bool) {
	object, err := registry.Decode(value)
	ok = err == nil && runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &typed) == nil
	return typed, ok
}

// CandidateAt returns data whose last revision is an earlier one, as far as [ChooseFiles] can see. 0 changes nothing.
func CandidateAt(data past.Source, revision int64) past.Source { return earlier{data, revision} }

type earlier struct {
	past.Source
	revision int64
}

func (e earlier) Range(ctx context.Context, span past.Span, revision int64) iter.Seq2[past.KeyValue, error] {
	return e.Source.Range(ctx, span, cmp.Or(revision, e.revision))
}
