// Package undotest lets tests call package undo without a command.
package undotest

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/writer"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Options returns those of a user who has no kubeconfig, hears nothing, and agrees to nothing. They read the running etcd.
func Options(live writer.Etcd, selection undo.Selection) undo.Options {
	return undo.Options{Selection: selection, Env: undo.Env{
		Etcd: live, Log: slog.New(slog.DiscardHandler),
		Clients: undo.Clients{
			API:     func() (writer.API, error) { return writer.API{}, errors.ErrUnsupported },
			Servers: func() (writer.Servers, error) { return nil, nil },
			Timeout: time.Minute,
		},
		Flags: undo.Flags{Backup: func(source.Spec) []string { return nil }},
		User: undo.User{
			Step: func(string) {}, Detail: func(string) {}, Notice: func(command.Text) {}, Warn: func(warning.Warning) {}, Checking: func() {},
			AgreeToRemove: func(context.Context, []writer.Blocker) bool { return false },
		},
	}}
}

// All selects all that was deleted below /registry.
func All() undo.Selection {
	return undo.Selection{Target: planner.Several("/registry/", nil), Several: true}
}
