package connect

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// memberAt opens the member at a URL.
func memberAt(u *url.URL, options etcd.Options) *Member {
	endpoint := endpointAt(u)
	m := &Member{Source: etcd.Source{Name: endpoint.Name, Clients: []string{u.String()}, Given: true}}
	m.open(endpoint, options)
	m.guessPages(u.String())
	if m.MetricsPage != nil && u.Scheme == "https" {
		m.alsoGuess(net.JoinHostPort(u.Hostname(), talosPagesPort), endpoint, options)
	}
	return m
}

// clientURL returns the address of a member in etcd's list. One that has never started has none. An address without TLS
// doesn't get a password that the user sends with TLS.
func clientURL(m etcd.Member, options etcd.Options) (_ *url.URL, ok bool) {
	if len(m.ClientURLs) == 0 {
		return nil, false
	}
	u, err := url.Parse(m.ClientURLs[0])
	return u, err == nil && (options.Password == "" || options.TLS == nil || u.Scheme == "https" || u.Scheme == "unixs")
}

// endpointAt returns the way to a URL, which may name a Unix socket. As for etcdctl, the certificate of a socket must
// have its file name, up to a colon.
func endpointAt(u *url.URL) etcd.Endpoint {
	scheme, isSocket := map[string]string{"unix": "http", "unixs": "https"}[u.Scheme]
	if !isSocket {
		return etcd.Endpoint{Name: u.Host, URL: u.String()}
	}
	path := u.Opaque + u.Host + u.Path
	server, _, _ := strings.Cut(filepath.Base(path), ":")
	return etcd.Endpoint{Name: path, URL: scheme + "://localhost", ServerName: server, Dial: func(ctx context.Context) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "unix", path)
	}}
}

// addListed opens the members of etcd's member list that are not open yet.
func (c *Cluster) addListed(ctx context.Context, options etcd.Options, timeout time.Duration) error {
	open, hosts := map[etcd.ID]bool{}, map[string]bool{}
	var list []etcd.Member
	var failed []error
	for _, m := range c.Members {
		hosts[m.Name] = true
		id, members, err := m.list(ctx, timeout)
		if err != nil {
			failed = append(failed, fmt.Errorf("%s: %w", m.Name, err))
			continue
		}
		open[id], list = true, members
	}
	if list == nil {
		return fmt.Errorf("read the member list: %w", errors.Join(failed...))
	}
	for _, m := range list {
		if u, ok := clientURL(m, options); ok && !open[m.ID] && !hosts[u.Host] && !confined(m, list) {
			c.Members = append(c.Members, memberAt(u, options))
		}
	}
	return nil
}

// listedURLsWork reports whether the first member that answers also does so at the client URL in etcd's list. It is false
// too if no member is missing.
func (c *Cluster) listedURLsWork(ctx context.Context, options etcd.Options, timeout time.Duration) bool {
	for _, m := range c.Members {
		id, list, err := m.list(ctx, timeout)
		at := slices.IndexFunc(list, func(listed etcd.Member) bool { return listed.ID == id })
		if err != nil || at < 0 {
			continue
		}
		u, ok := clientURL(list[at], options)
		if !ok || len(list) <= len(c.Members) {
			return false
		}
		probe := []*Member{memberAt(u, options)}
		answered := identify(ctx, probe, timeout)[0]
		return closeMembers(probe) == nil && answered == id
	}
	return false
}

// Obstacle returns an error if every endpoint refuses the way in which the user connects: with or without TLS, with these
// certificates, or without a password. It returns nil for a member that is only silent.
func (c *Cluster) Obstacle(ctx context.Context, timeout time.Duration) error {
	if c.Transport != Direct {
		return nil
	}
	refusals := []error{etcd.ErrNeedsTLS, etcd.ErrNoTLS, etcd.ErrLogin, etcd.ErrUntrusted, etcd.ErrClientCert, etcd.ErrServerName, etcd.ErrExpired}
	var errs []error
	for _, m := range c.Members {
		_, _, err := m.list(ctx, probeTime(timeout))
		if !slices.ContainsFunc(refusals, func(refusal error) bool { return errors.Is(err, refusal) }) {
			return nil
		}
		errs = append(errs, fmt.Errorf("%s: %w", m.Name, err))
	}
	return errors.Join(errs...)
}

// list returns the member's own ID, and its member list.
func (m *Member) list(ctx context.Context, timeout time.Duration) (etcd.ID, []etcd.Member, error) {
	if m.Err != nil {
		return 0, nil, m.Err
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	status, err := m.Client.Status(ctx)
	if err != nil {
		return 0, nil, err
	}
	members, err := m.Client.Members(ctx)
	return status.MemberID, members, err
}
