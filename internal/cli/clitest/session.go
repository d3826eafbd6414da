package clitest

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/kubectl-etcd/kubectl-etcd/internal/cli"
)

// NewSession has an environment of its own and keeps what is written.
func NewSession(environment map[string]string) (s *cli.Session, out, errOut *bytes.Buffer) {
	out, errOut = &bytes.Buffer{}, &bytes.Buffer{}
	streams := genericiooptions.IOStreams{In: strings.NewReader(""), Out: out, ErrOut: errOut}
	return cli.NewSession(streams, func(name string) string { return environment[name] }), out, errOut
}

// CheckUsage expects a usage error that contains want, or no error if want is empty.
func CheckUsage(t *testing.T, name string, err error, want string) {
	t.Helper()
	var usage *cli.UsageError
	switch {
	case want == "" && err != nil:
		t.Errorf("%s: %v", name, err)
	case want != "" && (!errors.As(err, &usage) || !strings.Contains(err.Error(), want)):
		t.Errorf("%s: got %v, want %q", name, err, want)
	}
}

// RunError is a root whose command x ends with err.
func RunError(ctx context.Context, err error) (code int, stderr string) {
	s, _, errOut := NewSession(nil)
	root := cli.NewRoot(s, &cobra.Command{Use: "x", FParseErrWhitelist: cobra.FParseErrWhitelist{UnknownFlags: true}, RunE: func(*cobra.Command, []string) error { return err }})
	code = s.Execute(ctx, root, []string{"x"})
	return code, errOut.String()
}

// Noon is the time in all views.
var Noon = time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)
