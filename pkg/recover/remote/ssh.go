package remote

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os/exec"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

// asRoot runs the script $0, with sudo if the user is not root.
const asRoot = `if [ "$(id -u)" = 0 ]; then exec sh -c "$0"; else exec sudo -n sh -c "$0"; fi`

// SSH returns a Shell that uses the system's ssh with its configuration, which also verifies the host's key.
func SSH(destination string) Shell {
	return func(ctx context.Context, script string, stdin io.Reader, stdout io.Writer) error {
		ssh := exec.CommandContext(ctx, "ssh", "-T", "-o", "ConnectTimeout=15", "-o", "ServerAliveInterval=5",
			"--", destination, command.Join([]string{"sh", "-c", asRoot, script}))
		var stderr bounded
		ssh.Stdin, ssh.Stdout, ssh.Stderr = stdin, stdout, &stderr
		ssh.WaitDelay = 5 * time.Second // a ProxyCommand or a shared connection may keep the pipes open
		err := ssh.Run()
		switch said := bytes.TrimSpace(stderr.text); {
		case ssh.ProcessState != nil && ssh.ProcessState.Success():
			return nil
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case len(said) > 0:
			return errors.New(strings.TrimPrefix(string(said[max(0, len(said)-2000):]), "error: "))
		}
		return err
	}
}
