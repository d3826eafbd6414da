package tunnel

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	_ "k8s.io/client-go/plugin/pkg/client/auth" // the auth providers of kubectl
	"k8s.io/client-go/rest"
	"k8s.io/client-go/transport"
	"k8s.io/streaming/pkg/httpstream"
)

// This part of the package makes a kubeconfig's exec plugin or auth provider work for commands that run longer than kubectl's,
// have deadlines, and use several API servers.

// loginLimit is how long a login may take. A person may have to use a browser.
const loginLimit = 5 * time.Minute

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// loginOf returns what adds the credentials of a plugin or provider to requests, or nil. client-go keeps them for the
// whole process.
func loginOf(config *rest.Config) transport.WrapperFunc {
	if config.ExecProvider != nil {
		hasLoginProgram.Store(true)
	}
	bare := rest.CopyConfig(config)
	bare.WrapTransport = nil
	c, err := bare.TransportConfig()
	if err != nil || c.HasTokenAuth() || c.HasBasicAuth() { // making a client reports the error
		return nil
	}
	return c.WrapTransport
}

// AwaitLogin gets the credentials without a request, so that a slow or failed login doesn't look like an API server that is
// down. Unless ctx has ended, the error is Kubernetes' Unauthorized.
func AwaitLogin(ctx context.Context, config *rest.Config) error {
	login := loginOf(config)
	if login == nil && config.WrapTransport != nil {
		own, _ := config.WrapTransport(http.DefaultTransport).(bounded) // [RenewingLogin] has taken the provider's place
		login = own.login
	}
	if login == nil {
		return nil
	}
	_, err := authorization(ctx, login)
	return err
}

// authorization returns the value of the header that a login adds. Its errors are those of [AwaitLogin].
func authorization(ctx context.Context, login transport.WrapperFunc) (string, error) {
	var header string
	errReady, ended := errors.New("ready to send"), make(chan error, 1)
	go func() { // neither a plugin nor a provider takes a context
		nowhere := roundTripper(func(r *http.Request) (*http.Response, error) {
			header = r.Header.Get("Authorization")
			return nil, errReady
		})
		_, err := login(nowhere).RoundTrip(&http.Request{Header: http.Header{}}) //nolint:bodyclose // there is no response
		ended <- err
	}()
	select {
	case err := <-ended:
		if errors.Is(err, errReady) {
			return header, nil
		}
		return "", apierrors.NewUnauthorized("the kubeconfig's login has failed: " + err.Error())
	case <-time.After(loginLimit):
		return "", apierrors.NewUnauthorized(fmt.Sprintf("the kubeconfig's login has not ended in %s", loginLimit))
	case <-ctx.Done():
		return "", fmt.Errorf("wait for the kubeconfig's login: %w", ctx.Err())
	}
}

// bounded adds an auth provider's token to requests. The provider itself would wait for its issuer without a limit.
type bounded struct {
	login transport.WrapperFunc
	next  http.RoundTripper
}

// WrappedRoundTripper lets client-go find the transport.
func (t bounded) WrappedRoundTripper() http.RoundTripper { return t.next }

func (t bounded) RoundTrip(request *http.Request) (*http.Response, error) {
	header, err := authorization(request.Context(), t.login)
	if err != nil {
		if request.Body != nil {
			_ = request.Body.Close() // a RoundTripper must
		}
		return nil, err
	}
	request = request.Clone(request.Context())
	request.Header.Set("Authorization", header)
	return t.next.RoundTrip(request)
}

// LoginAt returns a copy of config for another API server of its cluster. client-go would give that host a provider of its
// own, which would use a refresh token a second time.
func LoginAt(config *rest.Config, host string) *rest.Config {
	c := rest.CopyConfig(config)
	if login := loginOf(config); login != nil && c.AuthProvider != nil {
		c.AuthProvider = nil
		c.Wrap(login)
	}
	c.Host = host
	return c
}

// RenewingLogin returns a config that sends a request once more, with new credentials, if those of its exec plugin are rejected.
// They may expire earlier than the plugin has said. client-go then lets that request fail, and every port-forward and exec.
//
// With an auth provider, a request keeps its deadline while the token is renewed.
func RenewingLogin(config *rest.Config) *rest.Config {
	login := loginOf(config)
	if login == nil {
		return config
	}
	c := rest.CopyConfig(config)
	if c.AuthProvider != nil {
		c.AuthProvider = nil // client-go would ask it before any wrapper
		c.Wrap(func(next http.RoundTripper) http.RoundTripper { return bounded{login, next} })
		return c
	}
	c.Wrap(func(next http.RoundTripper) http.RoundTripper { return renewing{login, next} })
	return c
}

type renewing struct {
	login transport.WrapperFunc
	next  http.RoundTripper
}

// WrappedRoundTripper lets client-go find the transport.
func (t renewing) WrappedRoundTripper() http.RoundTripper { return t.next }

func (t renewing) RoundTrip(request *http.Request) (*http.Response, error) {
	anonymous := func() *http.Request {
		r := request.Clone(request.Context())
		r.Header.Del("Authorization")
		return r
	}
	if request.Body != nil && request.GetBody == nil { // it can be sent only once
		return t.next.RoundTrip(request)
	}
	response, err := t.login(roundTripper(t.showRejection)).RoundTrip(anonymous()) // a rejection runs the plugin
	if err != nil || response.StatusCode != http.StatusUnauthorized {
		return response, err
	}
	_ = response.Body.Close() // the second answer counts
	again := anonymous()
	if request.Body != nil {
		again.Body, err = request.GetBody()
		if err != nil {
			return nil, err
		}
	}
	return t.login(t.next).RoundTrip(again)
}

// showRejection sends a request. The transports for port-forward and exec turn the status 401 into an error, which it turns back.
func (t renewing) showRejection(request *http.Request) (*http.Response, error) {
	response, err := t.next.RoundTrip(request)
	cause := err
	if upgrade, ok := errors.AsType[*httpstream.UpgradeFailureError](err); ok {
		cause = upgrade.Cause
	}
	if apierrors.IsUnauthorized(cause) {
		return &http.Response{StatusCode: http.StatusUnauthorized, Body: http.NoBody}, nil
	}
	return response, err
}
