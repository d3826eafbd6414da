package cli

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

func TestEachCauseIsSaidOnce(t *testing.T) {
	member := func(host byte, cause error) error {
		address := &net.TCPAddr{IP: net.IPv4(10, 0, 0, host), Port: 2379}
		if errors.As(cause, new(syscall.Errno)) {
			cause = &net.OpError{Op: "dial", Net: "tcp", Addr: address, Err: cause}
		}
		return fmt.Errorf("%s: read status: %w", address, cause)
	}
	untrusted := fmt.Errorf("%w: %w", etcd.ErrUntrusted, x509.UnknownAuthorityError{})
	for _, test := range []struct {
		err           error
		message, hint string
	}{
		{errors.Join(member(1, syscall.ECONNREFUSED), member(2, syscall.ECONNREFUSED)), "10.0.0.1:2379, 10.0.0.2:2379: connection refused", "nothing listens there"},
		{errors.Join(member(1, context.DeadlineExceeded), member(2, syscall.EHOSTUNREACH)), "10.0.0.1:2379: no answer in time\n10.0.0.2:2379: no route to it", "firewall"},
		{errors.Join(member(1, untrusted), member(2, untrusted)), "10.0.0.1:2379, 10.0.0.2:2379: certificate is signed by an unknown authority", "--cacert must be"},
	} {
		s, _, _ := testSession(nil)
		s.HintFlags.Typed.Flags = [][]string{{"--endpoints", "10.0.0.1:2379"}}
		err := errors.Join(ErrNoVoter, test.err)
		if f := s.Explain(err, "kubectl etcd top"); f.Message != "no voter answers\n"+test.message || !strings.Contains(f.Hints[0], test.hint) {
			t.Errorf("got %q and %q, want %q and %q", f.Message, f.Hints, test.message, test.hint)
		}
		if s.Verbosity = 1; s.Explain(err, "kubectl etcd top").Message != err.Error() {
			t.Error("-v doesn't show the details")
		}
	}
}
