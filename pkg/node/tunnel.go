package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/url"
	"os"
	"strings"
)

// greeting is what [Tunnel] writes before etcd's first byte. A login script may have printed something before it.
const greeting = "connected to etcd\n"

// Tunnel connects in and out to etcd's gRPC API, until one side ends. It logs in as this node's API server does, so the
// caller needs no certificate, and no key leaves the node.
func Tunnel(ctx context.Context, host Host, in io.Reader, out io.Writer) error {
	first, _, _ := strings.Cut(host.Setting(APIServer, "etcd-servers"), ",")
	server, err := url.Parse(first)
	if err != nil {
		return err
	}
	dial := (&net.Dialer{}).DialContext
	if server.Scheme == "https" {
		file := func(flag string) string {
			path, _ := host.File(APIServer, flag) // LoadTLS refuses an empty one
			return path
		}
		config, err := LoadTLS(file("etcd-cafile"), file("etcd-certfile"), file("etcd-keyfile"))
		if err != nil {
			return err
		}
		config.NextProtos = []string{"h2"}
		dial = (&tls.Dialer{Config: config}).DialContext
	}
	conn, err := dial(ctx, "tcp", server.Host)
	if err != nil {
		return err
	}
	return Splice(conn, in, out)
}

// Splice is [Tunnel] for a connection that is open.
func Splice(conn net.Conn, in io.Reader, out io.Writer) (err error) {
	go func() {
		_, _ = io.Copy(conn, in) // the caller has gone, in whatever way
		_ = conn.Close()
	}()
	if _, err = io.Copy(out, io.MultiReader(strings.NewReader(greeting), conn)); errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

// Dial returns a connection to etcd without TLS. script must run [Tunnel], and ends when the connection is closed.
func (s Shell) Dial(ctx context.Context, script string) (net.Conn, error) {
	ours, theirs := net.Pipe()
	ended := make(chan error, 1)
	go func() {
		ended <- s(context.WithoutCancel(ctx), script, theirs, theirs)
		_ = theirs.Close()
	}()
	defer context.AfterFunc(ctx, func() { _ = ours.Close() })()
	for last, next := "", make([]byte, 1); last != greeting; { // byte by byte, so that none of etcd's is taken
		if _, err := ours.Read(next); ctx.Err() != nil {
			return nil, errors.Join(ctx.Err(), ours.Close())
		} else if err != nil {
			return nil, cmp.Or(<-ended, err)
		}
		last = last[max(0, len(last)+1-len(greeting)):] + string(next)
	}
	return ours, nil
}

// LoadTLS reads a CA, and a certificate with its key.
func LoadTLS(authority, certificate, key string) (*tls.Config, error) {
	if authority == "" || certificate == "" || key == "" {
		return nil, errors.New("the manifests name none")
	}
	text, err := os.ReadFile(authority)
	if err != nil {
		return nil, err
	}
	pair, err := tls.LoadX509KeyPair(certificate, key)
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(text)
	return &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{pair}}, nil
}
