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

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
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

// RunError is a root whose command x ends with err. typed are switches that it is given.
func RunError(ctx context.Context, err error, typed ...string) (code int, stderr string) {
	s, _, errOut := NewSession(nil)
	x := &cobra.Command{Use: "x", FParseErrWhitelist: cobra.FParseErrWhitelist{UnknownFlags: true}, RunE: func(*cobra.Command, []string) error { return err }}
	for _, flag := range typed {
		x.Flags().Bool(strings.TrimPrefix(flag, "--"), false, "")
	}
	root := cli.NewRoot(s, x)
	code = s.Execute(ctx, root, append([]string{"x"}, typed...))
	return code, errOut.String()
}

// Noon is the time in all views.
var Noon = time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)
