package etcd

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"
)

// maxPage is the maximum number of bytes read from a page. etcd's metrics are about 150 kB.
const maxPage = 32 << 20

// ErrNoPage means that the member doesn't have this page at this URL. With listen-client-http-urls, its pages
// are at another URL.
var ErrNoPage = errors.New("no such page")

// Page is an HTTP response of a member.
type Page struct {
	Status          int
	Date            time.Time // on the member's clock, in whole seconds; zero if it is unknown
	Asked, Answered time.Time // on our clock
	Body            []byte
}

// Page reads a page from the member's client URL, for example "/metrics", "/debug/vars" or
// "/readyz?verbose". It opens a new connection in the same way as for gRPC. Except for 404, it returns
// no error for an HTTP error status, because /readyz uses one if the member is not ready.
func (c *Client) Page(ctx context.Context, path string) (Page, error) {
	return getPage(ctx, c.pages(), c.endpoint.URL+path)
}

// pages returns an HTTP client that connects through the member's link.
func (c *Client) pages() *http.Client {
	transport := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return c.link.dialContext(ctx, "") }}
	if dial := c.endpoint.DialPages; dial != nil {
		transport.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) }
	}
	if c.link.tls != nil {
		transport.TLSClientConfig = c.link.tls.Clone()
		transport.TLSClientConfig.ServerName = c.link.serverName
	}
	transport.DisableKeepAlives = true
	return &http.Client{Transport: transport}
}

// PageAt reads a page over plain HTTP, for example from the metrics URL. dial opens the connection.
func PageAt(ctx context.Context, dial func(ctx context.Context) (net.Conn, error), path string) (Page, error) {
	transport := &http.Transport{
		DialContext:       func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) },
		DisableKeepAlives: true,
	}
	return getPage(ctx, &http.Client{Transport: transport}, "http://127.0.0.1"+path)
}

func getPage(ctx context.Context, client *http.Client, url string) (page Page, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return Page{}, fmt.Errorf("get %s: %w", url, err)
	}
	page.Asked = time.Now()
	response, err := client.Do(request)
	if err != nil {
		return Page{}, fmt.Errorf("get page: %w", err)
	}
	defer func() { err = errors.Join(err, response.Body.Close()) }()
	page.Answered = time.Now()
	page.Status = response.StatusCode
	page.Date, _ = http.ParseTime(response.Header.Get("Date")) // zero if the header is missing
	if response.StatusCode == http.StatusNotFound {
		return page, fmt.Errorf("get page: %w", ErrNoPage)
	}
	page.Body, err = io.ReadAll(io.LimitReader(response.Body, maxPage))
	if err != nil {
		return page, fmt.Errorf("read page: %w", err)
	}
	return page, nil
}

// Metrics parses the page as metrics.
func (p Page) Metrics() (*Metrics, error) {
	if p.Status != http.StatusOK {
		return nil, fmt.Errorf("metrics: the member answers %d", p.Status)
	}
	metrics, err := ReadMetrics(bytes.NewReader(p.Body), p.Answered)
	if err != nil {
		return nil, err
	}
	metrics.date = p.Date
	return metrics, nil
}

// Vars are the variables that a member publishes at /debug/vars (server/v3 etcdserver, expvar). Every version
// since 3.4 has them on the client URL.
type Vars struct {
	Argv []string   // the command line, without settings from the environment or a file
	Raft RaftStatus // empty if the member doesn't publish it
}

// RaftStatus is the state of the raft library (raft/v3 Status, as JSON).
type RaftStatus struct {
	Commit   uint64
	Progress map[ID]Progress // of every member; only the leader has it
}

// Progress is how far a member has replicated the leader's log.
type Progress struct {
	Match uint64 `json:"match"`
	Next  uint64 `json:"next"`
	State string `json:"state"` // "StateReplicate", "StateProbe" or "StateSnapshot"
}

// Vars parses the page as /debug/vars.
func (p Page) Vars() (Vars, error) {
	var page struct {
		Argv []string `json:"cmdline"`
		Raft struct {
			Commit   uint64              `json:"commit"`
			Progress map[string]Progress `json:"progress"`
		} `json:"raft.status"`
	}
	if p.Status != http.StatusOK {
		return Vars{}, fmt.Errorf("variables: the member answers %d", p.Status)
	}
	if err := json.Unmarshal(p.Body, &page); err != nil {
		return Vars{}, fmt.Errorf("parse variables: %w", err)
	}
	vars := Vars{Argv: page.Argv, Raft: RaftStatus{Commit: page.Raft.Commit, Progress: map[ID]Progress{}}}
	for text, progress := range page.Raft.Progress {
		var id ID
		if err := id.UnmarshalText([]byte(text)); err != nil {
			return Vars{}, err
		}
		vars.Raft.Progress[id] = progress
	}
	return vars, nil
}

// Checks parses the response of /livez?verbose or /readyz?verbose. Its lines are like
// "[+]serializable_read ok".
func (p Page) Checks() map[string]bool {
	checks := map[string]bool{}
	for line := range strings.Lines(string(p.Body)) {
		if len(line) < 4 || line[0] != '[' || line[2] != ']' {
			continue
		}
		name, _, _ := strings.Cut(line[3:], " ")
		checks[strings.TrimSuffix(name, ":")] = line[1] == '+'
	}
	return checks
}
