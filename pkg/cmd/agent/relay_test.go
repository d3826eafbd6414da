package agent

import (
	"context"
	"errors"
	"io"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
)

// Ctrl-C cancels a prompt.
func TestConfirmInterrupted(t *testing.T) {
	s, _, _ := clitest.NewSession(nil)
	in, _ := io.Pipe()
	s.In = in
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := s.Confirm(ctx, "?"); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}
