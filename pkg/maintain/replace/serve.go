package replace

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
)

// Prefix begins an argument of "recover serve" whose rest is a request for [Serve].
const Prefix = "replace:"

// serving is held while a request is answered. That of an interrupted caller may still be going on.
const serving node.Lock = node.Home + "/replace"

type operation string

const (
	opLook   operation = "look"
	opCheck  operation = "check"
	opStop   operation = "stop"
	opStart  operation = "start"
	opTunnel operation = "tunnel"
)

type request struct {
	Op       operation
	Timeout  time.Duration
	Roster   roster  `json:",omitzero"`
	Size     int64   `json:",omitempty"` // with opCheck: of the database
	Learner  etcd.ID `json:",omitzero"`  // with opStart
	Protocol string  `json:",omitempty"` // with opTunnel: as TLS names it
}

type answer struct {
	Survey   Survey
	Findings []nodecheck.Obstacle
	Failure  string
}

// Serve answers one request, on a machine.
func Serve(ctx context.Context, text string, in io.Reader, out io.Writer, recovers nodecheck.RecoveryTest) error {
	var r request
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		return fmt.Errorf("read the request: %w", err)
	}
	if r.Op == opTunnel {
		return tunnel(ctx, r.Protocol, in, out, recovers)
	}
	unlock, err := serving.Take(ctx, changeLimit)
	if err != nil {
		return fmt.Errorf("another member replace works on this machine: %w", err)
	}
	defer unlock()
	s, err := findSite("/", recovers)
	if err != nil {
		return json.NewEncoder(out).Encode(answer{Failure: err.Error()})
	}
	return json.NewEncoder(out).Encode(s.serve(ctx, r))
}

func (s *site) serve(ctx context.Context, r request) (a answer) {
	ctx, cancel := context.WithTimeout(deadline.With(ctx, r.Timeout), changeLimit)
	defer cancel()
	var err error
	switch r.Op {
	case opCheck:
		a.Findings = s.check(ctx, r.Roster, r.Size)
	case opStop:
		err = s.stop(ctx, r.Roster)
	case opStart:
		err = s.start(ctx, r.Roster, r.Learner)
	}
	a.Survey = s.survey(ctx)
	if err != nil {
		a.Failure = err.Error()
	}
	return a
}

func tunnel(ctx context.Context, protocol string, in io.Reader, out io.Writer, recovers nodecheck.RecoveryTest) error {
	s, err := findSite("/", recovers)
	if err != nil {
		return err
	}
	dialing, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	conn, err := s.dial(dialing, protocol)
	if err != nil {
		return err
	}
	return node.Splice(conn, in, out)
}
