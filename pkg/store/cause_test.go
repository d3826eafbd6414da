package store

import (
	"cmp"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
	"github.com/kubectl-etcd/kubectl-etcd/test/s3"
)

// Limits on the time without progress: for tests that wait for it, and for the others, whose pauses it shortens.
const (
	shortLimit = 500 * time.Millisecond
	longLimit  = 3 * time.Second
)

var schemes = []string{"s3", "gs", "azblob"}

// openAt opens a bucket of any scheme on a test's server.
func openAt(t *testing.T, scheme, endpoint string, ca []byte, limit time.Duration) *Bucket {
	t.Helper()
	protocol, host, _ := strings.Cut(endpoint, "://")
	l, err := ParseLocation(scheme + "://archive")
	if err != nil {
		t.Fatal(err)
	}
	bucket, err := openObjects(t.Context(), l, Access{CA: ca, Env: map[string]string{
		"AWS_ENDPOINT_URL": endpoint, "AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test", "STORAGE_EMULATOR_HOST": endpoint,
		"AZURE_STORAGE_ACCOUNT": "test", "AZURE_STORAGE_SAS_TOKEN": "sig=hunter2", "AZURE_STORAGE_DOMAIN": host, "AZURE_STORAGE_PROTOCOL": protocol,
	}}, limit)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = bucket.Close() })
	return bucket
}

func serve(t *testing.T, handler http.HandlerFunc) (endpoint string) {
	server := httptest.NewServer(handler)
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	return server.URL
}

// refusal answers with an error of S3 or Azure.
func refusal(status int, code string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		w.Header().Set("X-Ms-Error-Code", code)
		w.Header().Set("X-Amz-Request-Id", "A301B")
		w.WriteHeader(status)
		_, _ = fmt.Fprintf(w, "<Error><Code>%s</Code><Message>own words</Message></Error>", code)
	}
}

func page(status int, content string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Location", "/login")
		w.WriteHeader(status)
		_, _ = io.WriteString(w, content)
	}
}

func hang(_ http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	<-r.Context().Done()
}

func hangUp(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }

func putText(t *testing.T, b *Bucket, key, text string) error {
	return b.put(t.Context(), key, func(w io.Writer) error { _, err := io.WriteString(w, text); return err })
}

// requests are all that an archive sends.
var requests = map[string]func(*testing.T, *Bucket) error{
	"get":        func(t *testing.T, b *Bucket) error { _, err := first(t.Context(), b, "a/key", -1); return err },
	"list":       func(t *testing.T, b *Bucket) error { _, err := b.objects(t.Context(), "a/"); return err },
	"put":        func(t *testing.T, b *Bucket) error { return putText(t, b, "a/key", "x") },
	"attributes": func(t *testing.T, b *Bucket) error { _, err := b.Attributes(t.Context(), "a/key"); return err },
	"delete":     func(t *testing.T, b *Bucket) error { return b.Delete(t.Context(), "a/key") },
	"try":        func(t *testing.T, b *Bucket) error { return b.Try(t.Context()) },
}

