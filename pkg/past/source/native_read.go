package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"path"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// ErrElsewhere means that an object names a place at which no server is set to store its snapshots.
var ErrElsewhere = errors.New("no server is set to store its snapshots there")

const amazon = "s3.amazonaws.com"

// s3Server is the server of a snapshot in S3.
type s3Server struct{ Endpoint string }

// Script returns the script that prints a snapshot on its node, whose etcd has its data in dataDir.
func (s NativeSet) Script(one NativeSnapshot, dataDir string) (string, error) {
	flags, trusted := s.Servers[one.Node]
	folder := flags.Folder(dataDir)
	if !trusted || folder == "" || path.Dir(one.Location) != folder || one.Location != path.Clean(one.Location) {
		return "", fmt.Errorf("it is at %s on %s, and %w", command.Quote(one.Location), one.Node, ErrElsewhere)
	}
	return printFirst(command.Quote(one.Location)), nil
}

// DefaultScript returns the script that prints a snapshot from the default folder of k3s or RKE2.
func DefaultScript(name string) string {
	return printFirst("/var/lib/rancher/*/server/db/snapshots/" + command.Quote(name))
}

func printFirst(pattern string) string {
	return "for f in " + pattern + `; do if [ -f "$f" ]; then exec cat "$f"; fi; done; echo "there is no file $f" >&2; exit 1`
}

// Download writes a snapshot in S3 to w. It uses the login of access, and never the servers'.
func (s NativeSet) Download(ctx context.Context, secrets coreclient.SecretsGetter, one NativeSnapshot, access store.Access, w io.Writer) (err error) {
	location, err := s.bucketOf(ctx, secrets, one)
	if err != nil {
		return err
	}
	bucket, err := store.OpenBucketWith(ctx, location, false, access)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, bucket.Close()) }()
	if _, err := bucket.Login(ctx); err != nil {
		return err
	}
	return bucket.Download(ctx, path.Base(one.Location), w, nil)
}

// bucketOf returns the location of a snapshot's folder in S3, as a server's settings have it.
func (s NativeSet) bucketOf(ctx context.Context, secrets coreclient.SecretsGetter, one NativeSnapshot) (string, error) {
	var unread error
	for _, flags := range s.Servers {
		if name := flags["etcd-s3-config-secret"]; name != "" && flags["etcd-s3-bucket"] == "" { // it has the same keys
			secret, err := secrets.Secrets(metav1.NamespaceSystem).Get(ctx, name, metav1.GetOptions{ResourceVersion: nativeCached})
			if err != nil {
				unread = fmt.Errorf("read the servers' settings for S3: %w", err)
				continue
			}
			flags = NativeFlags{}
			for key, value := range secret.Data {
				flags[key] = string(value)
			}
		}
		folder, endpoint := path.Join(flags["etcd-s3-bucket"], flags["etcd-s3-folder"]), cmp.Or(flags["etcd-s3-endpoint"], amazon)
		if one.s3 != nil && cmp.Or(one.s3.Endpoint, amazon) == endpoint && one.Location == "s3://"+folder+"/"+path.Base(one.Location) {
			return "s3://" + folder + flags.s3Options(endpoint), nil
		}
	}
	return "", cmp.Or(unread, fmt.Errorf("it is at %s, and %w", command.Quote(one.Location), ErrElsewhere))
}

func (f NativeFlags) s3Options(endpoint string) string {
	options := url.Values{"region": {cmp.Or(f["etcd-s3-region"], "us-east-1")}}
	switch {
	case endpoint == amazon:
	case f.isOn("etcd-s3-insecure"):
		options.Set("endpoint", "http://"+endpoint)
	default:
		options.Set("endpoint", "https://"+endpoint)
	}
	return "?" + options.Encode()
}
