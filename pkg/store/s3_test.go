package store

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awss3 "github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
	"github.com/kubectl-etcd/kubectl-etcd/test/s3"
)

// inParts is the size of an object that is uploaded in parts.
const inParts = 17 << 20

func keysOf(server *s3.Server) map[string]string {
	return map[string]string{"AWS_ACCESS_KEY_ID": server.AccessKey, "AWS_SECRET_ACCESS_KEY": server.SecretKey}
}

// openBehind opens a server's bucket over HTTPS. passes sees each request first, and may answer it instead.
func openBehind(t *testing.T, server *s3.Server, query string, limit time.Duration, passes func(http.ResponseWriter, *http.Request) bool) *Bucket {
	t.Helper()
	endpoint, ca := s3.ListenTLS(t, func(w http.ResponseWriter, r *http.Request) {
		if passes(w, r) {
			server.Handler().ServeHTTP(w, r)
		}
	})
	l, err := ParseLocation(endpoint + "/" + server.Bucket + query)
	if err != nil {
		t.Fatal(err)
	}
	bucket, err := openObjects(t.Context(), l, Access{CA: ca.PEM, Env: keysOf(server)}, limit)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = bucket.Close() })
	return bucket
}

// refusing lets a server refuse the requests that it doesn't support.
func refusing(answer http.HandlerFunc, unsupported func(*http.Request) bool) func(http.ResponseWriter, *http.Request) bool {
	return func(w http.ResponseWriter, r *http.Request) bool {
		if unsupported(r) {
			answer(w, r)
			return false
		}
		return true
	}
}

// Google changes Accept-Encoding before it checks the signature. A second attempt must not sign it either.
func TestAcceptEncodingIsNotSigned(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	bucket := openBehind(t, s3.StartFake(t), "", longLimit, func(w http.ResponseWriter, r *http.Request) bool {
		signature, encoding := r.Header.Get("Authorization"), r.Header.Get("Accept-Encoding")
		if !strings.Contains(signature, "SignedHeaders=") || strings.Contains(signature, "accept-encoding") || encoding != "identity" {
			t.Errorf("%s %s accepts %q, and is signed with %q", r.Method, r.URL, encoding, signature)
		}
		if requests.Add(1) == 1 {
			refusal(503, "SlowDown")(w, r)
			return false
		}
		return true
	})
	if err := bucket.Try(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestServersThatLackSomething(t *testing.T) {
	t.Parallel()
	needs.Time(t, "its input is large")
	server := s3.StartFake(t)
	conditional := func(r *http.Request) bool { return r.Header.Get("If-None-Match") != "" }
	for name, passes := range map[string]func(http.ResponseWriter, *http.Request) bool{
		"conditional writes with 501": refusing(refusal(501, "NotImplemented"), conditional),
		"conditional writes with 400": refusing(refusal(400, "NotImplemented"), conditional),
		"conditional writes, without saying so": func(_ http.ResponseWriter, r *http.Request) bool {
			if conditional(r) {
				_ = os.Remove(filepath.Join(server.Dir, r.URL.Path)) // the header is signed, so it must stay
			}
			return true
		},
		"trailing checksums": refusing(refusal(400, "XAmzContentSHA256Mismatch"), func(r *http.Request) bool {
			return r.Header.Get("X-Amz-Trailer") != "" || r.Header.Get("X-Amz-Checksum-Algorithm") != ""
		}),
		"uploads without a checksum, as with object lock": refusing(refusal(400, "MissingContentMD5"), func(r *http.Request) bool {
			return r.Method == http.MethodPut && r.Header.Get("Content-Md5") == ""
		}),
	} {
		for _, size := range []int{1000, inParts} {
			t.Run(name, func(t *testing.T) { objectOf(t, openBehind(t, server, "", stallLimit, passes), size) })
		}
	}
}

func TestRegionIsFollowed(t *testing.T) {
	t.Parallel()
	server := s3.StartFake(t)
	for name, answer := range map[string]http.HandlerFunc{
		"redirect": func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("X-Amz-Bucket-Region", "us-east-1")
			refusal(301, "PermanentRedirect")(w, r)
		},
		"message": page(400, "<Error><Code>AuthorizationHeaderMalformed</Code><Message>the region 'eu-1' is wrong; expecting 'us-east-1'</Message></Error>"),
	} {
		bucket := openBehind(t, server, "?region=eu-1", stallLimit, refusing(answer, func(r *http.Request) bool {
			return !strings.Contains(r.Header.Get("Authorization"), "/us-east-1/")
		}))
		if err := bucket.Try(t.Context()); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if login, err := bucket.Login(t.Context()); err != nil || login.Env["AWS_REGION"] != "us-east-1" {
			t.Errorf("%s: the login has the region %q, %v", name, login.Env["AWS_REGION"], err)
		}
		err := openBehind(t, server, "", stallLimit, refusing(answer, func(*http.Request) bool { return true })).Try(t.Context())
		if !errors.Is(err, ErrRegion) || !strings.Contains(err.Error(), "the bucket is in us-east-1") {
			t.Errorf("%s in every region: %v, want ErrRegion with the region's name", name, err)
		}
	}
}

// answering is an HTTP client that sends nothing.
type answering func(*http.Request) (status int, body string)

func (a answering) Do(r *http.Request) (*http.Response, error) {
	status, body := a(r)
	return &http.Response{StatusCode: status, Header: http.Header{}, Body: io.NopCloser(strings.NewReader(body))}, nil
}

// cleanAWS hides this machine's settings, and returns the path of the file for profiles.
func cleanAWS(t *testing.T) (profiles string) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
			_ = os.Unsetenv(name)
		}
	}
	profiles = filepath.Join(t.TempDir(), "config")
	t.Setenv("AWS_CONFIG_FILE", profiles)
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", os.DevNull)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	return profiles
}

