package store

import (
	"context"
	"errors"
	"fmt"
	"net/url"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/store/gcs"
)

func (b *Bucket) openGoogle(ctx context.Context, l Location, access Access) error {
	roots, err := access.roots()
	if err != nil {
		return err
	}
	b.resumes = true
	b.account = &fixedAccount{err: fmt.Errorf("%w: gs:// uses a key file or a workload identity", ErrNoStaticKeys)}
	b.Bucket, err = gcs.OpenWith(ctx, &url.URL{Scheme: l.scheme, Host: l.bucket, RawQuery: l.query}, gcs.Options{
		Client: newClient(roots, b.limit), Pause: b.limit / 20, Env: access.Env,
	})
	if errors.As(err, new(*gcs.CredentialsError)) {
		return &failure{ErrNoKeys, err}
	}
	return err
}
