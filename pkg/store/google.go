package store

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"cloud.google.com/go/auth"
	"cloud.google.com/go/auth/credentials"
	"cloud.google.com/go/auth/httptransport"
	"cloud.google.com/go/storage"
	"github.com/googleapis/gax-go/v2"
	"gocloud.dev/blob/gcsblob"
	"google.golang.org/api/option"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

const (
	googleScheme      = gcsblob.Scheme
	googleFileEnv     = "GOOGLE_APPLICATION_CREDENTIALS"
	googleKeyEnv      = "GOOGLE_APPLICATION_CREDENTIALS_JSON" // the content of a service account's key file
	googleEmulatorEnv = "STORAGE_EMULATOR_HOST"               // HOST:PORT or a URL
)

func (b *Bucket) openGoogle(ctx context.Context, l Location, access Access) error {
	roots, err := access.roots()
	if err != nil {
		return err
	}
	options, err := url.ParseQuery(l.query)
	if err != nil {
		return err
	}
	account := newGoogleAccount(access)
	sender := newClient(roots, b.limit)
	endpoint, err := account.connect(ctx, sender, options)
	if err != nil {
		return err
	}
	sender.Transport = googleTransport{sender.Transport}
	// The sender signs the requests. Without these options, Google's client would look for credentials and an emulator
	// by itself, and a variable could make it export metrics.
	client, err := storage.NewClient(ctx, option.WithHTTPClient(sender), option.WithoutAuthentication(),
		option.WithEndpoint(endpoint+"/storage/v1/"), storage.WithDisabledClientMetrics(), storage.WithJSONReads())
	if err != nil {
		return err
	}
	client.SetRetry(storage.WithPolicy(storage.RetryAlways), storage.WithMaxAttempts(googleAttempts),
		storage.WithErrorFunc(isTransientAtGoogle), storage.WithBackoff(gax.Backoff{Initial: b.limit / 20}))
	b.account = account
	b.Bucket, err = gcsblob.OpenBucket(ctx, nil, l.bucket, &gcsblob.Options{Client: client})
	return err
}

// googleAccount has a key's content or its file. Both are empty for gcloud's login and for a workload identity.
type googleAccount struct {
	key, file, emulator string
	ofProcess           bool // the files and the identity of this process may be used
}

func newGoogleAccount(access Access) *googleAccount {
	account := &googleAccount{key: access.getenv(googleKeyEnv), emulator: access.getenv(googleEmulatorEnv), ofProcess: access.Env == nil}
	switch file := access.getenv(googleFileEnv); {
	case account.key != "":
	case strings.HasPrefix(file, "{"): // a Secret that was made from the file
		account.key = file
	case account.ofProcess:
		account.file = file
	}
	return account
}

// connect returns the server's URL. It makes sender sign its requests, unless the server needs no credentials.
func (a *googleAccount) connect(ctx context.Context, sender *http.Client, options url.Values) (endpoint string, err error) {
	domain := options.Get("universe_domain")
	switch {
	case strings.Contains(a.emulator, "://"):
		return strings.TrimRight(a.emulator, "/"), nil
	case a.emulator != "":
		return "http://" + strings.TrimRight(a.emulator, "/"), nil
	case isTrue(options, "anonymous"), !options.Has("anonymous") && options.Get("access_id") == "-":
		return "https://storage." + cmp.Or(domain, "googleapis.com"), nil
	}
	unsigned := *sender
	found, err := a.findCredentials(&credentials.DetectOptions{
		Scopes: []string{"https://www.googleapis.com/auth/cloud-platform"}, UniverseDomain: domain, Client: &unsigned,
	})
	if err != nil {
		return "", &failure{ErrNoKeys, fmt.Errorf("find Google's credentials: %w", err)}
	}
	domain, err = found.UniverseDomain(ctx)
	if err != nil {
		return "", fmt.Errorf("find the domain of Google's credentials: %w", err)
	}
	signing, err := httptransport.NewClient(&httptransport.Options{
		Credentials: found, UniverseDomain: domain, BaseRoundTripper: unsigned.Transport, DisableTelemetry: true,
	})
	if err != nil {
		return "", err
	}
	sender.Transport = signing.Transport
	return "https://storage." + domain, nil
}

// findCredentials accepts only a service account's key from a variable: other types name files and programs of this machine.
func (a *googleAccount) findCredentials(o *credentials.DetectOptions) (*auth.Credentials, error) {
	if a.key == "" && a.ofProcess {
		return credentials.DetectDefault(o)
	}
	if a.key == "" {
		return nil, errors.New(googleKeyEnv + " is missing")
	}
	found, err := credentials.NewCredentialsFromJSON(credentials.ServiceAccount, []byte(a.key), o)
	if err != nil {
		return nil, fmt.Errorf("%s must have the content of a service account's key file: %w", googleKeyEnv, err)
	}
	return found, nil
}

func (a *googleAccount) login(context.Context) (login Login, err error) {
	if a.emulator != "" { // it needs no key
		return Login{Env: map[string]string{googleEmulatorEnv: a.emulator}}, nil
	}
	key := []byte(a.key)
	if a.file != "" {
		if key, err = input.ReadLines(a.file); err != nil {
			return login, &failure{ErrNoKeys, fmt.Errorf("read %s: %w", googleFileEnv, err)}
		}
	}
	// The other types are a person's own login, or name files and programs of this machine.
	var file struct{ Type string }
	var line bytes.Buffer
	if json.Unmarshal(key, &file) != nil || file.Type != "service_account" || json.Compact(&line, key) != nil {
		return login, fmt.Errorf("%w: %s doesn't name the key file of a service account", ErrNoStaticKeys, googleFileEnv)
	}
	return Login{Env: map[string]string{googleKeyEnv: line.String()}}, nil
}
