package agent

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// ErrExpiringKeys means that the caller's credentials for the store are temporary, so the backup would soon stop.
var ErrExpiringKeys = hint.New("your credentials for the store expire, so an agent can't use them",
	hint.Plain.Say("use keys that don't expire, or a workload identity: %s", rerun.Set("--service-account", rerun.Account).Without("--env-from")).
		And("if your AWS profile assumes a role, use its source profile, and add the option role=ARN to the location"))

// Store is the way to an archive's bucket.
type Store struct {
	// Bucket is open for the caller. It is nil if only the agents can reach the store.
	Bucket *store.Bucket
	// Credentials are the caller's own, for a Secret. They are nil if the agents have others.
	Credentials map[string]string
	// Location is the requested one, with what the agents' variables add to it.
	Location store.Location
	// CA has the certificates that the agents need besides Options.StoreCA, as PEM: the caller trusts them for the store.
	CA string
	// InCluster means that the store is a Service of the cluster itself.
	InCluster bool
	Warnings  []warning.Warning
	// Lasting are further warnings, which describe how the bucket is set up. An update doesn't repeat them.
	Lasting []warning.Warning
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

// TryStore writes, reads, lists and deletes an object, with the location and the variables that the agents will have,
// but through the caller's proxy. It changes nothing else.
// Errors are ErrExpiringKeys and those of [store.Bucket.Try].
func (in *Installer) TryStore(ctx context.Context, r StoreRequest) (s Store, err error) {
	s.Location = r.Location
	if r.Location.Scheme() == "" { // a folder on the nodes
		return s, nil
	}
	if name := r.Options.ServiceAccount; name != "" {
		if _, err := in.Client.CoreV1().ServiceAccounts(r.Options.Namespace).Get(ctx, name, metav1.GetOptions{}); apierrors.IsNotFound(err) {
			return s, command.WithHint(fmt.Errorf("in namespace %s: %w", r.Options.Namespace, err),
				"create it there, give it access to the bucket, and run this again: %s", rerun.Same())
		}
	}
	login, err := in.login(ctx, r, &s)
	if err != nil {
		return s, err
	}
	profile, location := StoreProfile(r.Location)
	if profile != "" && s.Credentials == nil {
		s.Warnings = append(s.Warnings, warning.Advisory(warning.Cost, "the agents don't get the keys of the profile %s, because they have another login", profile))
	}
	s.Location = location.With(login.Env)
	host := StoreHost(location, login.Env)
	s.InCluster, err = IsService(ctx, in.Client.CoreV1(), host, r.Options.Namespace)
	if err != nil {
		s.Warnings = append(s.Warnings, ServiceUnknown(err))
	}
	s.Warnings = slices.Concat(s.Warnings, hostWarnings(host, s.InCluster, r.Options.ThroughAPI), loginWarnings(location.Scheme(), login.Env, time.Now()))
	trust := newTrust([]byte(r.Options.StoreCA), caFiles(location, login)...)
	bucket, err := store.OpenBucketWith(ctx, location.Text(), false, store.Access{CA: trust.All(), Env: login.Env})
	if err != nil && r.Options.ServiceAccount == "" && (!r.Untried || !errors.Is(err, store.ErrNoKeys)) { // the nodes may have a login
		return s, err
	}
	defer func() {
		if bucket != nil && s.Bucket == nil {
			err = errors.Join(err, bucket.Close())
		}
	}()
	if r.Untried || s.InCluster || r.Options.ServiceAccount != "" {
		s.trustUntried(trust)
		return s, nil
	}
	err = bucket.Try(trust.Watch(ctx))
	s.CA = string(trust.Missing())
	if try, ok := errors.AsType[*store.TryError](err); ok && try.Step == "delete" && r.NeverDeletes {
		s.Warnings, err = append(s.Warnings, warning.Advisory(warning.Leftover, "a test object stays in the store: %s", err.Error())), nil
	}
	if err == nil && !r.NeverDeletes && bucket.KeepsDeleted(ctx) {
		s.Lasting = append(s.Lasting, warning.Advisory(warning.State,
			"the bucket keeps versions, so deleting old backups frees no space unless a lifecycle rule expires old "+
				"versions"))
	}
	if err == nil {
		s.Bucket = bucket
	}
	return s, err
}

// login returns the variables that the agents will have. If they are the caller's, it sets s.Credentials.
func (in *Installer) login(ctx context.Context, r StoreRequest, s *Store) (login store.Login, err error) {
	switch {
	case r.Options.EnvFrom != "":
		login.Env, err = SecretEnv(ctx, in.Client.CoreV1(), r.Options.Namespace, r.Options.EnvFrom)
		if login.Env["AWS_SESSION_TOKEN"] != "" {
			err = fmt.Errorf("%w: Secret %s has a session token", ErrExpiringKeys, r.Options.EnvFrom)
		}
	case r.Options.ServiceAccount != "":
		login.Env = map[string]string{}
	default:
		login, err = ownLogin(ctx, r)
		s.Credentials = login.Env
	}
	end := tokenEnd(login.Env)
	endsSoon := !end.IsZero() && time.Until(end) < 24*time.Hour
	if err == nil && r.Location.Scheme() == "azblob" && endsSoon {
		err = fmt.Errorf("%w: the SAS token ends at %s", ErrExpiringKeys, end.UTC().Format(time.RFC3339))
	}
	return login, err
}

func ownLogin(ctx context.Context, r StoreRequest) (store.Login, error) {
	bucket, err := store.OpenBucketWith(ctx, r.Location.Text(), false, store.Access{CA: []byte(r.Options.StoreCA)})
	if err != nil {
		return store.Login{}, err
	}
	login, err := bucket.Login(ctx)
	if err == nil && login.Expires {
		err = ErrExpiringKeys
	}
	return login, errors.Join(err, bucket.Close())
}

// caFiles returns the content of the files of CAs that the caller's settings name.
func caFiles(location store.Location, login store.Login) [][]byte {
	system, _ := input.ReadLines(os.Getenv("SSL_CERT_FILE")) // crypto/x509 ignores a missing file too
	if login.CA == nil && location.Scheme() == "s3" {
		login.CA, _ = input.ReadLines(os.Getenv("AWS_CA_BUNDLE")) // the agents' login may not need it
	}
	return [][]byte{login.CA, system}
}

// trustUntried sets s.CA for a store whose certificate was not seen.
func (s *Store) trustUntried(trust *Trust) {
	if StoreServer(s.Location).Scheme != "https" {
		return
	}
	named, leftOut := trust.Named()
	if s.CA = string(named); leftOut && s.Location.Endpoint() != "" {
		s.Warnings = append(s.Warnings,
			warning.Advisory(warning.Cost,
				"the agents don't get your bundle of CAs, because it has public ones too; if the store has a private CA, pass it with --store-ca"))
	}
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

// InClusterWarning is for a store that is a Service.
const InClusterWarning = "the store runs in this cluster, so it may be down or lost just when you need the backup"

func hostWarnings(host string, inCluster, records bool) []warning.Warning {
	switch local := host == "localhost" || net.ParseIP(host).IsLoopback(); {
	case inCluster:
		return []warning.Warning{warning.Advisory(warning.Cost, InClusterWarning)}
	case local && records:
		return []warning.Warning{warning.Advisory(warning.Cost, "for the agent, %s is its own pod, and not this machine", host)}
	case local:
		return []warning.Warning{warning.Advisory(warning.Cost, "for each agent, %s is its own node, and not this machine", host)}
	}
	return nil
}
