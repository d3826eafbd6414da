package past

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
)

func TestFailedReadOfAMemberThatAnswers(t *testing.T) {
	t.Parallel()
	session, _, _ := clitest.NewSession(nil)
	target := cli.NewTarget(session)
	target.Timeout = time.Minute
	cluster := &connect.Cluster{Members: []*connect.Member{{
		Source:  etcd.Source{Name: "node0", Reader: etcdtest.Start(t, 1, etcdtest.Options{Plain: true}).Open(0)},
		Etcdctl: etcd.NewEtcdctl(func(context.Context, io.Reader, io.Writer, ...string) error { return errors.New("out of memory") }),
	}}}
	if _, err := readerOf(t.Context(), &target, cluster); !errors.Is(err, cli.ErrNoVoter) || !strings.Contains(err.Error(), "out of memory") {
		t.Errorf("got %v", err)
	}
}
