package store

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store/gcs"
)

const (
	googleFileEnv     = "GOOGLE_APPLICATION_CREDENTIALS"
	googleKeyEnv      = "GOOGLE_APPLICATION_CREDENTIALS_JSON" // the content of a service account's key file
	googleEmulatorEnv = "STORAGE_EMULATOR_HOST"
)

func (b *Bucket) openGoogle(ctx context.Context, l Location, access Access) error {
	roots, err := access.roots()
	if err != nil {
		return err
	}
	account := &googleAccount{key: access.getenv(googleKeyEnv), emulator: access.getenv(googleEmulatorEnv)}
	switch file := access.getenv(googleFileEnv); {
	case account.key != "":
	case strings.HasPrefix(file, "{"): // a Secret that was made from the file
		account.key = file
	case access.Env == nil:
		account.file = file
	}
	env := access.Env
	if account.key != "" {
		env = map[string]string{googleKeyEnv: account.key, googleEmulatorEnv: account.emulator}
	}
	b.resumes, b.account = true, account
	b.Bucket, err = gcs.OpenWith(ctx, &url.URL{Scheme: l.scheme, Host: l.bucket, RawQuery: l.query}, gcs.Options{
		Client: newClient(roots, b.limit), Pause: b.limit / 20, Env: env,
	})
	if errors.As(err, new(*gcs.CredentialsError)) {
		return &failure{ErrNoKeys, err}
	}
	return err
}

// googleAccount has a key's content or its file. Both are empty for gcloud's login and for a workload identity.
type googleAccount struct{ key, file, emulator string }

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
