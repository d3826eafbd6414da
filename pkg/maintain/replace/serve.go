package replace

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
)

// Argument is that of "recover serve" for [Serve].
const Argument = "replace"

// TunnelPrefix begins the argument of "recover serve" for [Tunnel]. The protocol follows.
const TunnelPrefix = "tunnel:"

// serving is held while a request is answered. That of an interrupted caller may still be going on.
const serving node.Lock = node.Home + "/replace"

type operation string

const (
	opLook  operation = "look"
	opCheck operation = "check"
	opStop  operation = "stop"
	opStart operation = "start"
)

type request struct {
	Op      operation
	Roster  roster  `json:",omitzero"`
	Size    int64   `json:",omitempty"` // with opCheck: of the database
	Learner etcd.ID `json:",omitzero"`  // with opStart
}

type answer struct {
	Survey    Survey
	Obstacles []nodecheck.Obstacle
}

var call = node.Call[request, answer]{Args: []string{"recover", "serve", Argument}}

// Serve answers one request, on a machine.
func Serve(ctx context.Context, in io.Reader, out io.Writer, recovers nodecheck.RecoveryTest) error {
	return call.Serve(ctx, in, out, func(ctx context.Context, r request) (answer, error) {
		unlock, err := serving.Take(ctx, changeLimit)
		if err != nil {
			return answer{}, fmt.Errorf("another member replace works on this machine: %w", err)
		}
		defer unlock()
		s, err := findSite("/", recovers)
		if err != nil {
			return answer{}, err
		}
		return s.serve(ctx, r)
	})
}

func (s *site) serve(ctx context.Context, r request) (a answer, err error) {
	ctx, cancel := context.WithTimeout(ctx, changeLimit)
	defer cancel()
	switch r.Op {
	case opCheck:
		a.Obstacles = s.check(ctx, r.Roster, r.Size)
	case opStop:
		err = s.stop(ctx, r.Roster)
	case opStart:
		err = s.start(ctx, r.Roster, r.Learner)
	}
	a.Survey = s.survey(ctx)
	return a, err
}

// Tunnel connects in and out to this machine's etcd. protocol is as TLS names it. No key leaves the machine.
func Tunnel(ctx context.Context, protocol string, in io.Reader, out io.Writer) error {
	n, err := nodecheck.ReadMember("/", heldIn)
	if err != nil {
		return err
	}
	config, err := n.ClientTLS()
	if err != nil {
		return err
	}
	dial := (&net.Dialer{}).DialContext
	if config != nil {
		config.NextProtos = []string{protocol}
		dial = (&tls.Dialer{Config: config}).DialContext
	}
	dialing, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	conn, err := dial(dialing, "tcp", n.ClientURL().Host)
	if err != nil {
		return err
	}
	return node.Splice(conn, in, out)
}
