package connect

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

// Files holds paths of PEM files; any may be empty.
type Files struct{ CA, Cert, Key string }

// Certificate is a client certificate with its private key, and the CA of etcd's certificates. The From
// fields say where each was read, for messages. Private keys are never written to disk.
type Certificate struct {
	CA, Cert, Key             []byte
	FromCA, FromCert, FromKey string
}

func (c *Certificate) empty() bool {
	return c == nil || len(c.CA) == 0 && len(c.Cert) == 0 && len(c.Key) == 0
}

// certificate returns the certificate for a cluster from Files, from Secret, or from a Secret that the
// cluster's distribution is known to have. It is empty if there is none.
func (o *opener) certificate(ctx context.Context, client Client, cluster discover.Cluster) (*Certificate, error) {
	if !needsCertificate(cluster) {
		return nil, nil
	}
	if o.Secret == "" && o.Files != (Files{}) {
		return o.readFiles()
	}
	secret, err := o.readSecret(ctx, client, cluster, discover.CredentialOptions{Secret: o.Secret})
	switch {
	case o.Secret == "" && errors.Is(err, discover.ErrNoCredentials):
		return nil, nil
	case o.Secret != "" && apierrors.IsNotFound(err):
		namespace, _ := o.secretName()
		return nil, &NoSecretError{namespace, fmt.Errorf("read etcd's certificates: %w", err)}
	case err != nil:
		return nil, fmt.Errorf("read etcd's certificates: %w", err)
	}
	o.Logger.Info("use certificates", "from", secret.Source)
	certificate := &Certificate{
		CA: secret.CA, Cert: secret.Cert, Key: secret.Key,
		FromCA: secret.Source, FromCert: secret.Source, FromKey: secret.Source,
	}
	if o.Files.CA != "" { // many Secrets have no CA
		file, err := Files{CA: o.Files.CA}.Read()
		if err != nil {
			return nil, err
		}
		certificate.CA, certificate.FromCA = file.CA, file.FromCA
	}
	return certificate, nil
}

// secretName splits Secret into its namespace and name.
func (o *Options) secretName() (namespace, name string) {
	namespace, name, _ = strings.Cut(strings.Trim(o.Secret, "/"), "/")
	return namespace, name
}

// readFiles reads Files, and logs their paths.
func (o *opener) readFiles() (*Certificate, error) {
	if o.Files != (Files{}) {
		o.Logger.Info("use certificates", "from", o.Files.Cert, "authority", o.Files.CA)
	}
	return o.Files.Read()
}

// Read reads the files. An empty file is an error, because without a CA, Go would trust the system's
// CAs.
func (f Files) Read() (*Certificate, error) {
	c := &Certificate{FromCA: f.CA, FromCert: f.Cert, FromKey: f.Key}
	for _, file := range []struct {
		what, path string
		into       *[]byte
	}{
		{"authority", f.CA, &c.CA}, {"client certificate", f.Cert, &c.Cert}, {"client key", f.Key, &c.Key},
	} {
		if file.path == "" {
			continue
		}
		data, err := input.ReadLines(file.path)
		switch {
		case errors.Is(err, fs.ErrPermission):
			return nil, fmt.Errorf("read etcd's %s: %w", file.what, err)
		case err != nil:
			return nil, &CertificateError{fmt.Errorf("read etcd's %s: %w", file.what, err)}
		}
		if len(data) == 0 {
			return nil, fmt.Errorf("read etcd's %s: %s is empty", file.what, file.path)
		}
		if block, _ := pem.Decode(data); block == nil {
			return nil, fmt.Errorf("read etcd's %s: %s contains nothing in PEM format", file.what, file.path)
		}
		*file.into = data
	}
	return c, nil
}

// TLSConfig returns the TLS configuration for a client. It returns an error if the certificate is
// damaged, doesn't match its key, or is not valid at now.
func (c *Certificate) TLSConfig(now time.Time) (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if len(c.CA) > 0 {
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(c.CA) {
			return nil, &CertificateError{fmt.Errorf("%s contains no PEM certificate", c.FromCA)}
		}
	}
	if len(c.Cert) == 0 && len(c.Key) == 0 {
		return config, nil
	}
	if len(c.Cert) == 0 || len(c.Key) == 0 {
		return nil, &CertificateError{errors.New("a client certificate and its key go together, and one of them is missing")}
	}
	pair, err := tls.X509KeyPair(c.Cert, c.Key)
	if err != nil {
		return nil, &CertificateError{fmt.Errorf("client certificate %s with key %s: %s", c.FromCert, c.FromKey, strings.TrimPrefix(err.Error(), "tls: "))}
	}
	switch leaf := pair.Leaf; {
	case now.After(leaf.NotAfter):
		return nil, fmt.Errorf("%w: client certificate %s ended at %s", etcd.ErrExpired, c.FromCert, leaf.NotAfter.UTC().Format(time.RFC3339))
	case now.Before(leaf.NotBefore):
		return nil, fmt.Errorf("%w: client certificate %s begins at %s", etcd.ErrExpired, c.FromCert, leaf.NotBefore.UTC().Format(time.RFC3339))
	}
	config.Certificates = []tls.Certificate{pair}
	return config, nil
}
