// Command demo shows the main tasks of kubectl etcd on three real etcd members, and checks each result.
// It needs only the built program: "make demo" builds that and runs the demo.
//
// The members are copies of this process that run etcd's own main function. They listen on the loopback
// address, and all files are in one temporary folder. steps.go has the story.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
)

// Exit codes, as the program has them.
const (
	exitFailed      = 1
	exitUsage       = 2
	exitInterrupted = 130
)

func main() {
	if os.Args[0] == memberProgram {
		os.Exit(runMember())
	}
	os.Exit(runDemo(os.Args[1:], story()))
}

// runDemo returns the exit code.
func runDemo(args []string, steps []step) int {
	flags := flag.NewFlagSet("demo", flag.ContinueOnError)
	path := flags.String("program", filepath.Join("bin", "kubectl-etcd"), "`FILE` of the built program")
	if err := flags.Parse(args); errors.Is(err, flag.ErrHelp) {
		return 0
	} else if err != nil {
		return exitUsage
	}
	if flags.NArg() > 0 {
		fmt.Fprintf(os.Stderr, "error: the demo takes no argument such as %q; name the program with -program FILE\n", flags.Arg(0))
		return exitUsage
	}

	// Without a handler, SIGPIPE ("make demo | head") would end the demo before it has cleaned up.
	// Only a failed write of the demo's own stops it, because a closed socket raises that signal too.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	switch err := newDemo(*path, os.Stdout).play(ctx, steps); {
	case err == nil:
		return 0
	case errors.Is(err, errInterrupted):
		fmt.Fprintf(os.Stderr, "\n%v\n", err)
		return exitInterrupted
	case errors.Is(err, errNoProgram):
		fmt.Fprintf(os.Stderr, "error: %v\nhint: run make demo in the project's folder, or name the program with -program FILE\n", err)
		return exitUsage
	default:
		fmt.Fprintf(os.Stderr, "\nerror: THE DEMO FAILED: %v\n", err)
		return exitFailed
	}
}
