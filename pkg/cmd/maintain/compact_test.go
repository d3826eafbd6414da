package maintain

import (
	"os"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
)

func TestCompactUntilStaysWhileConnecting(t *testing.T) {
	s, _, _ := clitest.NewSession(nil)
	clock, until := clitest.Noon, clitest.Noon.Add(-time.Hour)
	o := &compactOptions{Target: cli.NewTarget(s), now: func() time.Time { return clock }}
	c := &cobra.Command{Use: "compact", RunE: func(_ *cobra.Command, args []string) error { return o.complete(args) }}
	o.AddFlags(c.Flags())
	c.Flags().StringVar(&o.until, "until", "", "")
	root := cli.NewRoot(s, c)
	root.SetArgs([]string{"compact", "--until", until.Format(time.RFC3339), "--kubeconfig", os.DevNull})
	if err := root.ExecuteContext(t.Context()); err != nil {
		t.Fatal(err)
	}
	clock = clock.Add(10 * time.Minute)
	if got := o.now().Add(-o.keep); !got.Equal(until) {
		t.Errorf("the history is deleted until %s, want %s", got, until)
	}
}
