package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// ErrExpiringKeys means that the caller's credentials for the store are temporary, so the backup would soon stop.
var ErrExpiringKeys = errors.New("your credentials for the store expire, so an agent can't use them")

// Store is the way to an archive's bucket.
type Store struct {
	// Bucket is open for the caller. It is nil if only the agents can reach the store.
	Bucket *store.Bucket
	// Credentials are the caller's own, for a Secret. They are nil if the agents have others.
	Credentials map[string]string
	// Location is the requested one, with what the agents' variables add to it.
	Location store.Location
	// InCluster means that the store is a Service of the cluster itself.
	InCluster bool
	Warnings  []string
}

// StoreRequest says which store the agents use, and how.
type StoreRequest struct {
	Location store.Location
	// Options has Namespace, StoreCA, and EnvFrom or ServiceAccount. Without both, the caller's credentials are used.
	Options Options
	// Untried leaves the first request to the agents, for a store that this machine can't reach.
	Untried bool
	// NeverDeletes means that the agents keep everything, so they need no right to delete.
	NeverDeletes bool
}

// TryStore writes, reads, lists and deletes an object, with the credentials that the agents will have. It changes
// nothing else. Errors are ErrExpiringKeys and those of [store.Bucket.Try].
func (in *Installer) TryStore(ctx context.Context, r StoreRequest) (s Store, err error) {
	s.Location = r.Location
	if r.Location.Scheme() == "" { // a folder on the nodes
		return s, nil
	}
	access := store.Access{CA: []byte(r.Options.StoreCA)}
	if r.Options.EnvFrom != "" {
		if access.Env, err = SecretEnv(ctx, in.Client.CoreV1(), r.Options.Namespace, r.Options.EnvFrom); err != nil {
			return s, err
		}
	}
	if name := r.Options.ServiceAccount; name != "" {
		if _, err := in.Client.CoreV1().ServiceAccounts(r.Options.Namespace).Get(ctx, name, metav1.GetOptions{}); apierrors.IsNotFound(err) {
			return s, fmt.Errorf("in namespace %s: %w", r.Options.Namespace, err)
		}
	}
	bucket, err := store.OpenBucketWith(ctx, r.Location.Text(), false, access)
	if err != nil && r.Options.ServiceAccount == "" {
		return s, err
	}
	defer func() {
		if bucket != nil && s.Bucket == nil {
			err = errors.Join(err, bucket.Close())
		}
	}()
	env := access.Env
	if r.Options.EnvFrom == "" && r.Options.ServiceAccount == "" {
		if s.Credentials, err = staticKeys(ctx, bucket); err != nil {
			return s, err
		}
		env = s.Credentials
	}
	if env["AWS_SESSION_TOKEN"] != "" {
		return s, fmt.Errorf("%w: Secret %s has a session token", ErrExpiringKeys, r.Options.EnvFrom)
	}
	s.Location = r.Location.With(env)
	s.InCluster = InCluster(ctx, in.Client.CoreV1(), r.Location, r.Options.Namespace, env)
	s.Warnings = hostWarnings(hostOf(r.Location, env), s.InCluster)
	if r.Untried || s.InCluster || r.Options.ServiceAccount != "" {
		return s, nil
	}
	err = bucket.Try(ctx)
	if try, ok := errors.AsType[*store.TryError](err); ok && try.Step == "delete" && r.NeverDeletes {
		s.Warnings, err = append(s.Warnings, "a test object stays in the store: "+err.Error()), nil
	}
	if err == nil && !r.NeverDeletes && bucket.KeepsDeleted(ctx) {
		s.Warnings = append(s.Warnings, "the bucket keeps versions, so deleting old backups frees no space unless a lifecycle rule expires old versions")
	}
	if err == nil {
		s.Bucket = bucket
	}
	return s, err
}

func staticKeys(ctx context.Context, bucket *store.Bucket) (map[string]string, error) {
	login, err := bucket.Login(ctx)
	if err == nil && login.Expires {
		err = ErrExpiringKeys
	}
	return login.Env, err
}

// SecretEnv returns the variables that a pod gets from a Secret.
func SecretEnv(ctx context.Context, client coreclient.SecretsGetter, namespace, name string) (map[string]string, error) {
	ctx, cancel := context.WithTimeout(ctx, apiLimit)
	defer cancel()
	secret, err := client.Secrets(namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return nil, fmt.Errorf("read the store's credentials in namespace %s: %w", namespace, err)
	}
	env := map[string]string{}
	for key, value := range secret.Data {
		env[key] = string(value)
	}
	return env, nil
}

func newSecret(o Options, env map[string]string) *corev1.Secret {
	secret := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: o.Namespace, Name: o.EnvFrom, Labels: map[string]string{instanceLabel: o.Name, managedLabel: managedBy}},
		Data:       map[string][]byte{},
	}
	for key, value := range env {
		secret.Data[key] = []byte(value)
	}
	return secret
}

// hostOf returns the host of an S3 server, or "" for a provider's own.
func hostOf(location store.Location, env map[string]string) string {
	endpoint := strings.TrimSpace(cmp.Or(location.Endpoint(), env["AWS_ENDPOINT_URL_S3"], env["AWS_ENDPOINT_URL"]))
	if !strings.Contains(endpoint, "://") {
		endpoint = "https://" + endpoint
	}
	u, err := url.Parse(endpoint)
	if err != nil {
		return ""
	}
	return strings.ToLower(u.Hostname())
}

// InCluster reports whether a store's host is a Service, for a pod in a namespace that has these variables.
func InCluster(ctx context.Context, client coreclient.ServicesGetter, location store.Location, namespace string, env map[string]string) bool {
	parts := strings.Split(hostOf(location, env), ".")
	if len(parts) > 2 || parts[0] == "" {
		return len(parts) > 2 && parts[2] == "svc"
	}
	ctx, cancel := context.WithTimeout(ctx, apiLimit)
	defer cancel()
	_, err := client.Services(append(parts, namespace)[1]).Get(ctx, parts[0], metav1.GetOptions{})
	return err == nil
}

// InClusterWarning is for a store that is a Service.
const InClusterWarning = "the store runs in this cluster, so it may be down or lost just when you need the backup"

func hostWarnings(host string, inCluster bool) []string {
	switch ip := net.ParseIP(host); {
	case inCluster:
		return []string{InClusterWarning}
	case host == "localhost" || ip != nil && ip.IsLoopback():
		return []string{"for each agent, " + host + " is its own node, and not this machine"}
	}
	return nil
}
