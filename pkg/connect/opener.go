package connect

import (
	"context"
	"io"
	"log/slog"
	"net"

	"k8s.io/client-go/rest"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/relay"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// opener does the work of Open. Tests replace its funcs.
type opener struct {
	Options
	one bool // more than one cluster is an error

	find       func(context.Context, discover.Client, discover.Options) (*discover.Found, error)
	newDialer  func(*rest.Config, tunnel.Options) (dialer, error)
	readSecret func(context.Context, discover.Client, discover.Cluster, discover.CredentialOptions) (*discover.Secret, error)
	startRelay func(context.Context, relay.Options) (startedRelay, error)
	readNode   func(context.Context, relay.HelperOptions) (*relay.Files, error)

	asked, allowed bool         // whether Offer was asked for the relays of an etcd without pods, and its answer
	helped         *Certificate // the last certificate read through a helper; clusters on the same nodes share it
}

// dialer is implemented by *tunnel.Dialer, and by fakes in tests.
type dialer interface {
	DialContext(ctx context.Context, pod tunnel.Pod, port int) (net.Conn, error)
	Exec(ctx context.Context, pod tunnel.Pod, container string, argv []string, stdout io.Writer) error
	Pipe(ctx context.Context, pod tunnel.Pod, container string, argv []string, stdin io.Reader, stdout io.Writer) error
}

func newOpener(options Options) *opener {
	if options.Logger == nil {
		options.Logger = slog.New(slog.DiscardHandler)
	}
	if options.Notice == nil {
		options.Notice = func(warning.Warning) {}
	}
	if options.Announce == nil {
		options.Announce = func(string) {}
	}
	if options.Wait == nil {
		options.Wait = func(string) func() { return func() {} }
	}
	return &opener{
		Options: options,
		find:    discover.Find,
		newDialer: func(config *rest.Config, options tunnel.Options) (dialer, error) {
			return tunnel.New(config, options)
		},
		readSecret: discover.Credentials,
		startRelay: func(ctx context.Context, options relay.Options) (startedRelay, error) {
			started, err := relay.Start(ctx, options)
			if err != nil {
				return nil, err // not started: a nil *Relay would make the interface non-nil
			}
			return started, nil
		},
		readNode: relay.ReadFiles,
	}
}
