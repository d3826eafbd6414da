package recover

import (
	"context"
	"errors"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// Trail is what a member's data says about the backups of its cluster. It has the keys for their stores, so it must not be
// shown or saved.
type Trail struct {
	Cluster string    // the UID of the namespace kube-system; empty if it can't be read
	Time    time.Time // of the data, by the cluster's clock; zero if no Lease shows it
	Writers []trailWriter
	Unread  bool // there is an agent whose settings can't be decrypted
}

// trailWriter is an agent, with all that leads to its archive.
type trailWriter struct {
	Template corev1.PodTemplateSpec
	Env      map[string]string // of its Secret for the store; nil if that can't be read
}

// readTrail reads the newest revision of a state. It takes only the agents in kube-system: otherwise anyone who can create
// a Deployment could choose what is restored.
func readTrail(ctx context.Context, state past.Source, prefix string) (t Trail, err error) {
	system, err := past.Get(ctx, state, prefix+"namespaces/"+usualNamespace, 0)
	if err != nil {
		return t, err
	}
	if namespace, ok := decode[corev1.Namespace](system); ok {
		t.Cluster = string(namespace.UID)
	}
	if clock, err := past.FindClock(ctx, state, prefix); err == nil {
		t.Time = clock.Now
	} else if !errors.Is(err, past.ErrNoClock) {
		return t, err
	}
	for _, resource := range []string{"daemonsets/", "deployments/"} {
		from := prefix + resource + usualNamespace + "/"
		for kv, err := range state.Range(ctx, past.Span{From: from, End: clientv3.GetPrefixRangeEnd(from)}, 0) {
			if err != nil {
				return t, err
			}
			if _, isAgent := parse(kv.Key[len(prefix+resource):], kv); !isAgent {
				continue
			}
			if err := t.add(ctx, state, prefix, kv); err != nil {
				return t, err
			}
		}
	}
	return t, nil
}

// add adds the agent in a stored DaemonSet or Deployment.
func (t *Trail) add(ctx context.Context, state past.Source, prefix string, stored past.KeyValue) error {
	set, ok := decode[appsv1.DaemonSet](&stored)
	if !ok {
		t.Unread = true
		return nil
	}
	w := trailWriter{Template: set.Spec.Template}
	w.Template.Namespace = usualNamespace
	kv, err := past.Get(ctx, state, prefix+"secrets/"+usualNamespace+"/"+agent.OptionsOf(w.Template.ObjectMeta, w.Template.Spec).EnvFrom, 0)
	if secret, ok := decode[corev1.Secret](kv); ok {
		w.Env = map[string]string{}
		for key, value := range secret.Data {
			w.Env[key] = string(value)
		}
	}
	t.Writers = append(t.Writers, w)
	return err
}

// decode returns a stored object, if it exists and can be read.
func decode[T corev1.Namespace | corev1.Secret | appsv1.DaemonSet](stored *past.KeyValue) (typed T, ok bool) {
	if stored == nil {
		return typed, false
	}
	object, err := registry.Decode(stored.Value)
	ok = err == nil && runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &typed) == nil
	return typed, ok
}
