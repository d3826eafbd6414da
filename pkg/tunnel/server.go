package tunnel

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"time"

	"k8s.io/client-go/rest"
)

// setupLimit is the longest time to wait for a connection, whatever the context's deadline.
const setupLimit = 30 * time.Second

// server is one API server and how to talk to it.
type server struct {
	url    *url.URL
	config *rest.Config
}

// APIServerName is a name in the certificate of every API server, because pods use this name (kubeadm
// cmd/kubeadm/app/util/pkiutil/pki_helpers.go, GetAPIServerAltNames; k3s pkg/daemons/control/deps,
// genServerCerts). A kubelet's certificate may have the same CA, but has only the names and addresses
// of its node.
const APIServerName = "kubernetes.default.svc"

// listServers returns the kubeconfig's server, then the alternatives. It omits the alternatives if config
// disables the verification of certificates, because any host could then get the caller's credentials.
func listServers(config *rest.Config, alternatives []string) ([]server, error) {
	if config == nil {
		return nil, errors.New("read kubeconfig: no configuration")
	}
	own, _, err := rest.DefaultServerUrlFor(config)
	if err != nil {
		return nil, fmt.Errorf("read API server's address: %w", err)
	}
	servers := []server{{own, config}}
	for _, address := range alternatives {
		u, err := url.Parse(address)
		if err != nil {
			return nil, fmt.Errorf("read alternative API server's address: %w", err)
		}
		if u.Scheme != "https" || u.Host == "" {
			return nil, fmt.Errorf("read alternative API server's address %q: not an https URL", address)
		}
		if u.Host != own.Host && !config.Insecure {
			servers = append(servers, alternative(config, u))
		}
	}
	return servers, nil
}

// alternative returns another API server of the same cluster. Its certificate must have APIServerName.
func alternative(config *rest.Config, u *url.URL) server {
	c := LoginAt(config, u.String())
	c.ServerName = APIServerName
	return server{u, c}
}

// eachServer calls do with one server after the other until it succeeds, and begins with the server that
// worked last. Each server gets half of the remaining time. That is enough for a slow server, which is
// better than alternatives that may not be routable from here, and a server that hangs leaves time for
// the next one.
func (d *Dialer) eachServer(ctx context.Context, do func(context.Context, server) error) error {
	failure := &setupFailure{}
	for i, index := range d.order() {
		if i > 0 && ctx.Err() != nil {
			break
		}
		s := d.servers[index]
		err := withLimit(ctx, i == len(d.servers)-1, func(ctx context.Context) error { return do(ctx, s) })
		d.log.DebugContext(ctx, "reach pod", "server", s.url.String(), "error", err)
		if err == nil {
			d.used.Store(int32(index))
			return nil
		}
		failure.errs = append(failure.errs, err)
		if !tryNext(err) {
			break
		}
	}
	failure.ctx = ctx.Err()
	return failure
}

// order returns the indexes of the servers, in the order in which to try them.
func (d *Dialer) order() []int {
	first, indices := int(d.used.Load()), make([]int, len(d.servers))
	for i := range indices {
		indices[i] = (first + i) % len(indices)
	}
	return indices
}

// withLimit calls do with half of ctx's remaining time, or with all of it for the last server.
func withLimit(ctx context.Context, last bool, do func(context.Context) error) error {
	limit := setupLimit
	if end, ok := ctx.Deadline(); ok && !last {
		limit = min(limit, time.Until(end)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return deadlineExceeded(do(ctx))
}

// deadlineExceeded adds context.DeadlineExceeded to a network timeout, since the network call uses the
// context's deadline.
func deadlineExceeded(err error) error {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return fmt.Errorf("%w: %w", context.DeadlineExceeded, err)
	}
	return err
}

// tryNext reports whether another API server may succeed after this error.
func tryNext(err error) bool {
	if errors.Is(err, errNodeSilent) {
		return false
	}
	status, ok := apiStatus(err)
	return !ok || status.Code >= http.StatusInternalServerError || status.Code == http.StatusTooManyRequests
}

// open opens a session. If ctx ends first, open returns at once, although client-go may still be blocked:
// for example, credential plugins ignore the context. A session that is opened later is closed.
func (s server) open(ctx context.Context, target target) (*session, error) {
	type result struct {
		session *session
		err     error
	}
	results := make(chan result) // unbuffered, so that a late session is closed below
	go func() {
		opened, err := s.openSession(ctx, target)
		select {
		case results <- result{opened, err}:
		case <-ctx.Done():
			if opened != nil {
				opened.close()
			}
		}
	}()
	select {
	case r := <-results:
		return r.session, r.err
	case <-ctx.Done():
		return nil, s.gaveUp(ctx.Err())
	}
}

// gaveUp returns the error if a context ended, with err, before s had answered.
func (s server) gaveUp(err error) error {
	return fmt.Errorf("wait for %s, or for credentials for it: %w", s.url.Host, err)
}

func (s server) openSession(ctx context.Context, target target) (*session, error) {
	wire, err := s.upgrade(ctx, "api", "v1", "namespaces", target.pod.Namespace, "pods", target.pod.Name, "portforward")
	if err != nil {
		return nil, err
	}
	opened, err := openSession(wire, target, pingPeriod)
	if err != nil {
		wire.kill()
		return nil, err
	}
	if err := opened.awaitOpen(ctx); err != nil {
		opened.abandon(ctx)
		return nil, err
	}
	return opened, nil
}

// setupFailure has the errors of all servers that were tried.
type setupFailure struct {
	errs []error
	ctx  error // the caller's context, if it ended
}

// best returns the first error that an API server sent, or else the first server's error.
func (f *setupFailure) best() error {
	for _, err := range f.errs {
		if _, ok := apiStatus(err); ok {
			return err
		}
	}
	return f.errs[0]
}

// Error names one cause. The log has what each server did.
func (f *setupFailure) Error() string { return f.best().Error() }

// Unwrap returns the best error, and the context's.
func (f *setupFailure) Unwrap() []error {
	if f.ctx != nil {
		return []error{f.best(), f.ctx}
	}
	return []error{f.best()}
}