func TestWhereRequestsGo(t *testing.T) {
	for _, test := range []struct{ location, variable, url, region string }{
		{"s3://bucket", "", "https://bucket.s3.us-east-1.amazonaws.com/key", "us-east-1"},
		{"s3://bucket", "AWS_DEFAULT_REGION=eu-west-1", "https://bucket.s3.eu-west-1.amazonaws.com/key", "eu-west-1"},
		{"s3://bucket?region=us-east-2&dualstack=true", "", "https://bucket.s3.dualstack.us-east-2.amazonaws.com/key", "us-east-2"},
		{"s3://bucket?endpoint=https://minio.example.com", "AWS_DEFAULT_REGION=eu-1", "https://minio.example.com/bucket/key", "eu-1"},
		{"s3://bucket?endpoint=https://minio.example.com&use_path_style=false", "", "https://bucket.minio.example.com/key", "us-east-1"},
		{"s3://bucket?endpoint=https://minio.example.com", "AWS_ENDPOINT_URL=https://other.example.com", "https://minio.example.com/bucket/key", "us-east-1"},
		{"s3://bucket", "AWS_ENDPOINT_URL=minio.example.com:9000\n", "https://minio.example.com:9000/bucket/key", "us-east-1"},
		{"s3://bucket", "AWS_ENDPOINT_URL_S3=s3.us-west-004.backblazeb2.com", "https://s3.us-west-004.backblazeb2.com/bucket/key", "us-west-004"},
		{"https://oss.example.com/bucket", "", "https://bucket.oss.example.com/key", "us-east-1"}, // it refuses path style
		{"https://a1.r2.cloudflarestorage.com/bucket", "AWS_REGION=eu-west-1", "https://a1.r2.cloudflarestorage.com/bucket/key", "auto"},
	} {
		t.Run(test.location, func(t *testing.T) {
			cleanAWS(t)
			env := map[string]string{"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test"}
			if name, value, ok := strings.Cut(test.variable, "="); ok {
				env[name] = value
			}
			for name, value := range env {
				t.Setenv(name, value)
			}
			for _, access := range []Access{{}, {Env: env}} {
				if url, signature := whereTo(t, test.location, access); url != test.url || !strings.Contains(signature, "/"+test.region+"/") {
					t.Errorf("%s with %s, want %s in %s", url, signature, test.url, test.region)
				}
			}
		})
	}
}

// whereTo returns the URL and the signature of the last request for an object, without sending any.
func whereTo(t *testing.T, location string, access Access) (url, signature string) {
	bucket, err := OpenBucketWith(t.Context(), location, false, access)
	var client *awss3.Client
	if err != nil || !bucket.As(&client) {
		t.Fatal(err)
	}
	_, err = client.GetObject(t.Context(), &awss3.GetObjectInput{Bucket: aws.String("bucket"), Key: aws.String("key")}, func(o *awss3.Options) {
		o.HTTPClient = answering(func(r *http.Request) (int, string) {
			url, signature = r.URL.Scheme+"://"+r.URL.Host+r.URL.Path, r.Header.Get("Authorization")
			switch {
			case r.URL.Host == "oss.example.com":
				return 403, "<Error><Code>SecondLevelDomainForbidden</Code></Error>"
			case strings.Contains(url, ".r2.") && !strings.Contains(signature, "/auto/"):
				return 400, "<Error><Code>InvalidRegionName</Code></Error>"
			}
			return 200, ""
		})
	})
	if err != nil {
		t.Error(err)
	}
	return url, signature
}

