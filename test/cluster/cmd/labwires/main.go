//go:build linux

// Command labwires delays and drops packets between test nodes. It runs in
// the network of a cluster's lab and takes requests on a Unix socket:
//
//	labwires SOCKET
package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/signal"
	"runtime"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/wire"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	if len(args) != 1 {
		return fmt.Errorf("want a socket, got %q", args)
	}
	if err := os.Remove(args[0]); err != nil && !errors.Is(err, fs.ErrNotExist) { // left by a killed process
		return err
	}
	listener, err := net.Listen("unix", args[0])
	if err != nil {
		return fmt.Errorf("listen for requests: %w", err)
	}
	// A sleeping wire blocks one of the runtime's processors for up to 10 ms. With this many, each
	// of six wires has enough, and no frame waits.
	runtime.GOMAXPROCS(64)
	if err := runFirst(); err != nil {
		fmt.Fprintln(os.Stderr, "warning: a busy machine will add to the delays:", err)
	}
	wires := &wire.Wires{Open: wire.OpenTap, Sleep: wire.Sleep}
	return wires.Serve(ctx, listener)
}

// runFirst gives the process a real-time priority, so that a frame doesn't wait for the cluster's processes. New threads
// inherit it.
func runFirst() error {
	threads, err := os.ReadDir("/proc/self/task")
	if err != nil {
		return err
	}
	for _, thread := range threads {
		id, err := strconv.Atoi(thread.Name())
		if err != nil {
			return err
		}
		if err := unix.SchedSetAttr(id, &unix.SchedAttr{Policy: unix.SCHED_RR, Priority: 1}, 0); err != nil {
			return fmt.Errorf("set a real-time priority: %w", err)
		}
	}
	return nil
}
