package cli

import (
	"context"
	"fmt"
	"testing"

	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
)

func TestOnlyALastingFailureChoosesTheAPIServer(t *testing.T) {
	for name, c := range map[string]struct {
		failure error
		flags   []string
		chosen  bool
		want    string
	}{
		"managed":              {failure: &discover.NotFoundError{Provider: "EKS"}, want: "EKS hides its etcd"},
		"hosted":               {failure: &discover.NotFoundError{}, want: "this cluster shows no etcd"},
		"no pods are shown":    {failure: fmt.Errorf("%w: %w", connect.ErrSearch, forbidden("list", "pods", "", "kube-system")), want: "you may not reach etcd"},
		"no port-forward":      {failure: &connect.MissingRightsError{}, want: "you may not reach etcd"},
		"starting":             {failure: &discover.NotFoundError{Unsure: true}},
		"slow":                 {failure: fmt.Errorf("%w: %w", connect.ErrSearch, context.DeadlineExceeded)},
		"unreachable":          {failure: tunnel.ErrUnreachable},
		"pods are not offered": {failure: connect.ErrNeedsPods},
		"--through-api":        {failure: tunnel.ErrUnreachable, chosen: true, want: "etcd can't be reached"},
		"a named etcd":         {failure: &connect.MissingRightsError{}, flags: []string{"--etcd=main"}, chosen: true},
		"a backup":             {failure: &discover.NotFoundError{}, flags: []string{"--from-file=snapshot.db"}, want: "this cluster shows no etcd"},
		"several":              {failure: &connect.SeveralError{}, chosen: true},
	} {
		s, _, _ := testSession(nil)
		target := NewTarget(s)
		s.flags = pflag.NewFlagSet("", pflag.ContinueOnError)
		target.AddFlags(s.flags)
		s.flags.String("from-file", "", "")
		if err := s.flags.Parse(c.flags); err != nil {
			t.Fatal(err)
		}
		if got := target.WhyNoEtcd(c.failure, c.chosen); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
