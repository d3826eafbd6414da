package discover

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
)

// ErrNoCredentials means that no Secret contains a client certificate for the cluster.
var ErrNoCredentials = hint.New("no client certificate in a Secret", hint.Plain.Say("use certificate files instead: %s", hint.UseOwnFiles))

// Secret is a client certificate from a Secret, as PEM. If it is printed, logged or encoded, only the
// source appears, never the private key.
type Secret struct {
	Cert, Key []byte
	CA        []byte // of the servers' certificates; nil if it was not found
	Source    string // for example "secret openshift-etcd/etcd-client, configmap openshift-etcd/etcd-ca-bundle"
}

func (s Secret) String() string { return "client certificate of " + s.Source + " (redacted)" }

// Format prints String for every verb, so that %+v doesn't print the private key.
func (s Secret) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, s.String()) }

// MarshalText returns String, for JSON, YAML and slog.
func (s Secret) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// CredentialOptions say where the certificate is.
type CredentialOptions struct {
	// Secret is "namespace/name" of a Secret with a client certificate and its key. By
	// default, Credentials tries the distribution's known Secrets, then those that the
	// etcd pod mounts.
	Secret string
}

// The usual names of keys in Secrets. The most specific names come first. Names of server certificates
// are left out, because those are found through the pod's settings.
var (
	pairNames = [][2]string{
		{"etcd-client.crt", "etcd-client.key"}, {"client.crt", "client.key"},
		{corev1.TLSCertKey, corev1.TLSPrivateKeyKey},
	}
	caNames = []string{
		"etcd-client-ca.crt", "etcd-ca.crt", "server-ca.crt", corev1.ServiceAccountRootCAKey,
		"ca-bundle.crt", "ca.pem",
	}
)

// Credentials reads a client certificate for cluster from a Secret: the one in options, or else one
// that the distribution is known to have, or else one that the etcd pod mounts. It returns
// ErrNoCredentials if there is none, and wraps Kubernetes' Forbidden if the user may not read it.
func Credentials(ctx context.Context, client Client, cluster Cluster, options CredentialOptions) (*Secret, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return secretReader{client}.find(ctx, cluster, options)
}

// secretReader reads Secrets and ConfigMaps.
type secretReader struct{ client Client }

func (r secretReader) find(ctx context.Context, cluster Cluster, options CredentialOptions) (*Secret, error) {
	if options.Secret != "" {
		return r.named(ctx, options.Secret)
	}
	if len(cluster.ClientNodes) > 0 {
		return nil, fmt.Errorf("read certificates of cluster %s: %w: no pod runs it", cluster.Name, ErrNoCredentials)
	}
	row := rowOf(cluster)
	for _, known := range row.secrets(cluster) {
		if found, err := r.known(ctx, known); !isAbsent(err) {
			return found, err
		}
	}
	return r.mounted(ctx, cluster, row)
}

// rowOf returns the row for the cluster's distribution, or the generic one.
func rowOf(cluster Cluster) distroRow {
	for _, row := range distros() {
		if row.id == cluster.Distro {
			return row
		}
	}
	return generic()
}

// isAbsent reports whether the Secret does not exist or is empty. cert-manager creates it empty at first.
func isAbsent(err error) bool { return apierrors.IsNotFound(err) || errors.Is(err, ErrNoCredentials) }

// named reads the Secret that the user named. It returns an error if the Secret has no certificate
// and key.
func (r secretReader) named(ctx context.Context, reference string) (*Secret, error) {
	namespace, name, err := splitReference(reference)
	if err != nil {
		return nil, err
	}
	secret, err := r.secret(ctx, namespace, name)
	if err != nil {
		return nil, err
	}
	found := pairIn(secret)
	if found == nil {
		keys := strings.Join(slices.Sorted(maps.Keys(secret.Data)), ", ")
		return nil, fmt.Errorf("read secret %s: %w: its keys are [%s]", reference, ErrNoCredentials, keys)
	}
	return found, nil
}

func splitReference(reference string) (namespace, name string, err error) {
	namespace, name, ok := strings.Cut(reference, "/")
	if !ok || namespace == "" || name == "" || strings.Contains(name, "/") {
		return "", "", fmt.Errorf("parse %q: want namespace/name", reference)
	}
	return namespace, name, nil
}

// known reads a Secret that a distribution is known to have.
func (r secretReader) known(ctx context.Context, at secretPlace) (*Secret, error) {
	secret, err := r.secret(ctx, at.namespace, at.secret)
	if err != nil {
		return nil, err
	}
	found := pairIn(secret)
	if at.cert != "" {
		found = pairAt(secret, at.cert, at.key)
	}
	if found == nil {
		return nil, fmt.Errorf("read secret %s/%s: %w", at.namespace, at.secret, ErrNoCredentials)
	}
	return found, r.addKnownCA(ctx, found, at)
}

// addKnownCA reads the CA from the object that the parameter at names. Without one, the CA from the
// Secret itself is kept.
func (r secretReader) addKnownCA(ctx context.Context, to *Secret, at secretPlace) error {
	switch {
	case at.caConfigMap != "":
		data, err := r.configMap(ctx, at.namespace, at.caConfigMap)
		return to.takeCA(data, "configmap "+at.namespace+"/"+at.caConfigMap, err)
	case at.caSecret != "":
		data, err := r.data(ctx, at.namespace, file{secret: at.caSecret})
		return to.takeCA(data, "secret "+at.namespace+"/"+at.caSecret, err)
	}
	return nil
}

// takeCA sets the CA from data, which was read from source. err is the error from reading
// it.
func (s *Secret) takeCA(data map[string][]byte, source string, err error) error {
	if err != nil {
		return err
	}
	ca := caIn(data)
	if ca == nil {
		return fmt.Errorf("read %s: no CA certificate under %s", source, strings.Join(caNames, ", "))
	}
	s.CA = ca
	s.Source += ", " + source
	return nil
}

// pairIn returns the client certificate in secret. It tries the usual names, and returns nil if there is
// none.
func pairIn(secret *corev1.Secret) *Secret {
	for _, names := range pairNames {
		if found := pairAt(secret, names[0], names[1]); found != nil {
			return found
		}
	}
	return nil
}

// pairAt returns the client certificate under the given keys of secret, or nil.
func pairAt(secret *corev1.Secret, cert, key string) *Secret {
	if len(secret.Data[cert]) == 0 || len(secret.Data[key]) == 0 {
		return nil
	}
	return &Secret{Cert: secret.Data[cert], Key: secret.Data[key], CA: caIn(secret.Data), Source: sourceOf(secret)}
}

func sourceOf(secret *corev1.Secret) string { return "secret " + secret.Namespace + "/" + secret.Name }

func caIn(data map[string][]byte) []byte {
	for _, name := range caNames {
		if len(data[name]) > 0 {
			return data[name]
		}
	}
	return nil
}

func (r secretReader) secret(ctx context.Context, namespace, name string) (*corev1.Secret, error) {
	secret, err := r.client.CoreV1().Secrets(namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return nil, fmt.Errorf("get secret %s/%s: %w", namespace, name, err)
	}
	return secret, nil
}

func (r secretReader) configMap(ctx context.Context, namespace, name string) (map[string][]byte, error) {
	m, err := r.client.CoreV1().ConfigMaps(namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return nil, fmt.Errorf("get configmap %s/%s: %w", namespace, name, err)
	}
	data := make(map[string][]byte, len(m.Data)+len(m.BinaryData))
	maps.Copy(data, m.BinaryData)
	for name, value := range m.Data {
		data[name] = []byte(value)
	}
	return data, nil
}
