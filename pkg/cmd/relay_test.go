package cmd

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/relay"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// TestRelayCommand runs the relay pod's command against a real etcd.
func TestRelayCommand(t *testing.T) {
	c := etcdtest.Start(t, 1, etcdtest.Options{})
	pair := c.Authority.Issue(certs.Leaf{CommonName: "node"})
	dir := t.TempDir()
	args := []string{"relay", "--member=" + c.Members[0].Addr()}
	for name, content := range map[string][]byte{"cacert": c.Authority.CertPEM, "cert": pair.CertPEM, "key": pair.KeyPEM} {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		args = append(args, "--"+name+"="+path)
	}
	key, err := relay.NewKey()
	if err != nil {
		t.Fatal(err)
	}
	address := etcdtest.FreeAddr(t)
	args = append(args, "--caller="+key.Pin().String(), "--listen="+address)

	s, _, errOut := clitest.NewSession(nil)
	log, out := io.Pipe()
	s.Out = out
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan int, 1)
	go func() {
		ended <- s.Execute(ctx, newRootCommand(s), args)
		out.Close()
	}()
	lines := bufio.NewReader(log)
	line, err := lines.ReadString('\n')
	if err != nil {
		t.Fatalf("no line: %v, %s", err, errOut)
	}
	_, text, _ := strings.Cut(strings.TrimSpace(line), " key ")
	pin, err := relay.ParsePin(text)
	if err != nil || relay.LogLine(pin)+"\n" != line {
		t.Fatalf("the line is %q: %v", line, err)
	}
	caller := &relay.Caller{Key: key, Relay: pin, Dial: func(ctx context.Context) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "tcp", address)
	}}
	client := c.OpenWith(etcd.Endpoint{Name: "a", URL: "http://a:2379", Dial: func(ctx context.Context) (net.Conn, error) {
		return caller.DialContext(ctx, relay.Stream{Member: c.Members[0].Addr(), ALPN: relay.HTTP2})
	}}, etcd.Options{})
	if _, err := client.Status(t.Context()); err != nil {
		t.Error(err)
	}
	cancel()
	if rest, err := io.ReadAll(lines); err != nil || len(rest) > 0 {
		t.Errorf("it says more: %q, %v", rest, err)
	}
	if code := <-ended; code != cli.ExitOK || errOut.Len() > 0 {
		t.Errorf("exit code %d, %s", code, errOut)
	}
}

func TestRelayCommandRefuses(t *testing.T) {
	const pin = "--caller=sha256/AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="
	for args, want := range map[string]int{
		"relay":               cli.ExitUsage,
		"relay --caller=x":    cli.ExitUsage,
		"relay " + pin:        cli.ExitUsage,
		"relay " + pin + " a": cli.ExitUsage,
		"relay " + pin + fmt.Sprintf(" --cacert=%s --cert=%[1]s --key=%[1]s", needs.Missing(t)): cli.ExitError,
	} {
		s, _, _ := clitest.NewSession(nil)
		if code := s.Execute(t.Context(), newRootCommand(s), strings.Fields(args)); code != want {
			t.Errorf("%s: exit code %d, want %d", args, code, want)
		}
	}
}
