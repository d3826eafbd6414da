package rebuild_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"iter"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/keyutil"

	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover/rebuild"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover/rebuild/fittingtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

type cluster = fittingtest.Cluster

// keys is a source with one revision.
type keys struct {
	past.Source
	values map[string]string
}

func (k keys) Range(_ context.Context, span past.Span, _ int64) iter.Seq2[past.KeyValue, error] {
	return func(yield func(past.KeyValue, error) bool) {
		for _, key := range slices.Sorted(maps.Keys(k.values)) {
			if key >= span.From && key < span.End && !yield(past.KeyValue{Key: key, Value: []byte(k.values[key])}, nil) {
				return
			}
		}
	}
}

// Newest is asked only for further clusters in the same etcd.
func (keys) Newest(context.Context, []string) (map[string]past.KeyValue, error) { return nil, nil }

func choose(t *testing.T, data map[string]string, candidates ...[]rebuild.Candidate) *rebuild.Fit {
	t.Helper()
	r, err := rebuild.ChooseFiles(t.Context(), keys{values: data}, slices.Concat(candidates...), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// stored returns the files of a cluster as a candidate of a day.
func stored(c *cluster, name string, day int) []rebuild.Candidate {
	candidates := rebuild.GivenFiles(name, c.Set("", time.Time{}))
	candidates[0].Time = time.Date(2026, 1, day, 0, 0, 0, 0, time.UTC)
	return candidates
}

func failing(day int, err error) []rebuild.Candidate {
	return []rebuild.Candidate{{Name: "failing", Time: time.Date(2026, 1, day, 0, 0, 0, 0, time.UTC), Open: func(context.Context) (*nodefiles.Set, error) { return nil, err }}}
}

const (
	apiServer = "manifests/kube-apiserver.yaml"
	rootCA    = "kube-system/kube-root-ca.crt"
	key1      = "{aesgcm: {keys: [{name: key1, secret: MDEyMzQ1Njc4OWFiY2RlZg==}]}}"
	otherKey1 = "{aesgcm: {keys: [{name: key1, secret: QUJDREVGR0hJSktMTU5PUA==}]}}"
	plugin    = "{kms: {apiVersion: v2, name: vault}}"
	identity  = "{identity: {}}"
)

// config returns an encryption config from pairs of resources and providers.
func config(pairs ...string) string {
	text := "kind: EncryptionConfiguration\nresources:\n"
	for pair := range slices.Chunk(pairs, 2) {
		text += "- {resources: ['" + pair[0] + "'], providers: [" + pair[1] + "]}\n"
	}
	return text
}

func replace(file, old, with string) func(*testing.T, *cluster) {
	return func(_ *testing.T, c *cluster) { c.Files[file] = strings.Replace(c.Files[file], old, with, 1) }
}

func without(file string) func(*testing.T, *cluster) {
	return func(_ *testing.T, c *cluster) { delete(c.Files, file) }
}

func encrypting(pairs ...string) func(*testing.T, *cluster) {
	return func(_ *testing.T, c *cluster) { c.Files["enc.yaml"] = config(pairs...) }
}

func newKeys(t *testing.T, c *cluster, cert, key string) {
	c.Files["pki/"+cert], c.Files["pki/"+key] = fittingtest.CA(t, time.Now().Add(time.Hour))
}

// addToken stores a token that the cluster's key has signed.
func addToken(t *testing.T, c *cluster) {
	key, err := keyutil.ParsePrivateKeyPEM([]byte(c.Files["pki/sa.key"]))
	if err != nil {
		t.Fatal(err)
	}
	sum := sha256.Sum256([]byte("header.claims"))
	r, s, err := ecdsa.Sign(rand.Reader, key.(*ecdsa.PrivateKey), sum[:])
	if err != nil {
		t.Fatal(err)
	}
	token := "header.claims." + base64.RawURLEncoding.EncodeToString(append(r.FillBytes(make([]byte, 32)), s.FillBytes(make([]byte, 32))...))
	const path = "/registry/secrets/shop/token"
	secret := &corev1.Secret{Type: corev1.SecretTypeServiceAccountToken, Data: map[string][]byte{"token": []byte(token)}}
	c.Data[path] = string(registrytest.Encrypted(t, path, registrytest.Stored(t, secret)))
}

func encryptAll(t *testing.T, c *cluster) {
	delete(c.Data, fittingtest.SecretKey)
	for key, value := range c.Data {
		c.Data[key] = string(registrytest.Encrypted(t, key, []byte(value)))
	}
}

func TestOneSet(t *testing.T) {
	for _, test := range []struct {
		name   string
		change func(*testing.T, *cluster)
		reason rebuild.Misfit // "" if it fits
		says   string         // in the problem, or in the caveat
	}{
		{"as made", func(*testing.T, *cluster) {}, "", ""},
		{"another cluster", func(t *testing.T, c *cluster) { c.Files = fittingtest.New(t).Files }, rebuild.OtherCA, "ca.crt is not the backup's CA"},
		{"the CA with a forger's key", func(t *testing.T, c *cluster) { newKeys(t, c, "x", "ca.key") }, rebuild.OtherCA, "ca.key is not the key of"},
		{"a bundle with a forger's CA and key", func(t *testing.T, c *cluster) {
			newKeys(t, c, "x", "ca.key")
			c.Files["pki/ca.crt"] += c.Files["pki/x"]
		}, rebuild.OtherCA, "not the key of the backup's CA"},
		{"only cluster-info has the CA", func(t *testing.T, c *cluster) {
			delete(c.Data, "/registry/configmaps/"+rootCA)
			c.SetConfigMap(t, "kube-public/cluster-info", "kubeconfig", "clusters: [{cluster: {certificate-authority-data: "+base64.StdEncoding.EncodeToString([]byte(c.Files["pki/ca.crt"]))+"}}]")
		}, "", ""},
		{"no CA in the data", func(_ *testing.T, c *cluster) { delete(c.Data, "/registry/configmaps/"+rootCA) }, rebuild.Incomplete, "has no CA"},
		{"external CA", without("pki/ca.key"), rebuild.ExternalCA, "ca.key is missing"},
		{"no key of etcd's CA", without("pki/etcd/ca.key"), rebuild.ExternalCA, "etcd/ca.key"},
		{"an empty key", func(_ *testing.T, c *cluster) { c.Files["pki/ca.key"] = "" }, rebuild.Incomplete, "no valid private key"},
		{"expired", func(t *testing.T, c *cluster) {
			c.Files["pki/front-proxy-ca.crt"], c.Files["pki/front-proxy-ca.key"] = fittingtest.CA(t, time.Date(2020, 1, 2, 0, 0, 0, 0, time.UTC))
		}, rebuild.ExpiredCA, "expired on 2020-01-02"},
		{"no manifest", without("manifests/etcd.yaml"), rebuild.Incomplete, "etcd.yaml is missing"},
		{"no audit policy", replace(apiServer, "]", ", --audit-policy-file=/etc/audit.yaml]"), rebuild.Incomplete, "/etc/audit.yaml is missing"},
		{"a system CA", replace(apiServer, "]", ", --oidc-ca-file=/etc/ssl/certs/ca-certificates.crt]"), "", ""},
		{"another minor version", replace(apiServer, "v1.37.2", "v1.36.9@sha256:00"), rebuild.OtherVersion, "1.36, and the backup is of 1.37"},
		{"another patch", replace(apiServer, "v1.37.2", "v1.37.9-eks.1"), "", ""},
		{"an image without a version", replace(apiServer, ":v1.37.2", "@sha256:00"), "", "can't be compared"},
		{"not kubeadm", func(_ *testing.T, c *cluster) { clear(c.Data) }, rebuild.Incomplete, "no ConfigMap kube-system/kubeadm-config"},
		{"external etcd", func(t *testing.T, c *cluster) {
			delete(c.Files, "manifests/etcd.yaml")
			c.SetConfigMap(t, "kube-system/kubeadm-config", "ClusterConfiguration", "etcd: {external: {endpoints: [a]}}")
		}, rebuild.Unsupported, "external etcd"},
		{"Cluster API", func(t *testing.T, c *cluster) {
			c.Data["/registry/minions/m"] = string(registrytest.Stored(t, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{"cluster.x-k8s.io/cluster-name": "c"}}}))
		}, rebuild.Unsupported, "Cluster API"},
		{"half of another service account key", func(t *testing.T, c *cluster) { newKeys(t, c, "x", "sa.key") }, rebuild.Incomplete, "lacks the public key"},
		{"a token", addToken, "", ""},
		{"a token of another key", func(t *testing.T, c *cluster) { addToken(t, c); newKeys(t, c, "sa.pub", "sa.key") }, "", "signed none of the tokens"},
		{"no encryption config", without("enc.yaml"), rebuild.Incomplete, "enc.yaml is missing"},
		{"no encryption flag", replace(apiServer, "encryption-provider-config", "v"), rebuild.Unreadable, "has no --encryption-provider-config"},
		{"another secret with the same name", encrypting("secrets", otherKey1), rebuild.Unreadable, "another key with this name"},
		{"the key for other resources", encrypting("configmaps", key1+","+identity), rebuild.Unreadable, "only for other resources"},
		{"the key for the core group", encrypting("*.", key1+","+identity), "", ""},
		{"an exception before a wildcard", encrypting("secrets", identity, "*.*", key1+","+identity), rebuild.Unreadable, "only for other resources"},
		{"plain objects without identity", encrypting("*.*", key1), rebuild.Unreadable, "no provider identity"},
		{"no identity, and no plain Secret", encrypting("secrets", key1), "", ""},
		{"a late object with another key", func(_ *testing.T, c *cluster) {
			c.Data["/registry/secrets/z/z"] = "k8s:enc:secretbox:v1:old:..."
		}, rebuild.Unreadable, "/registry/secrets/z/z needs the encryption key secretbox:v1:old"},
		{"everything encrypted", func(t *testing.T, c *cluster) { encryptAll(t, c); encrypting("*.*", key1)(t, c) }, "", ""},
		{"everything encrypted with another key", func(t *testing.T, c *cluster) { encryptAll(t, c); encrypting("*.*", otherKey1)(t, c) }, rebuild.Unreadable, "kubeadm-config"},
		{"KMS", func(_ *testing.T, c *cluster) {
			c.Data[fittingtest.SecretKey], c.Files["enc.yaml"] = "k8s:enc:kms:v2:vault:...", config("secrets", plugin)
		}, "", "only the name of the KMS plugin vault"},
		{"another KMS plugin", func(_ *testing.T, c *cluster) {
			c.Data[fittingtest.SecretKey], c.Files["enc.yaml"] = "k8s:enc:kms:v2:hsm:...", config("secrets", plugin)
		}, rebuild.Unreadable, "kms:v2:hsm"},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := fittingtest.New(t)
			test.change(t, c)
			r := choose(t, c.Data, stored(c, "files.tar", 1))
			reason, said := rebuild.Misfit(""), strings.Join(r.Caveats, "\n")
			if why, ok := errors.AsType[*rebuild.Rejection](r.Err()); ok {
				reason, said = why.Reason, why.Problem
			}
			if reason != test.reason || !strings.Contains(said, test.says) || test.says == "" && said != "" {
				t.Errorf("got %q: %s\nwant %q: %s", reason, said, test.reason, test.says)
			}
			if reason == "" && (r.Cluster.Endpoint != "api.test:6443" || r.Cluster.Kubelet != "maxPods: 77\n" || len(r.Cluster.Nodes) != 1) {
				t.Errorf("the cluster is %+v", r.Cluster)
			}
		})
	}
}

