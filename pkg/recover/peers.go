package recover

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

const (
	answerLimit = 2 * time.Second
	stateLimit  = 1 << 20 // bytes
)

// peers are the other nodes of a recovery. They only report their states and serve the snapshot: none can make another
// one do something.
type peers struct {
	port   int
	trust  trust
	client *http.Client
}

func newPeers(t trust, port int) *peers {
	return &peers{port, t, &http.Client{Transport: &http.Transport{DialTLSContext: t.dial}}}
}

func (p *peers) url(m restore.Target, path string) string {
	return "https://" + net.JoinHostPort(m.Host(), strconv.Itoa(p.port)) + path
}

// tell sends our state to a node, and returns that node's state.
func (p *peers) tell(ctx context.Context, m restore.Target, own State) (State, error) {
	ctx, cancel := context.WithTimeout(ctx, deadline.Scale(ctx, answerLimit))
	defer cancel()
	text, err := json.Marshal(own)
	if err != nil {
		return State{}, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, p.url(m, "/state"), bytes.NewReader(text))
	if err != nil {
		return State{}, err
	}
	response, err := p.client.Do(request)
	if err != nil {
		return State{}, err
	}
	defer response.Body.Close() //nolint:errcheck // only read
	var other State
	err = json.NewDecoder(io.LimitReader(response.Body, stateLimit)).Decode(&other)
	if err == nil && other.Member != m.Name {
		err = fmt.Errorf("%s answers as member %q", m.Host(), other.Member)
	}
	return other, err
}

// tellAll sends our state to all other members in parallel, and returns the states of those that answered.
func (p *peers) tellAll(ctx context.Context, own State) []State {
	var (
		mu      sync.Mutex
		all     []State
		telling sync.WaitGroup
	)
	for _, m := range own.Plan.Members {
		if m.Name == own.Member {
			continue
		}
		telling.Go(func() {
			if other, err := p.tell(ctx, m, own); err == nil {
				mu.Lock()
				defer mu.Unlock()
				all = append(all, other)
			}
		})
	}
	telling.Wait()
	return all
}

// fetch gets the snapshot from the node that has it. The snapshot is verified when it is opened.
func (p *peers) fetch(ctx context.Context, m restore.Target, path string) (err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, p.url(m, "/snapshot"), http.NoBody)
	if err != nil {
		return err
	}
	response, err := p.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close() //nolint:errcheck // only read
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("get the snapshot from %s: %s", m.Name, response.Status)
	}
	if err := restore.CheckFree("the new data", 2*response.ContentLength, filepath.Dir(path)); err != nil { // the old etcd still needs its disk
		return err
	}
	return save(ctx, response.Body, path)
}

// save writes a file that appears only once it is complete.
func save(ctx context.Context, from io.Reader, path string) error {
	return node.Create(path, func(w io.Writer) error { return durable.Copy(ctx, w, from) })
}

// serve answers the other nodes. hear receives each node's state, and returns our own.
func (p *peers) serve(listener net.Listener, snapshot string, hear func(State) State) (stop func() error) {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /state", func(w http.ResponseWriter, r *http.Request) {
		var other State
		if err := json.NewDecoder(io.LimitReader(r.Body, stateLimit)).Decode(&other); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		_ = json.NewEncoder(w).Encode(hear(other)) // a caller that was disconnected will ask again
	})
	mux.HandleFunc("GET /snapshot", func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, snapshot) })
	server := &http.Server{Handler: mux, ReadHeaderTimeout: time.Minute, IdleTimeout: time.Minute, ErrorLog: log.New(io.Discard, "", 0)}
	ended := make(chan error, 1)
	go func() {
		ended <- server.Serve(tls.NewListener(listener, p.trust.server()))
	}()
	return func() error {
		if err := errors.Join(server.Close(), <-ended); !errors.Is(err, http.ErrServerClosed) {
			return err
		}
		return nil
	}
}
