package connect

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// addEndpoint opens the member at a URL.
func (c *Cluster) addEndpoint(u *url.URL, options etcd.Options) {
	m := &Member{Source: etcd.Source{Name: u.Host, Clients: []string{u.String()}}}
	m.open(etcd.Endpoint{Name: u.Host, URL: u.String()}, options)
	c.Members = append(c.Members, m)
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
		if open[m.ID] || len(m.ClientURLs) == 0 { // the latter has never started
			continue
		}
		if u, err := url.Parse(m.ClientURLs[0]); err == nil && !hosts[u.Host] {
			c.addEndpoint(u, options)
		}
	}
	return nil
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