// The files from before a rotation are found for data from before it, even if their clock was ahead.
func TestRotations(t *testing.T) {
	for name, rotate := range map[string]func(*testing.T, *cluster){
		"encryption key": func(_ *testing.T, c *cluster) {
			delete(c.Data, "/registry/secrets/shop/token")
			c.Data[fittingtest.SecretKey], c.Files["enc.yaml"] = "k8s:enc:kms:v2:vault:...", config("secrets", plugin)
		},
		"CA": func(t *testing.T, c *cluster) {
			newKeys(t, c, "ca.crt", "ca.key")
			c.SetConfigMap(t, rootCA, "ca.crt", c.Files["pki/ca.crt"])
		},
		"service account key": func(t *testing.T, c *cluster) { newKeys(t, c, "sa.pub", "sa.key"); addToken(t, c) },
		"version": func(t *testing.T, c *cluster) {
			replace(apiServer, "v1.37.2", "v1.38.0")(t, c)
			c.SetConfigMap(t, "kube-system/kubeadm-config", "ClusterConfiguration", "kubernetesVersion: v1.38.0")
		},
	} {
		for _, day := range []int{1, 9} {
			c := fittingtest.New(t)
			addToken(t, c)
			oldData, oldFiles := maps.Clone(c.Data), stored(c, "before", day)
			rotate(t, c)
			for want, data := range map[string]map[string]string{"before": oldData, "after": c.Data} {
				if r := choose(t, data, oldFiles, stored(c, "after", 5)); r.Chosen == nil || r.Chosen.Name != want {
					t.Errorf("%s, old files of day %d: got %+v, want %s", name, day, r, want)
				}
			}
		}
	}
}

