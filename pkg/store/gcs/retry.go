package gcs

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/url"
	"strings"

	"cloud.google.com/go/auth"
	"github.com/googleapis/gax-go/v2"
)

// maxAttempts limits how many times a request is sent. Without a limit Google's client continues until the context
// ends. The clients of S3 and Azure try three and four times.
const maxAttempts = 4

// retry repeats a request that failed for a possibly transient reason.
func (b *bucket) retry(ctx context.Context, request func() error) error {
	again, backoff := limited(), b.backoff
	for {
		err := request()
		if !again(err) {
			return withoutQuery(err)
		}
		if err := gax.Sleep(ctx, backoff.Pause()); err != nil {
			return err
		}
	}
}

// limited returns a func that decides after each attempt whether to retry. A success resets the count: an upload uses
// one func for all of its chunks.
func limited() func(error) bool {
	failed := 0
	return func(err error) bool {
		if err == nil {
			failed = 0
			return false
		}
		failed++
		return failed < maxAttempts && mayPass(err)
	}
}

// mayPass reports whether the same request may succeed in a moment: the server is in trouble,
// or the connection broke. https://cloud.google.com/storage/docs/retry-strategy
func mayPass(err error) bool {
	if status := statusOf(err); status != 0 {
		return status == http.StatusRequestTimeout || status == http.StatusTooManyRequests || status >= 500
	}
	var token *auth.Error
	if errors.As(err, &token) {
		return token.Temporary()
	}
	var dns *net.DNSError
	if errors.As(err, &dns) {
		return !dns.IsNotFound
	}
	var certificate *tls.CertificateVerificationError
	return !errors.As(err, &certificate)
}

// withoutQuery shortens the URL in an error of net/http. The query of an upload's URL is a
// secret: whoever has it can write to the object.
func withoutQuery(err error) error {
	var u *url.Error
	if errors.As(err, &u) {
		address, _, _ := strings.Cut(u.URL, "?")
		return &url.Error{Op: u.Op, URL: address, Err: u.Err}
	}
	return err
}