func TestLogin(t *testing.T) {
	const profiles = `[default]
region = eu-1
endpoint_url = http://127.0.0.1:1
aws_access_key_id = id
aws_secret_access_key = secret
[profile session]
aws_access_key_id = id
aws_secret_access_key = secret
aws_session_token = token
`
	if err := os.WriteFile(cleanAWS(t), []byte(profiles), 0o600); err != nil {
		t.Fatal(err)
	}
	login := func(location string, env map[string]string) (Login, error) {
		bucket, err := OpenBucketWith(t.Context(), location, false, Access{Env: env})
		if err != nil {
			return Login{}, err
		}
		defer bucket.Close()
		return bucket.Login(t.Context())
	}
	want := map[string]string{"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "secret", "AWS_REGION": "eu-1", "AWS_ENDPOINT_URL_S3": "http://127.0.0.1:1"}
	for _, env := range []map[string]string{nil, want} {
		if got, err := login("s3://bucket", env); err != nil || got.Expires || !maps.Equal(got.Env, want) {
			t.Errorf("%+v, %v, want %v", got, err, want)
		}
	}
	if got, err := login("http://127.0.0.1:1/bucket?profile=session", nil); err != nil || !got.Expires || got.Env["AWS_SESSION_TOKEN"] != "token" {
		t.Errorf("with a session token: %+v, %v", got, err)
	}
	azure := map[string]string{"AZURE_STORAGE_ACCOUNT": "acme", "AZURE_STORAGE_KEY": "a2V5"}
	if got, err := login("azblob://container", azure); err != nil || !maps.Equal(got.Env, azure) {
		t.Errorf("%+v, %v, want %v", got, err, azure)
	}
	for _, location := range []string{"http://127.0.0.1:1/bucket", "azblob://container?storage_account=acme", "gs://bucket"} {
		if _, err := login(location, map[string]string{}); !errors.Is(err, ErrNoKeys) {
			t.Errorf("%s with an empty Secret: %v, want ErrNoKeys", location, err)
		}
	}
	if _, err := login("gs://bucket?anonymous=true", nil); !errors.Is(err, ErrNoStaticKeys) {
		t.Errorf("%v, want ErrNoStaticKeys", err)
	}
}

func TestAWSCABundle(t *testing.T) {
	cleanAWS(t)
	server := s3.StartFake(t).WithTLS(t)
	server.Login(t)
	t.Setenv("AWS_CA_BUNDLE", server.CAFile)
	for _, ca := range [][]byte{nil, s3.NewCA(t).PEM} {
		bucket, err := OpenBucketWith(t.Context(), server.URL(""), false, Access{CA: ca})
		if err == nil {
			err = bucket.Try(t.Context())
		}
		if err != nil {
			t.Error(err)
		}
	}
}

func TestCancelledUploadIsAborted(t *testing.T) {
	t.Parallel()
	needs.Time(t, "its input is large")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var aborted atomic.Bool
	bucket := openBehind(t, s3.StartFake(t), "", stallLimit, func(_ http.ResponseWriter, r *http.Request) bool {
		if r.URL.Query().Has("partNumber") {
			cancel()
		}
		aborted.CompareAndSwap(false, r.Method == http.MethodDelete && r.URL.Query().Has("uploadId"))
		return true
	})
	err := bucket.put(ctx, "key", func(w io.Writer) error { _, err := w.Write(make([]byte, 2*inParts)); return err })
	if !errors.Is(err, context.Canceled) || !aborted.Load() {
		t.Errorf("%v, aborted: %v", err, aborted.Load())
	}
}

func TestCopyBaseNeedsNoCopyInTheStore(t *testing.T) {
	t.Parallel()
	bucket := openBehind(t, s3.StartFake(t), "", stallLimit, refusing(refusal(400, "InvalidRequest"), func(r *http.Request) bool {
		return r.Header.Get("X-Amz-Copy-Source") != ""
	}))
	a, from, to := &Archive{bucket: bucket, id: ArchiveID{"cluster", "main"}}, NewTimelineID(noon, 1), NewTimelineID(noon, 2)
	object := a.baseObject(mark, false)
	if err := errors.Join(putText(t, bucket, a.key(from, object), "a base"), a.CopyBase(t.Context(), from, to, mark), a.CopyBase(t.Context(), from, to, mark)); err != nil {
		t.Fatal(err)
	}
	if got, err := first(t.Context(), bucket, a.key(to, object), -1); err != nil || !bytes.Equal(got, []byte("a base")) {
		t.Errorf("the copy is %q, %v", got, err)
	}
}

// A server that knows only the first version of listings ignores list-type=2, and sends no token for the next page.
func TestListingWithoutItsNextPage(t *testing.T) {
	t.Parallel()
	endpoint := serve(t, page(200, "<ListBucketResult><IsTruncated>true</IsTruncated><NextMarker>a</NextMarker><Contents><Key>a</Key><Size>1</Size><LastModified>2026-01-01T00:00:00Z</LastModified></Contents></ListBucketResult>"))
	if list, err := openAt(t, "s3", endpoint, nil, longLimit).objects(t.Context(), ""); err == nil || !strings.Contains(err.Error(), "ListObjectsV2") {
		t.Errorf("%v, %v; want an error, not a part of the objects", list, err)
	}
}
