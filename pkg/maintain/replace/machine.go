package replace

import (
	"context"
	"errors"
	"net"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

// program is the copy that recover uses too.
const program = node.Home + "/" + node.Program

// MachineError means that a machine has answered, but has not done what it was asked to.
type MachineError struct{ Reason string }

func (e *MachineError) Error() string { return e.Reason }

// Machine is a host that runs a member, or did.
type Machine struct {
	Survey
	Login string // as the user has named it

	send    func(context.Context, request) (answer, error)
	dial    func(ctx context.Context, protocol string) (net.Conn, error)
	options etcd.Options
	client  *etcd.Client
}

// Open copies this program to the targets, and looks at them. It returns the machines, which must be closed, and why the
// other targets can't be used. options has etcd's user, if one is needed.
func Open(ctx context.Context, targets []node.Target, own *node.Binary, options etcd.Options, notice func(string)) ([]*Machine, []error) {
	machines := make([]*Machine, len(targets))
	failed := own.Install(ctx, targets, program, notice, func(i int) error {
		m := through(targets[i], options)
		_, err := m.ask(ctx, request{Op: opLook})
		if err == nil {
			m.connect(ctx)
			machines[i] = m
		}
		return err
	})
	return slices.DeleteFunc(machines, func(m *Machine) bool { return m == nil }), failed
}

func through(t node.Target, options etcd.Options) *Machine {
	return &Machine{
		Login: t.Name, options: options,
		dial: func(ctx context.Context, protocol string) (net.Conn, error) {
			return t.Shell.Dial(ctx, "exec "+command.Join([]string{program, "recover", "serve", TunnelPrefix + protocol}))
		},
		send: func(ctx context.Context, r request) (answer, error) {
			const limit = 2*changeLimit + time.Minute // it may wait for an earlier request
			return call.Ask(ctx, node.Callee{Shell: t.Shell, Program: program}, limit, r)
		},
	}
}

func (m *Machine) ask(ctx context.Context, r request) (answer, error) {
	a, err := m.send(ctx, r)
	switch {
	case err == nil:
		m.Survey = a.Survey
	case node.Answered(err) && !node.CannotRun(err):
		err = &MachineError{err.Error()}
	}
	return a, err
}

// Source returns a connection to the machine's etcd through its shell. That works while its kubelet has no API server.
func (m *Machine) Source() etcd.Source {
	source := etcd.Source{Name: m.Login, Node: m.Node, Peers: m.PeerURLs, Given: true}
	if !m.Listens {
		source.Err = errors.New("etcd doesn't run")
	} else if m.client == nil {
		m.client, source.Err = etcd.Open(etcd.Endpoint{
			Name: m.Login, URL: "http://localhost",
			Dial:      func(ctx context.Context) (net.Conn, error) { return m.dial(ctx, "h2") },
			DialPages: func(ctx context.Context) (net.Conn, error) { return m.dial(ctx, "http/1.1") },
		}, m.options)
	}
	if source.Err == nil {
		source.Reader, source.Client = m.client, m.client
	}
	return source
}

// connect opens the connection of Source. That starts ssh, sudo and this program, which may take longer than a member has to answer.
func (m *Machine) connect(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	if client := m.Source().Client; client != nil {
		_, _ = client.Status(ctx) // the observation that follows gets the error again
	}
}

// Close ends the connection of Source.
func (m *Machine) Close() {
	if m.client != nil {
		_ = m.client.Close() // no request is pending
		m.client = nil
	}
}

// runs reports whether a member is at the machine's address.
func (m *Machine) runs(view etcd.MemberView) bool {
	return view.Member != nil && overlap(view.Member.PeerURLs, m.PeerURLs)
}
