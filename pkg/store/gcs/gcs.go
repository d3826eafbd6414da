// Package gcs is a Google Cloud Storage driver for gocloud.dev/blob. Google's generated client for the JSON API does
// the work: credentials, requests, and uploads in chunks. Google's full client, cloud.google.com/go/storage, uploads
// with the same code.
//
// gocloud.dev has a driver of its own, gcsblob. It needs the full client, whose gRPC half makes
// a release 16 MB larger, which is more than test/release allows:
//
//	                                  binary   gzip -9  our lines
//	our own client, until 99c677f     68.0 MB  21.4 MB      1,011
//	google.golang.org/api/storage/v1  69.6 MB  21.9 MB        515
//	gocloud.dev/blob/gcsblob          85.5 MB  25.9 MB         70
//
// These are for linux/amd64, from:
//
//	make build && wc -c bin/kubectl-etcd && gzip -9c bin/kubectl-etcd | wc -c
package gcs

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"cloud.google.com/go/auth"
	"cloud.google.com/go/auth/credentials"
	"cloud.google.com/go/auth/httptransport"
	"github.com/googleapis/gax-go/v2"
	"gocloud.dev/blob"
	"gocloud.dev/blob/driver"
	"gocloud.dev/gcerrors"
	"google.golang.org/api/googleapi"
	"google.golang.org/api/option"
	"google.golang.org/api/storage/v1"
)

// Scheme is the scheme of the URLs that Open accepts.
const Scheme = "gs"

var (
	errNoSigning = errors.New("gcs: signed URLs are not supported")
	errNoKey     = errors.New("gcs: the object's name is empty")
)

// bucket is a driver.Bucket.
type bucket struct {
	service *storage.Service
	name    string
	backoff gax.Backoff // between the attempts of a request
}

// Open opens gs://BUCKET without sending a request to it. The query may hold the options that
// gocloud.dev documents for reading and writing: anonymous=true or access_id=- for no
// credentials, and universe_domain. If STORAGE_EMULATOR_HOST is set (HOST:PORT or a URL), that
// server is used instead of Google.
func Open(ctx context.Context, u *url.URL) (*blob.Bucket, error) {
	return OpenWith(ctx, u, Options{})
}

// Options change how OpenWith reaches Google.
type Options struct {
	Client *http.Client  // sends the requests; nil means http.DefaultClient
	Pause  time.Duration // before the second attempt of a request, at most; 0 means one second
	// Env replaces the environment if it is not nil. The credentials of this process are then not used, but the key
	// of a service account in GOOGLE_APPLICATION_CREDENTIALS_JSON.
	Env map[string]string
}

// CredentialsError means that no credentials were found.
type CredentialsError struct{ Err error }

func (e *CredentialsError) Error() string { return "find Google's credentials: " + e.Err.Error() }
func (e *CredentialsError) Unwrap() error { return e.Err }

// OpenWith is Open with options.
func OpenWith(ctx context.Context, u *url.URL, o Options) (*blob.Bucket, error) {
	b, err := open(ctx, u, o)
	if err != nil {
		return nil, err
	}
	return blob.NewBucket(b), nil
}

func open(ctx context.Context, u *url.URL, o Options) (*bucket, error) {
	options, err := clientOptions(ctx, u.Query(), o)
	if err != nil {
		return nil, err
	}
	service, err := storage.NewService(ctx, options...)
	if err != nil {
		return nil, err
	}
	service.UserAgent = "kubectl-etcd" // for the bucket's audit log
	return &bucket{service: service, name: u.Host, backoff: gax.Backoff{Initial: o.Pause}}, nil
}

