package etcd

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
)

// Endpoint says how to connect to a member.
type Endpoint struct {
	Name       string // for messages: the pod's name, or host:port
	URL        string // for example "https://127.0.0.1:2379"; with http there is no TLS
	ServerName string // the name that the member's certificate must have; by default the URL's host
	// Dial opens a connection to the member. By default the client connects to the URL's host.
	Dial func(ctx context.Context) (net.Conn, error)
	// Certificates returns the certificates if a relay, and not the client, speaks TLS to the
	// member. It is optional.
	Certificates func() []Certificate
	// DialPages replaces Dial for [Client.Page], if the connections of Dial speak only HTTP/2.
	DialPages func(ctx context.Context) (net.Conn, error)
}

// Options are the options that all members of a cluster share.
type Options struct {
	TLS                *tls.Config // CAs and client certificate; may be nil
	Username, Password string
	Logger             *slog.Logger
}

// Client is a gRPC client for exactly one member. It fails fast: if it can't connect, a call returns the
// reason immediately. It never retries a call.
type Client struct {
	endpoint Endpoint
	options  Options
	link     *link
	login    *login
	raw      *clientv3.Client
	floor    atomic.Int64 // the last that Bounds has found
	*budget
}

// TLSConfig returns a copy of the client's CAs and certificate, for other ports than its own. It may be nil.
func (c *Client) TLSConfig() *tls.Config {
	config := c.options.TLS.Clone()
	if config != nil {
		config.ServerName = ""
	}
	return config
}

// keepAlive is how long a connection in use may be silent before the client sends a ping, and how long it
// waits for the reply. etcd closes connections with more than one ping in 5 s (grpc-keepalive-min-time).
const keepAlive = 10 * time.Second

// Open returns a client. It doesn't connect yet: the first call does.
func Open(endpoint Endpoint, options Options) (*Client, error) {
	u, err := url.Parse(endpoint.URL)
	if err != nil {
		return nil, fmt.Errorf("parse endpoint of %s: %w", endpoint.Name, err)
	}
	if (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" {
		return nil, fmt.Errorf("endpoint %q of %s is not an http or https URL", endpoint.URL, endpoint.Name)
	}
	c := &Client{
		endpoint: endpoint,
		options:  options,
		link:     newLink(endpoint, u, options.TLS),
		login:    newLogin(options.Username, options.Password),
	}
	c.budget = newBudget(c)
	c.raw, err = clientv3.New(clientv3.Config{
		Endpoints:            []string{u.Scheme + "://" + u.Host},
		DialKeepAliveTime:    keepAlive,
		DialKeepAliveTimeout: keepAlive,
		MaxUnaryRetries:      1, // no retries: this includes the first attempt
		Logger:               zapLogger(options.Logger),
		DialOptions:          c.dialOptions(),
	})
	if err != nil {
		return nil, fmt.Errorf("open client of %s: %w", endpoint.Name, err)
	}
	return c, nil
}

// dialOptions returns options that override clientv3's own. They include the credentials, because clientv3's
// would ignore tls.Config.ServerName (grpc-go PR 8488).
func (c *Client) dialOptions() []grpc.DialOption {
	options := []grpc.DialOption{
		grpc.WithContextDialer(c.link.dialContext),
		grpc.WithTransportCredentials(c.link.credentials()),
		grpc.WithPerRPCCredentials(c.login),
		grpc.WithChainUnaryInterceptor(c.interceptUnary),
		grpc.WithChainStreamInterceptor(c.interceptStream),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: 250 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: 3 * time.Second},
			MinConnectTimeout: 20 * time.Second,
		}),
	}
	if c.link.tls != nil {
		options = append(options, grpc.WithAuthority(c.link.serverName))
	}
	return options
}

// Clone returns another client for the same member. It has its own connections, so calls of one client don't
// delay those of the other.
func (c *Client) Clone() (*Client, error) { return Open(c.endpoint, c.options) }

// Raw returns the underlying client, for calls that Client has no method for. They fail as fast, and with the
// same errors.
func (c *Client) Raw() *clientv3.Client { return c.raw }

// Close closes the client and its connections.
func (c *Client) Close() error { return c.raw.Close() }

func (c *Client) maintenance() pb.MaintenanceClient {
	return pb.NewMaintenanceClient(c.raw.ActiveConnection())
}
