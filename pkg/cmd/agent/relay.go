package agent

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/relay"
)

// Idle timeouts of the relay: one while its caller is connected, and one after all the
// caller's connections have closed.
const (
	relayIdle  = 60 * time.Second
	relayAlone = 20 * time.Second
)

const relayExample = `  # What a relay pod runs; --relay fills in the values
  kubectl-etcd relay --caller sha256/… --member 10.0.0.1:2379 --cacert /etcd/ca --cert /etcd/cert --key /etcd/key`

// relayServerOptions are the options of "kubectl-etcd relay", which runs in a pod on a member's node.
type relayServerOptions struct {
	*cli.Session
	caller   string
	listen   string
	lifetime time.Duration
	files    connect.Files
	members  []string
	peers    []string
	anywhere bool

	pin relay.Pin
}

// NewRelayCommand builds "kubectl etcd relay", which other commands start.
func NewRelayCommand(s *cli.Session) *cobra.Command {
	o := &relayServerOptions{Session: s}
	c := &cobra.Command{
		Use:     "relay",
		Short:   "The node's end of the tunnel, run in a pod by --relay",
		Example: relayExample,
		Hidden:  true,
		Args:    cobra.NoArgs,
		RunE:    cli.Run(o.complete, o.run),
	}
	c.Flags().StringVar(&o.caller, "caller", "", "`PIN` of the only key that may connect")
	c.Flags().StringVar(&o.listen, "listen", net.JoinHostPort("127.0.0.1", strconv.Itoa(relay.Port)), "`ADDRESS` to listen on")
	c.Flags().DurationVar(&o.lifetime, "lifetime", time.Hour, "when to end at the latest")
	c.Flags().StringVar(&o.files.CA, "cacert", "", "CA certificate `FILE` of the members")
	c.Flags().StringVar(&o.files.Cert, "cert", "", "client certificate `FILE`")
	c.Flags().StringVar(&o.files.Key, "key", "", "client private key `FILE`")
	c.Flags().StringSliceVar(&o.members, "member", nil, "address that streams may go to")
	c.Flags().StringSliceVar(&o.peers, "peer", nil, "address that may be probed")
	c.Flags().BoolVar(&o.anywhere, "anywhere", false, "allow all addresses and streams without TLS, and print the port; the certificate is then optional")
	s.Declare(c, "anywhere cacert caller cert key lifetime listen member peer", cli.Mode{On: func(cli.Line) bool { return false }, Uses: "output"})
	return c
}

func (o *relayServerOptions) complete([]string) (err error) {
	if o.pin, err = relay.ParsePin(o.caller); err != nil {
		return cli.RunThis(cli.Usagef("--caller: %w", err), rerun.Set("--caller", rerun.Any))
	}
	if o.anywhere && o.files == (connect.Files{}) {
		return nil
	}
	if o.files.CA == "" || o.files.Cert == "" || o.files.Key == "" {
		return cli.RunThis(cli.Usagef("--cacert, --cert and --key are missing: add all three"), rerun.Set("--cacert", rerun.File).Set("--cert", rerun.File).Set("--key", rerun.File))
	}
	return nil
}

// run serves until the relay is no longer used. It prints only its key.
func (o *relayServerOptions) run(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, o.lifetime)
	defer cancel()
	certificate, err := o.files.Read()
	if err != nil {
		return err
	}
	config, err := certificate.TLSConfig(time.Now())
	if err != nil {
		return err
	}
	key, err := relay.NewKey()
	if err != nil {
		return err
	}
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", o.listen)
	if err != nil {
		return fmt.Errorf("listen: %w", err)
	}
	line := relay.LogLine(key.Pin())
	if address, ok := listener.Addr().(*net.TCPAddr); ok && o.anywhere {
		line += " port " + strconv.Itoa(address.Port)
	}
	if o.files == (connect.Files{}) {
		config = nil
	}
	if _, err := fmt.Fprintln(o.Out, line); err != nil {
		return err
	}
	server := &relay.Server{
		Key: key, Caller: o.pin, Members: o.members, Peers: o.peers, Anywhere: o.anywhere, TLS: config, Idle: relayIdle, Alone: relayAlone,
	}
	return server.Serve(ctx, listener)
}
