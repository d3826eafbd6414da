// Package heartbeat calls a service such as healthchecks.io or Uptime Kuma, which raises an alarm when the calls stop.
// The caller decides whether all is well. Nothing is ever sent to say that it isn't, because silence also works when the
// machine is gone.
//
// The address is a secret, and some services have the secret in the host's name. So no error or state of this package
// has any part of it, or any text of net/http or of the service, which may repeat it.
package heartbeat

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/errno"
)

// A call is tried again if the connection or the service fails, so that one lost packet or one 503 wakes no one.
const (
	tries      = 3
	retryPause = 300 * time.Millisecond
)

// webPage matches the start of a whole HTML document.
var webPage = regexp.MustCompile(`(?i)<!doctype html|<html[\s>]`)

// Call sends a GET, through the proxy that the environment names. It returns nil if the service has accepted it within
// limit. ca has certificates in PEM that are trusted besides the system's; it may be nil.
func Call(ctx context.Context, to Address, ca []byte, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, to.Reveal(), nil)
	if err != nil {
		return errors.New("its URL can't be requested")
	}
	request.Header.Set("User-Agent", "kubectl-etcd")
	client := newClient(ca)
	for try := 1; ; try++ {
		mayPass, err := callOnce(client, request, limit)
		if !mayPass || try == tries || deadline.Sleep(ctx, retryPause) != nil {
			return err
		}
	}
}

// callOnce sends a request. mayPass reports whether it has failed in a way that is worth another try.
func callOnce(client *http.Client, request *http.Request, limit time.Duration) (mayPass bool, err error) {
	response, err := client.Do(request)
	if err != nil {
		return true, classifyFailure(err, limit)
	}
	defer response.Body.Close() //nolint:errcheck // only read
	return response.StatusCode/100 == 5 || response.StatusCode == http.StatusRequestTimeout, checkAnswer(response)
}

func newClient(ca []byte) *http.Client {
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}
	if len(ca) > 0 {
		roots, err := x509.SystemCertPool()
		if err != nil {
			roots = x509.NewCertPool()
		}
		roots.AppendCertsFromPEM(ca)
		transport.TLSClientConfig = &tls.Config{RootCAs: roots}
	}
	// A redirect would give the address to another host as the Referer, and a login page would answer 200 for a call that
	// has never arrived.
	return &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// checkAnswer returns an error unless the service has counted the call.
func checkAnswer(response *http.Response) error {
	switch code := response.StatusCode; code / 100 {
	case 2:
	case 3:
		return fmt.Errorf("the service redirects the call (HTTP %d): use the final URL, without a login page", code)
	default:
		return fmt.Errorf("the service refuses the call: %s", strings.TrimSpace(fmt.Sprintf("HTTP %d %s", code, http.StatusText(code))))
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, 1024))
	if err != nil {
		return errors.New("the service's answer broke off")
	}
	// Uptime Kuma answers every unknown path with its page, and so do login pages. The content type can't decide, because
	// some services send a plain OK as text/html.
	if webPage.Match(body) {
		return errors.New("the service answers with a web page, so it has not counted the call: use the check's URL for pings or pushes")
	}
	// healthchecks.io answers these with 200: https://healthchecks.io/docs/http_api/#success-uuid
	switch strings.TrimSpace(string(body)) {
	case "OK (not found)":
		return errors.New("the service refuses the call: it has no check with this URL")
	case "OK (rate limited)":
		return errors.New("the service refuses the call: this URL is called too often")
	}
	return nil
}

// classifyFailure says in our own words why a request got no answer.
func classifyFailure(err error, limit time.Duration) error {
	switch {
	case deadline.ProxyAway(err):
		return errors.New("the proxy for the service can't be reached")
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("the service doesn't answer within %s", limit)
	case errors.As(err, new(*net.DNSError)):
		return errors.New("no address was found for the service's name")
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return errors.New("the service's certificate is not trusted")
	case errors.Is(err, http.ErrSchemeMismatch):
		return errors.New("the service speaks http, and its URL has https")
	case errno.Is(err, syscall.ECONNREFUSED):
		return errors.New("the service refuses the connection")
	}
	return errors.New("the service can't be reached")
}
