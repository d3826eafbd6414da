package connect

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
)

// writeCert issues a client certificate from a new CA.
func writeCert(t *testing.T, leaf certs.Leaf) Files {
	t.Helper()
	return writePair(t, certs.NewAuthority("test"), leaf)
}

func TestCertificates(t *testing.T) {
	now := time.Now()
	good, other, expired := writeCert(t, certs.Leaf{}), writeCert(t, certs.Leaf{}), writeCert(t, certs.Expired("client"))
	missing := filepath.Join(t.TempDir(), "missing")
	future := writeCert(t, certs.Leaf{NotBefore: now.Add(time.Hour), NotAfter: now.Add(2 * time.Hour)})
	dir := t.TempDir()
	empty, text := filepath.Join(dir, "empty.pem"), filepath.Join(dir, "text.pem")
	for name, content := range map[string]string{empty: "", text: "to do\n"} {
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, test := range []struct {
		name  string
		files Files
		want  []string // parts of the error; nil if the certificate is accepted
		is    error
	}{
		{"good", good, nil, nil},
		{"authority alone", Files{CA: good.CA}, nil, nil},
		{"unreadable", Files{CA: missing}, []string{"read etcd's authority", missing}, os.ErrNotExist},
		{"key of another", Files{good.CA, good.Cert, other.Key}, []string{good.Cert, other.Key, "private key does not match"}, nil},
		{"expired", expired, []string{expired.Cert, "ended at " + now.Add(-24*time.Hour).UTC().Format("2006-01-02T")}, etcd.ErrExpired},
		{"not yet valid", future, []string{future.Cert, "begins at"}, etcd.ErrExpired},
		{"empty authority", Files{CA: empty}, []string{"read etcd's authority", empty + " is empty"}, nil},
		{"empty pair", Files{good.CA, empty, empty}, []string{"read etcd's client certificate", empty + " is empty"}, nil},
		{"empty key", Files{good.CA, good.Cert, empty}, []string{"read etcd's client key", empty + " is empty"}, nil},
		{"no PEM", Files{CA: text}, []string{"read etcd's authority", text + " contains nothing in PEM format"}, nil},
		{"no certificate", Files{CA: good.Key}, []string{good.Key, "contains no PEM certificate"}, nil},
	} {
		certificate, err := test.files.Read()
		if err == nil {
			_, err = certificate.TLSConfig(now)
		}
		if (err != nil) != (len(test.want) > 0) || test.is != nil && !errors.Is(err, test.is) {
			t.Errorf("%s: got %v", test.name, err)
		}
		for _, part := range test.want {
			if err != nil && !strings.Contains(err.Error(), part) {
				t.Errorf("%s: %q is missing in %q", test.name, part, err)
			}
		}
	}
}

func TestCertificateOrder(t *testing.T) {
	files := writeCert(t, certs.Leaf{})
	for _, test := range []struct {
		name   string
		files  Files
		secret string
		want   string // FromCA
	}{
		{"files before a known Secret", files, "", files.CA},
		{"a Secret that is named", Files{}, "a/b", "secret a/b"},
		{"its authority from a file", Files{CA: files.CA}, "a/b", files.CA},
		{"known Secrets last", Files{}, "", "secret "},
	} {
		o := newOpener(Options{Files: test.files, Secret: test.secret})
		o.readSecret = func(_ context.Context, _ discover.Client, _ discover.Cluster, o discover.CredentialOptions) (*discover.Secret, error) {
			return &discover.Secret{CA: []byte("x"), Source: "secret " + o.Secret}, nil
		}
		certificate, err := o.certificate(t.Context(), nil, tlsCluster)
		if err != nil || certificate.FromCA != test.want {
			t.Errorf("%s: %+v %v", test.name, certificate, err)
		}
	}
	o := newOpener(Options{Files: files})
	if certificate, err := o.certificate(t.Context(), nil, discover.Cluster{Pods: []discover.Pod{{}}}); certificate != nil || err != nil {
		t.Errorf("without TLS: %+v %v", certificate, err)
	}
}

// If the Secret doesn't exist, the error has its namespace, so that the hint can say where to look.
func TestMissingSecret(t *testing.T) {
	o := newOpener(Options{Secret: "tenant/nope"})
	o.readSecret = func(context.Context, discover.Client, discover.Cluster, discover.CredentialOptions) (*discover.Secret, error) {
		return nil, apierrors.NewNotFound(schema.GroupResource{Resource: "secrets"}, "nope")
	}
	_, err := o.certificate(t.Context(), nil, tlsCluster)
	var missing *NoSecretError
	if !errors.As(err, &missing) || missing.Namespace != "tenant" || !strings.Contains(err.Error(), `"nope" not found`) {
		t.Errorf("got %v", err)
	}
}