func clientOptions(ctx context.Context, query url.Values, o Options) ([]option.ClientOption, error) {
	for name := range query {
		if !slices.Contains([]string{"anonymous", "access_id", "universe_domain", "private_key_path"}, name) {
			return nil, fmt.Errorf("invalid query parameter %q", name)
		}
	}
	client := cmp.Or(o.Client, http.DefaultClient)
	host := o.Env["STORAGE_EMULATOR_HOST"]
	if o.Env == nil {
		host = os.Getenv("STORAGE_EMULATOR_HOST")
	}
	if host != "" {
		if !strings.Contains(host, "://") {
			host = "http://" + host
		}
		return []option.ClientOption{option.WithHTTPClient(client), option.WithEndpoint(strings.TrimRight(host, "/") + "/storage/v1/")}, nil
	}
	domain := query.Get("universe_domain")
	anonymous := query.Get("access_id") == "-"
	if text := query.Get("anonymous"); text != "" {
		var err error
		if anonymous, err = strconv.ParseBool(text); err != nil {
			return nil, fmt.Errorf("invalid value %q for query parameter \"anonymous\": want true or false", text)
		}
	}
	if anonymous {
		return []option.ClientOption{option.WithHTTPClient(client), option.WithUniverseDomain(domain)}, nil
	}
	found, err := findCredentials(o.Env, &credentials.DetectOptions{Scopes: []string{storage.CloudPlatformScope}, UniverseDomain: domain, Client: client})
	if err != nil {
		return nil, &CredentialsError{err}
	}
	if domain, err = found.UniverseDomain(ctx); err != nil {
		return nil, fmt.Errorf("find the domain of Google's credentials: %w", err)
	}
	signing, err := httptransport.NewClient(&httptransport.Options{Credentials: found, UniverseDomain: domain, BaseRoundTripper: client.Transport, DisableTelemetry: true})
	if err != nil {
		return nil, err
	}
	signing.CheckRedirect = client.CheckRedirect
	return []option.ClientOption{option.WithHTTPClient(signing), option.WithUniverseDomain(domain)}, nil
}

// findCredentials accepts only a service account's key from env: other types name files and programs of this machine.
func findCredentials(env map[string]string, o *credentials.DetectOptions) (*auth.Credentials, error) {
	const variable = "GOOGLE_APPLICATION_CREDENTIALS_JSON"
	switch {
	case env == nil:
		return credentials.DetectDefault(o)
	case env[variable] == "":
		return nil, errors.New(variable + " is missing")
	}
	found, err := credentials.NewCredentialsFromJSON(credentials.ServiceAccount, []byte(env[variable]), o)
	if err != nil {
		return nil, fmt.Errorf("%s must have the content of a service account's key file: %w", variable, err)
	}
	return found, nil
}

// Attributes returns an object's size, times and other properties.
func (b *bucket) Attributes(ctx context.Context, key string) (*driver.Attributes, error) {
	call := b.service.Objects.Get(b.name, key).Context(ctx)
	var o *storage.Object
	if err := b.retry(ctx, func() (err error) { o, err = call.Do(); return err }); err != nil {
		return nil, err
	}
	return &driver.Attributes{
		CacheControl:       o.CacheControl,
		ContentDisposition: o.ContentDisposition,
		ContentEncoding:    o.ContentEncoding,
		ContentLanguage:    o.ContentLanguage,
		ContentType:        o.ContentType,
		Metadata:           o.Metadata,
		CreateTime:         parseTime(o.TimeCreated),
		ModTime:            parseTime(o.Updated),
		Size:               int64(o.Size),
		MD5:                parseMD5(o.Md5Hash),
		ETag:               strconv.Quote(o.Etag),
	}, nil
}