func TestTheSignerComesFirstInABundle(t *testing.T) {
	c := fittingtest.New(t)
	old := c.Files["pki/ca.crt"]
	newKeys(t, c, "ca.crt", "ca.key")
	signer := c.Files["pki/ca.crt"]
	c.Files["pki/ca.crt"] = old + signer
	c.SetConfigMap(t, rootCA, "ca.crt", old+signer)
	r := choose(t, c.Data, stored(c, "files.tar", 1))
	if r.Files == nil || !slices.ContainsFunc(r.Files.Files, func(f nodefiles.File) bool { return string(f.Data) == signer+old }) {
		t.Errorf("the bundle is not reordered: %v", r.Err())
	}
}

func TestSetsThatCannotBeOpened(t *testing.T) {
	c, outage := fittingtest.New(t), errors.New("the store is down")
	if r := choose(t, c.Data, failing(1, outage), stored(c, "good", 2)); r.Err() != nil || len(r.Caveats) > 0 || r.Encrypted != 1 {
		t.Errorf("an older set was opened: %+v", r)
	}
	if r := choose(t, c.Data, failing(3, store.ErrDamaged), stored(c, "good", 2)); r.Err() != nil || len(r.Caveats) != 1 {
		t.Errorf("a newer set is damaged: %+v", r)
	}
	if _, err := rebuild.ChooseFiles(t.Context(), keys{values: c.Data}, slices.Concat(failing(3, outage), stored(c, "good",
		2)), time.Now()); !errors.Is(err, outage) {
		t.Errorf("an outage leads to older files: %v", err)
	}
}

