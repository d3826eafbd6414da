package relay

import (
	"context"
	"crypto/x509"
	"errors"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
)

// Options are the options of Start.
type Options struct {
	Place Place
	Image string // without Program, its entrypoint must be kubectl-etcd
	// Program is the path of kubectl-etcd on the node. It is optional.
	Program string
	Client  Client
	// Dial opens a connection to a port of a pod, through the API server.
	Dial func(ctx context.Context, namespace, pod string, port int) (net.Conn, error)
	// Lifetime is how long one pod may run, by default an hour. Before it ends, a new pod
	// replaces it and gets all new streams. Streams through the old pod then break.
	Lifetime time.Duration
	// OnCertificates is the same as in Caller.
	OnCertificates func(member, client *x509.Certificate)
	// Logger is optional.
	Logger *slog.Logger
}

const defaultLifetime = time.Hour

// Relay keeps a relay running on one node until Close. It replaces pods that end.
type Relay struct {
	podClient
	options Options
	key     *Key

	renewing sync.Mutex // held while a pod is started
	mu       sync.Mutex
	current  *instance
	old      []*instance // replaced, but not deleted yet
	closed   bool

	stop context.CancelFunc
	done sync.WaitGroup
}

// Start starts a relay, waits until it is ready, and deletes relays that earlier runs left in
// the namespace. ctx applies only to Start itself; Close ends the relay. Errors are
// ErrNotStarted, and wrap the API server's.
func Start(ctx context.Context, options Options) (*Relay, error) {
	if options.Lifetime <= 0 {
		options.Lifetime = defaultLifetime
	}
	if err := options.Place.validate(); err != nil {
		return nil, errors.Join(ErrNotStarted, err)
	}
	key, err := NewKey()
	if err != nil {
		return nil, err
	}
	r := &Relay{podClient: newPodClient(options.Client, options.Logger), options: options, key: key}
	if r.current, err = r.launch(ctx); err != nil {
		return nil, err
	}
	if err := sweep(ctx, options.Client, options.Place.Namespace, r.current.created); err != nil {
		r.log.Warn("earlier relays are left", "error", err) // they are harmless
	}
	background, stop := context.WithCancel(context.WithoutCancel(ctx))
	r.stop = stop
	r.done.Go(func() { r.renewPeriodically(background) })
	return r, nil
}

// DialContext opens a stream to a member, and starts a new pod first if the current one is
// gone. See Caller.DialContext.
func (r *Relay) DialContext(ctx context.Context, stream Stream) (conn net.Conn, err error) {
	err = r.call(ctx, func(c *Caller) error {
		conn, err = c.DialContext(ctx, stream)
		return err
	})
	return conn, err
}

// Connects measures the network round trip from the node to a peer. See Caller.Connects.
func (r *Relay) Connects(ctx context.Context, peer string, count int) (took []time.Duration, err error) {
	err = r.call(ctx, func(c *Caller) error {
		took, err = c.Connects(ctx, peer, count)
		return err
	})
	return took, err
}

// call calls do with the current pod. If that pod turns out to be gone, call replaces it and tries again.
func (r *Relay) call(ctx context.Context, do func(*Caller) error) error {
	i, err := r.currentPod()
	if err != nil {
		return err
	}
	err = do(&i.caller)
	if err == nil || ctx.Err() != nil || errors.Is(err, ErrMember) || errors.Is(err, ErrTarget) || !r.isGone(ctx, i) {
		return err
	}
	r.log.Info("relay is gone", "pod", i.name, "node", i.node, "error", err)
	next, failed := r.renew(ctx, i)
	if failed != nil {
		return errors.Join(err, failed)
	}
	return do(&next.caller)
}

// currentPod returns ErrClosed after Close.
func (r *Relay) currentPod() (*instance, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return nil, ErrClosed
	}
	return r.current, nil
}

// isGone reports whether the pod has ended. If the API server doesn't answer, it returns false:
// perhaps only the connection is broken.
func (r *Relay) isGone(ctx context.Context, i *instance) bool {
	pod, err := r.get(ctx, i)
	if err != nil {
		return podGone(err)
	}
	return pod.DeletionTimestamp != nil || describe(pod).final
}

// renew replaces i with a new pod, unless another goroutine has already done so.
func (r *Relay) renew(ctx context.Context, i *instance) (*instance, error) {
	r.renewing.Lock()
	defer r.renewing.Unlock()
	if current, err := r.currentPod(); err != nil || current != i {
		return current, err
	}
	next, err := r.launch(ctx)
	if err != nil {
		return nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.current, r.old = next, append(r.old, i)
	return next, nil
}

// renewPeriodically runs until ctx ends. It starts a new pod well before the current one
// expires, and deletes the old one when it has expired.
func (r *Relay) renewPeriodically(ctx context.Context) {
	lead := min(r.options.Lifetime/4, 5*time.Minute)
	for {
		i, err := r.currentPod()
		if err != nil || deadline.Sleep(ctx, time.Until(i.expires.Add(-lead))) != nil {
			return
		}
		if _, err := r.renew(ctx, i); err != nil {
			r.log.Warn("no successor yet", "node", i.node, "error", err)
			if deadline.Sleep(ctx, lead/4) != nil {
				return
			}
			continue
		}
		if deadline.Sleep(ctx, time.Until(i.expires)) != nil {
			return
		}
		r.removeOld(ctx)
	}
}

// removeOld deletes the pods that have been replaced.
func (r *Relay) removeOld(ctx context.Context) {
	r.mu.Lock()
	old := r.old
	r.old = nil
	r.mu.Unlock()
	for _, i := range old {
		if err := r.remove(ctx, i); err != nil {
			r.log.Warn("an old relay is left", "error", err) // a later run's sweep finds it
		}
	}
}

// Close deletes the relay's pods and waits until they are gone, for up to goneLimit. It does so
// even if ctx has ended.
func (r *Relay) Close(ctx context.Context) error {
	r.mu.Lock()
	closed := r.closed
	r.closed = true
	r.mu.Unlock()
	if closed {
		return ErrClosed
	}
	r.stop()
	r.done.Wait()
	r.renewing.Lock() // DialContext may be starting a pod
	defer r.renewing.Unlock()
	errs := parallel.Map(append(r.old, r.current), func(i *instance) error { return r.remove(ctx, i) })
	return errors.Join(errs...)
}
