//go:build linux

package main

import (
	"context"
	"os"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/drill/judge"
	"github.com/kubectl-etcd/kubectl-etcd/test/drill/lab"
	"github.com/kubectl-etcd/kubectl-etcd/test/drill/operator"
)

// examine checks the diagnosis in each command that the operator has run.
func (w *world) examine(ctx context.Context, c judge.Command, node string) error {
	if slices.Contains(c.Args, "--dry-run") {
		return nil
	}
	w.backup.restored = w.backup.restored || c.Name() == "recover" && c.Exit == 0
	if c.Name() != "status" && c.Name() != "health" {
		return nil
	}
	if c.Name() == "health" {
		return w.checkBlame(c)
	}
	w.lastStatus = operator.Call{Node: node, Args: append(slices.Clone(c.Args), "-o", "wide")}
	if err := w.checkBlame(c); err != nil || slices.Contains(w.examined, node) {
		return err
	}
	w.examined = append(w.examined, node)
	status := func() judge.Command { return w.call(ctx, w.lastStatus) }
	return judge.WhileSteady(c, status, func(said judge.Command) error { return w.crossCheck(ctx, said, node) })
}

// crossCheck compares what status has said with health, and with the commands that its fix names.
func (w *world) crossCheck(ctx context.Context, status judge.Command, node string) error {
	health := w.call(ctx, w.health())
	if err := judge.CheckAgreement(status, health); err != nil {
		return err
	}
	for _, offer := range w.operator.Offers(status, node) {
		offer.Args = append(offer.Args, "--dry-run")
		if err := judge.CheckOffer(w.call(ctx, offer)); err != nil {
			return err
		}
	}
	return w.checkBlame(health)
}

// health returns the command that looks from where status last did.
func (w *world) health(flags ...string) operator.Call {
	return operator.Call{Node: w.lastStatus.Node, Args: slices.Concat([]string{"health", "--sample", "0"}, w.lastStatus.Args[1:], flags)}
}

// call runs a command that the operator doesn't see.
func (w *world) call(ctx context.Context, call operator.Call) judge.Command {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	c := judge.Command{Args: call.Args}
	c.Output, c.Exit = w.Program(ctx, call.Node, call.Args, func(string) {})
	return c
}

func (w *world) checkBlame(c judge.Command) error {
	var broken []judge.Area
	for _, f := range w.generated.failures {
		broken = append(broken, f.area)
	}
	if broken == nil { // a listed trouble has no area
		return nil
	}
	if w.generated.moment == whileJoining {
		broken = append(broken, judge.NewMember)
	}
	return judge.CheckBlame(c, broken)
}

// record returns what health --record sees now, or nil.
func (w *world) record(ctx context.Context) []byte {
	if w.lastStatus.Args == nil {
		return nil
	}
	dir := lab.Shared
	if w.lab == nil {
		temporary, err := os.MkdirTemp("", "drill")
		if err != nil {
			w.say("no recording: %v", err)
			return nil
		}
		defer os.RemoveAll(temporary) //nolint:errcheck // the recording has been read
		dir = temporary
	}
	file := dir + "/recording"
	w.call(ctx, w.health("--record", file))
	return contentOf(file)
}
