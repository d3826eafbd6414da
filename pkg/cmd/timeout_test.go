package cmd

import (
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/test/steady"
)

// slowly returns an http URL where each new connection waits for delay, and then leads to the next of the members.
func slowly(t *testing.T, delay time.Duration, members ...*etcdtest.Member) string {
	t.Helper()
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	var next atomic.Int64
	forward := func(client net.Conn) {
		defer client.Close()
		if deadline.Sleep(t.Context(), delay) != nil {
			return
		}
		member, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", members[int(next.Add(1))%len(members)].Addr())
		if err != nil {
			return
		}
		go func() {
			_, _ = io.Copy(member, client)
			_ = member.Close()
		}()
		_, _ = io.Copy(client, member)
	}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go forward(client)
		}
	}()
	return "http://" + listener.Addr().String()
}

// Each delay is longer than the limit that the call has with the default timeout.
func TestShortLimitsGrowWithTheTimeout(t *testing.T) {
	t.Parallel()
	plain := etcdtest.Start(t, 3, etcdtest.Options{Plain: true, Configure: steady.Leader}).Members
	secure := etcdtest.Start(t, 1, etcdtest.Options{}).Members
	const patiently = "--timeout=1m"
	for name, test := range map[string]struct {
		args []string
		want string
	}{
		"a load balancer":  {[]string{"status", patiently, "--endpoints", slowly(t, 2500*time.Millisecond, plain...)}, "is a load balancer"},
		"the wrong scheme": {[]string{"status", patiently, "--endpoints", slowly(t, 1500*time.Millisecond, secure...)}, etcd.ErrNeedsTLS.Error()},
		"completion": {
			[]string{"__complete", "member", "remove", patiently, "--endpoints", slowly(t, 3500*time.Millisecond, plain[0]), ""}, "\tvoter at ",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, out, errOut := clitest.NewSession(nil)
			s.Execute(t.Context(), newRootCommand(s), test.args)
			if got := out.String() + errOut.String(); !strings.Contains(got, test.want) {
				t.Errorf("want %q in:\n%s", test.want, got)
			}
		})
	}
}

func TestASilentMemberIsNotCalledDown(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 3, etcdtest.Options{Plain: true, Configure: steady.Leader})
	members := cluster.Members
	endpoints := []string{members[0].ClientURL, members[1].ClientURL, slowly(t, time.Hour, members[2])}
	s, out, _ := clitest.NewSession(nil)
	code := s.Execute(t.Context(), newRootCommand(s), []string{"status", "--fail-on", "warning", "--endpoints", strings.Join(endpoints, ",")})
	got := out.String()
	late := strings.Contains(got, "did not answer in 5s") && strings.Contains(got, "raise --timeout")
	if code != cli.ExitFindings || !late || strings.Contains(got, "is down") {
		t.Errorf("code %d:\n%s", code, got)
	}
}

func TestRecoverHasATimeout(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"recover", "recover undo", "recover status"} {
		s, _, errOut := clitest.NewSession(nil)
		code := s.Execute(t.Context(), newRootCommand(s), strings.Fields(line+" --timeout 0 --kubeconfig "+t.TempDir()+"/none"))
		if code != cli.ExitUsage || !strings.Contains(errOut.String(), "--timeout must be more than 0") {
			t.Errorf("%s: code %d: %s", line, code, errOut)
		}
	}
}