// everyRequest checks that each kind of request fails with this cause, and is not taken for a verdict on the archive.
func everyRequest(t *testing.T, bucket *Bucket, want error) {
	t.Helper()
	errs := make(chan error)
	for name, request := range requests {
		go func() {
			err := request(t, bucket)
			if !errors.Is(err, want) || errors.Is(err, ErrNotFound) || errors.Is(err, ErrDamaged) || errors.Is(err, io.EOF) || strings.Contains(err.Error(), "hunter2") {
				errs <- fmt.Errorf("%s: %w", name, cmp.Or(err, errors.New("no error")))
				return
			}
			errs <- nil
		}()
	}
	for range requests {
		if err := <-errs; err != nil {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

func TestFailureIsNotAbsence(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it waits between tries")
	const html = "<html><body>Not here<br></body></html>"
	for _, scheme := range schemes {
		noBucket := map[string]http.HandlerFunc{
			"s3": refusal(404, "NoSuchBucket"), "azblob": refusal(404, "ContainerNotFound"),
			"gs": page(404, `{"error":{"code":404,"message":"The specified bucket does not exist."}}`),
		}
		for name, test := range map[string]struct {
			answer http.HandlerFunc
			want   error
		}{
			"missing bucket":    {noBucket[scheme], ErrNoBucket},
			"denied":            {refusal(403, "AccessDenied"), ErrDenied},
			"overloaded":        {refusal(503, "SlowDown"), ErrUnavailable},
			"404 of a proxy":    {page(404, html), ErrNotStore},
			"200 of a proxy":    {page(200, html), ErrNotStore},
			"redirect to login": {page(302, html), ErrNotStore},
			"hangs up":          {hangUp, ErrUnreachable},
		} {
			t.Run(scheme+" "+name, func(t *testing.T) {
				t.Parallel()
				everyRequest(t, openAt(t, scheme, serve(t, test.answer), nil, longLimit), test.want)
			})
		}
		t.Run(scheme+" closed port", func(t *testing.T) {
			t.Parallel()
			everyRequest(t, openAt(t, scheme, "http://127.0.0.1:1", nil, longLimit), ErrUnreachable)
		})
		t.Run(scheme+" silent", func(t *testing.T) {
			t.Parallel()
			everyRequest(t, openAt(t, scheme, serve(t, hang), nil, shortLimit), ErrUnreachable)
		})
	}
}

func TestOtherAnswerIsNoEmptyListing(t *testing.T) {
	t.Parallel()
	for _, body := range []string{"", "OK", "{}", "<ListAllMyBucketsResult></ListAllMyBucketsResult>"} {
		if err := requests["list"](t, openAt(t, "s3", serve(t, page(200, body)), nil, longLimit)); !errors.Is(err, ErrNotStore) {
			t.Errorf("%q: %v, want ErrNotStore", body, err)
		}
	}
}

// withCommonNameOnly returns a self-signed certificate as openssl req makes it by default.
func withCommonNameOnly(t *testing.T, host string) *tls.Config {
	t.Helper()
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	template := &x509.Certificate{Subject: pkix.Name{CommonName: host}, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}}
}

func TestCertificates(t *testing.T) {
	t.Parallel()
	ca := s3.NewCA(t)
	start := func(config *tls.Config) string {
		server := httptest.NewUnstartedServer(refusal(403, "AccessDenied"))
		server.TLS, server.Config.ErrorLog = config, log.New(io.Discard, "", 0)
		server.StartTLS()
		t.Cleanup(server.Close)
		return server.URL
	}
	right, other, plain := start(ca.Config("127.0.0.1")), start(ca.Config("store.invalid")), strings.Replace(serve(t, hangUp), "http", "https", 1)
	nameless := start(withCommonNameOnly(t, "127.0.0.1"))
	for _, scheme := range schemes {
		everyRequest(t, openAt(t, scheme, nameless, ca.PEM, longLimit), ErrNoServerName)
		everyRequest(t, openAt(t, scheme, right, ca.PEM, longLimit), ErrDenied)
		everyRequest(t, openAt(t, scheme, right, nil, longLimit), ErrUnknownCA)
		everyRequest(t, openAt(t, scheme, other, ca.PEM, longLimit), ErrServerName)
		everyRequest(t, openAt(t, scheme, plain, nil, longLimit), ErrPlainHTTP)
	}
	wrongName := hint.Failure{Err: requests["list"](t, openAt(t, "s3", other, ca.PEM, longLimit))}
	if way := waysToServerName(wrongName)[0].String(); !strings.Contains(way, "(store.invalid)") {
		t.Errorf("the hint doesn't list the certificate's names: %s", way)
	}
	if _, err := OpenBucketWith(t.Context(), right+"/archive", false, Access{CA: []byte("no PEM"), Env: map[string]string{}}); !errors.Is(err, ErrCA) {
		t.Errorf("%v, want ErrCA", err)
	}
}

func TestTryNamesStepAndCause(t *testing.T) {
	t.Parallel()
	server := s3.StartFake(t)
	for _, test := range []struct {
		step, request string // the request is a method, with a part of the URL
		answer        http.HandlerFunc
		want          error
	}{
		{"write", "PUT /", refusal(403, "SignatureDoesNotMatch"), ErrWrongKeys},
		{"write", "PUT /", refusal(403, "RequestTimeTooSkewed"), ErrClock},
		{"write", "PUT /", refusal(301, "PermanentRedirect"), ErrRegion},
		{"write", "PUT /", refusal(403, "SecondLevelDomainForbidden"), ErrPathStyle},
		{"read", "GET GetObject", refusal(403, "AccessDenied"), ErrDenied},
		{"list", "GET list-type", refusal(403, "AccessDenied"), ErrDenied},
		{"delete", "DELETE /", refusal(403, "AccessDenied"), ErrDenied},
	} {
		method, part, _ := strings.Cut(test.request, " ")
		bucket := openBehind(t, server, "", longLimit, func(w http.ResponseWriter, r *http.Request) bool {
			if r.Method != method || !strings.Contains(r.URL.String(), part) {
				return true
			}
			test.answer(w, r)
			return false
		})
		err := bucket.Try(t.Context())
		if failed, ok := errors.AsType[*TryError](err); !ok || failed.Step != test.step || !errors.Is(err, test.want) || !strings.Contains(err.Error(), "own words") {
			t.Errorf("%v, want %q in step %s, with the store's words", err, test.want, test.step)
		}
	}
}

func TestListedObjectIsNotAbsent(t *testing.T) {
	t.Parallel()
	bucket := openBehind(t, s3.StartFake(t), "", longLimit, func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodPut || r.URL.Query().Has("list-type") {
			return true
		}
		http.NotFound(w, r)
		return false
	})
	if err := putText(t, bucket, "a/key", "x"); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"get", "attributes", "delete"} {
		if err := requests[name](t, bucket); !errors.Is(err, ErrNotStore) {
			t.Errorf("%s: %v, want ErrNotStore", name, err)
		}
	}
}
