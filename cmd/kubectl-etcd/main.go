// Command kubectl-etcd is the kubectl plugin `kubectl etcd`: it finds the etcd of a Kubernetes
// cluster, checks it, backs it up, restores it and maintains it.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
)

func main() {
	os.Exit(run())
}

// run returns the exit code. The first interrupt cancels the command's context; a second one kills
// the process.
func run() int {
	surviveBrokenPipes()
	defer tunnel.EndLoginPrograms()
	ctx, release := untilHangUp(context.Background())
	defer release()
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop)
	streams := genericiooptions.IOStreams{In: os.Stdin, Out: os.Stdout, ErrOut: os.Stderr}
	return cmd.Main(ctx, os.Args[1:], streams)
}

// surviveBrokenPipes turns a write to a closed stdout or stderr into an error. By default it
// kills the process, which would leave a half-written file behind. SIGPIPE is caught and not
// ignored, because child processes inherit ignored signals. Nothing reads the channel.
func surviveBrokenPipes() {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
}

// untilHangUp returns a context that SIGHUP cancels, unless nohup made the process ignore
// it. A second SIGHUP must not kill the process: when a session drops, the kernel and the
// shell each send one.
func untilHangUp(ctx context.Context) (context.Context, context.CancelFunc) {
	if signal.Ignored(syscall.SIGHUP) {
		return context.WithCancel(ctx)
	}
	return signal.NotifyContext(ctx, syscall.SIGHUP)
}
