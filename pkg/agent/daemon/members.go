package daemon

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// members keeps a client for each member of etcd. It starts from the node's own, and learns the others.
type members struct {
	seeds   []string
	open    func(url string) (*etcd.Client, error)
	timeout time.Duration

	urls    []string // of the voters; those that have answered come first
	names   map[string]string
	clients map[string]*etcd.Client
}

// view is the cluster as the member at a URL sees it.
type view struct {
	url    string
	status etcd.Status
	list   []etcd.Member // nil if it didn't answer
}

func (m *members) client(url string) (c *etcd.Client, err error) {
	if m.clients[url] == nil {
		if c, err = m.open(url); err != nil {
			return nil, fmt.Errorf("connect to %s: %w", url, err)
		}
		m.clients[url] = c
	}
	return m.clients[url], nil
}

// learn asks the known members for the member list. If none answers, it keeps what it knows.
func (m *members) learn(ctx context.Context) error {
	known := slices.Concat(m.seeds, slices.DeleteFunc(slices.Clone(m.urls), func(url string) bool { return slices.Contains(m.seeds, url) }))
	views := make([]view, len(known))
	var asking sync.WaitGroup
	defer asking.Wait()
	for i, url := range known {
		client, err := m.client(url)
		if err != nil {
			return err
		}
		asking.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, m.timeout)
			defer cancel()
			views[i].url = url
			if status, err := client.Status(ctx); err == nil && status.Leader != 0 {
				views[i].status = status
				views[i].list, _ = client.Members(ctx) // then it counts as silent
			}
		})
	}
	asking.Wait()
	if urls, names := voters(views); len(urls) > 0 {
		m.urls, m.names = urls, names
	} else if len(m.urls) == 0 {
		m.urls = m.seeds
	}
	for _, url := range m.urls {
		if _, err := m.client(url); err != nil {
			return err
		}
	}
	return nil
}

// voters returns a URL for each voting member, and the members' names by URL. The longest member list counts: a member
// that has lost its data may start again as a cluster of one, even with the same IDs. It is left out.
func voters(views []view) (urls []string, names map[string]string) {
	best := slices.MaxFunc(views, func(a, b view) int { return len(a.list) - len(b.list) })
	names = map[string]string{}
	taken := map[etcd.ID]bool{}
	var strangers []string
	for _, v := range views {
		i := slices.IndexFunc(best.list, func(m etcd.Member) bool { return m.ID == v.status.MemberID })
		switch {
		case v.list == nil:
		case i < 0 || v.status.ClusterID != best.status.ClusterID || len(v.list) == 1 && len(best.list) > 1:
			taken[v.status.MemberID], strangers = true, append(strangers, v.url)
		case !taken[v.status.MemberID] && !best.list[i].Learner:
			taken[v.status.MemberID], urls, names[v.url] = true, append(urls, v.url), best.list[i].Name
		}
	}
	for _, m := range best.list {
		if !taken[m.ID] && !m.Learner && len(m.ClientURLs) > 0 && !slices.Contains(strangers, m.ClientURLs[0]) && !slices.Contains(urls, m.ClientURLs[0]) {
			urls, names[m.ClientURLs[0]] = append(urls, m.ClientURLs[0]), m.Name
		}
	}
	return urls, names
}

// sources returns the members, as learn has found them.
func (m *members) sources() (list []etcd.Source) {
	for _, url := range m.urls {
		name := m.names[url]
		if name == "" {
			name = url
		}
		list = append(list, etcd.Source{Name: name, Client: m.clients[url], Clients: []string{url}})
	}
	return list
}

// are reports whether sources has exactly the members that learn has found.
func (m *members) are(sources []etcd.Source) bool {
	var had []string
	for _, s := range sources {
		had = append(had, s.Clients...)
	}
	return slices.Equal(slices.Sorted(slices.Values(had)), slices.Sorted(slices.Values(m.urls)))
}

// close closes the clients. learn opens new ones, which reads the certificate again.
func (m *members) close() (err error) {
	for _, c := range m.clients {
		err = errors.Join(err, c.Close())
	}
	clear(m.clients)
	return err
}
