package maintaincmd

import (
	"testing"
	"time"

	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/internal/cli"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cli/clitest"
)

func TestCompactUntilStaysWhileConnecting(t *testing.T) {
	s, _, _ := clitest.NewSession(nil)
	clock, until := clitest.Noon, clitest.Noon.Add(-time.Hour)
	o := &compactOptions{Target: cli.NewTarget(s), now: func() time.Time { return clock }}
	flags := pflag.NewFlagSet("compact", pflag.ContinueOnError)
	o.AddFlags(flags)
	flags.StringVar(&o.until, "until", "", "")
	if err := flags.Set("until", until.Format(time.RFC3339)); err != nil {
		t.Fatal(err)
	}
	if err := o.complete(flags, nil); err != nil {
		t.Fatal(err)
	}
	clock = clock.Add(10 * time.Minute)
	if got := o.now().Add(-o.keep); !got.Equal(until) {
		t.Errorf("the history is deleted until %s, want %s", got, until)
	}
}