// ListPaged returns one page of the objects and folders.
func (b *bucket) ListPaged(ctx context.Context, o *driver.ListOptions) (*driver.ListPage, error) {
	if err := before(o.BeforeList); err != nil {
		return nil, err
	}
	call := b.service.Objects.List(b.name).Context(ctx).Prefix(o.Prefix).Delimiter(o.Delimiter).PageToken(string(o.PageToken)).
		Fields("nextPageToken", "prefixes", "items(name,size,updated,md5Hash)")
	if o.PageSize > 0 {
		call.MaxResults(int64(o.PageSize))
	}
	var got *storage.Objects
	if err := b.retry(ctx, func() (err error) { got, err = call.Do(); return err }); err != nil {
		return nil, err
	}
	page := &driver.ListPage{NextPageToken: []byte(got.NextPageToken)}
	for _, o := range got.Items {
		page.Objects = append(page.Objects, &driver.ListObject{Key: o.Name, ModTime: parseTime(o.Updated), Size: int64(o.Size), MD5: parseMD5(o.Md5Hash)})
	}
	for _, prefix := range got.Prefixes {
		page.Objects = append(page.Objects, &driver.ListObject{Key: prefix, IsDir: true})
	}
	slices.SortFunc(page.Objects, func(x, y *driver.ListObject) int { return strings.Compare(x.Key, y.Key) })
	return page, nil
}

// parseTime reads Google's times, which are RFC 3339. A time that is missing is zero.
func parseTime(text string) time.Time {
	t, _ := time.Parse(time.RFC3339, text)
	return t
}

func parseMD5(text string) []byte {
	sum, _ := base64.StdEncoding.DecodeString(text)
	return sum
}

// Delete deletes an object. If Google's answer is lost, the next attempt may return NotFound
// for the object that was just deleted.
func (b *bucket) Delete(ctx context.Context, key string, o *driver.DeleteOptions) error {
	if err := before(o.BeforeDelete); err != nil {
		return err
	}
	call := b.service.Objects.Delete(b.name, key).Context(ctx)
	return b.retry(ctx, func() error { return call.Do() })
}

// Copy copies within Google, which takes several requests for a large object.
func (b *bucket) Copy(ctx context.Context, to, from string, o *driver.CopyOptions) error {
	if err := before(o.BeforeCopy); err != nil {
		return err
	}
	call := b.service.Objects.Rewrite(b.name, from, b.name, to, &storage.Object{}).Context(ctx)
	for {
		var progress *storage.RewriteResponse
		if err := b.retry(ctx, func() (err error) { progress, err = call.Do(); return err }); err != nil || progress.Done {
			return err
		}
		call.RewriteToken(progress.RewriteToken)
	}
}

// SignedURL is not needed for archives.
func (b *bucket) SignedURL(context.Context, string, *driver.SignedURLOptions) (string, error) {
	return "", errNoSigning
}

// Close does nothing: idle connections end by themselves.
func (b *bucket) Close() error { return nil }

// As gives access to none of Google's types.
func (b *bucket) As(any) bool { return false }

// ErrorAs gives access to none of Google's types. errors.As finds a *googleapi.Error.
func (b *bucket) ErrorAs(error, any) bool { return false }

// before runs one of gocloud.dev's callbacks, which can't reach any of Google's types.
func before(callback func(func(any) bool) error) error {
	if callback == nil {
		return nil
	}
	return callback(func(any) bool { return false })
}

// ErrorCode returns gocloud.dev's code for an error. gocloud.dev's own driver returns NotFound for 403, which makes an
// archive look empty when access is denied.
func (b *bucket) ErrorCode(err error) gcerrors.ErrorCode {
	switch {
	case errors.Is(err, errNoSigning):
		return gcerrors.Unimplemented
	case errors.Is(err, errNoKey):
		return gcerrors.InvalidArgument
	}
	switch statusOf(err) {
	case http.StatusBadRequest:
		return gcerrors.InvalidArgument
	case http.StatusUnauthorized, http.StatusForbidden:
		return gcerrors.PermissionDenied
	case http.StatusNotFound:
		return gcerrors.NotFound
	case http.StatusPreconditionFailed:
		return gcerrors.FailedPrecondition
	case http.StatusTooManyRequests:
		return gcerrors.ResourceExhausted
	}
	return gcerrors.Unknown
}

// statusOf returns the HTTP status that an error came with, or 0.
func statusOf(err error) int {
	var answer *googleapi.Error
	if errors.As(err, &answer) {
		return answer.Code
	}
	return 0
}