func TestTheClosestSetExplains(t *testing.T) {
	c := fittingtest.New(t)
	foreign := stored(fittingtest.New(t), "foreign", 3)
	encrypting("secrets", otherKey1)(t, c)
	for want, candidates := range map[rebuild.Misfit][]rebuild.Candidate{
		rebuild.NoFiles:    nil,
		rebuild.Unreadable: slices.Concat(foreign, stored(c, "own", 2), failing(1, store.ErrSealed)),
		rebuild.Sealed:     slices.Concat(stored(c, "own", 2), failing(4, store.ErrSealed)),
	} {
		if got := choose(t, c.Data, candidates).Closest(); got.Reason != want {
			t.Errorf("got %+v, want %s", got, want)
		}
	}
}

// history has the data of each revision. The first is the newest.
type history struct {
	keys
	revisions []map[string]string
}

func (h history) Range(ctx context.Context, span past.Span, revision int64) iter.Seq2[past.KeyValue, error] {
	return keys{values: h.revisions[revision]}.Range(ctx, span, 0)
}

func TestAnEarlierRevision(t *testing.T) {
	before, after := fittingtest.New(t), fittingtest.New(t)
	data := rebuild.CandidateAt(history{revisions: []map[string]string{after.Data, before.Data}}, 1)
	r, err := rebuild.ChooseFiles(t.Context(), data, slices.Concat(stored(before, "before", 1), stored(after, "after", 2)), time.Now())
	if err != nil || r.Chosen == nil || r.Chosen.Name != "before" {
		t.Errorf("got %+v, %v", r, err)
	}
}
