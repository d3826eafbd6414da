package check

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// Origin is what some data says about the control plane that has written it. What it doesn't say is empty, and is not
// compared.
type Origin struct {
	Own     bool              `json:",omitempty"` // it is a node's data, and not a backup
	Version string            `json:",omitempty"` // in kubeadm-config, or else that of the newest API server, such as v1.33.4
	Images  map[string]string `json:",omitempty"` // of the control plane's pods, by their names
	CA      string            `json:",omitempty"` // the certificates that clients trusted
	Prefix  string            `json:",omitempty"` // of its keys, with the last slash
	// Signers has the ID of each key that has signed a token in a Secret. Time is when the data was written, if it has any.
	Signers []string  `json:",omitempty"`
	Time    time.Time `json:",omitzero"`
	// Bootstrap has the keys below [BootstrapKeys] with their encrypted values. It is nil unless k3s's were looked for.
	Bootstrap map[string][]byte `json:",omitzero"`
	// Kubelets has the version of each node's kubelet at present. It comes from other data than the rest.
	Kubelets map[string]string `json:",omitempty"`
}

// name returns what messages call the data.
func (o Origin) name() string {
	if o.Own {
		return "the data"
	}
	return "the backup"
}

// Objects is a state of a cluster, as a node's API server would read it.
type Objects struct {
	Data   past.Source
	Prefix string // of all keys, with the last slash
	Keys   registry.Keys
	K3s    bool // the node is a server of k3s
}

// each visits the values of the keys in a range below the prefix. It stops silently if the data can't be read.
func (s Objects) each(ctx context.Context, from, end string, visit func(value []byte)) {
	for kv, err := range s.Data.Range(ctx, past.Span{From: s.Prefix + from, End: s.Prefix + end}, 0) {
		if err != nil {
			return
		}
		if plain, ok := s.Keys.Decrypt(kv.Key, kv.Value); ok {
			kv.Value = plain
		}
		visit(kv.Value)
	}
}

func (s Objects) eachBelow(ctx context.Context, path string, visit func(value []byte)) {
	s.each(ctx, path, clientv3.GetPrefixRangeEnd(path), visit)
}

// decode returns a stored object, or an empty one if it can't be read.
func decode[T corev1.ConfigMap | corev1.Pod | corev1.Secret | corev1.Node | corev1.Namespace](value []byte) (typed T) {
	if object, err := registry.Decode(value); err == nil {
		text, _ := json.Marshal(object.Object) // it was decoded into plain values
		_ = json.Unmarshal(text, &typed)       // a field of another type stays empty
	}
	return typed
}

// entry returns an entry of a ConfigMap in kube-system, or "".
func (s Objects) entry(ctx context.Context, configMap, name string) (text string) {
	key := "configmaps/kube-system/" + configMap
	s.each(ctx, key, key+"\x00", func(value []byte) { text = decode[corev1.ConfigMap](value).Data[name] })
	return text
}

const systemKey = "namespaces/kube-system"

// Created returns when the namespace kube-system was created, or zero.
func (s Objects) Created(ctx context.Context) (at time.Time) {
	s.each(ctx, systemKey, systemKey+"\x00", func(value []byte) { at = decode[corev1.Namespace](value).CreationTimestamp.Time })
	return at
}

// Origin reads all of an [Origin] but its Kubelets.
func (s Objects) Origin(ctx context.Context, own bool) Origin {
	o := Origin{Own: own, Images: map[string]string{}, CA: s.entry(ctx, "kube-root-ca.crt", "ca.crt")}
	if o.CA == "" { // no controller manager has run yet
		o.CA = s.entry(ctx, "extension-apiserver-authentication", "client-ca-file")
	}
	s.each(ctx, systemKey, systemKey+"\x00", func([]byte) { o.Prefix = s.Prefix })
	if o.Prefix == "" && ctx.Err() == nil {
		o.Prefix, _ = past.FindPrefix(ctx, s.Data) // none or several are not compared
	}
	if s.K3s {
		o.Bootstrap = s.bootstrap(ctx)
	}
	var config struct{ KubernetesVersion string }
	if input.UnmarshalYAML([]byte(s.entry(ctx, "kubeadm-config", "ClusterConfiguration")), &config) == nil {
		o.Version = fullVersion.FindString(config.KubernetesVersion)
	}
	for _, part := range append([]node.Part{node.Etcd}, kubernetesParts...) {
		s.eachBelow(ctx, "pods/kube-system/"+string(part)+"-", func(value []byte) {
			pod := decode[corev1.Pod](value)
			if c := discover.StaticContainer(&pod); c != nil && pod.Name == string(part)+"-"+pod.Spec.NodeName {
				o.Images[pod.Name] = c.Image
			}
		})
	}
	if o.Version == "" {
		o.Version = newestAPIServer(o.Images)
	}
	s.eachBelow(ctx, "secrets/", func(value []byte) {
		if !bytes.Contains(registry.Unpack(value), []byte(corev1.SecretTypeServiceAccountToken)) { // decoding all would be slow
			return
		}
		secret := decode[corev1.Secret](value)
		if id := signerOf(string(secret.Data[corev1.ServiceAccountTokenKey])); id != "" && !slices.Contains(o.Signers, id) {
			o.Signers = append(o.Signers, id)
		}
	})
	if ctx.Err() != nil { // the key of a token that was not read may be the node's
		o.Signers = nil
	}
	if o.Signers != nil {
		if clock, err := past.FindClock(ctx, s.Data, s.Prefix); err == nil {
			o.Time = clock.Now
		}
	}
	return o
}

// Kubelets returns the version that each node's kubelet has reported.
func (s Objects) Kubelets(ctx context.Context) map[string]string {
	versions := map[string]string{}
	s.eachBelow(ctx, "minions/", func(value []byte) {
		if n := decode[corev1.Node](value); strings.HasPrefix(n.Status.NodeInfo.KubeletVersion, "v") {
			versions[n.Name] = n.Status.NodeInfo.KubeletVersion
		}
	})
	return versions
}
