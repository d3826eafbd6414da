// Package undeletetest lets tests call package undelete without a command.
package undeletetest

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Options returns those of a user who has no kubeconfig, hears nothing, and agrees to nothing. They read the running etcd.
func Options(live undelete.Etcd, selection undelete.Selection) undelete.Options {
	return undelete.Options{Selection: selection, Env: undelete.Env{
		Etcd: live, Log: slog.New(slog.DiscardHandler),
		Clients: undelete.Clients{
			API:     func() (undelete.API, error) { return undelete.API{}, errors.ErrUnsupported },
			Servers: func() (undelete.Servers, error) { return nil, nil },
			Timeout: time.Minute,
		},
		Flags: undelete.Flags{Backup: func(source.Spec) []string { return nil }},
		User: undelete.User{
			Step: func(string) {}, Detail: func(string) {}, Notice: func(command.Text) {}, Warn: func(warning.Warning) {}, Checking: func() {},
			AgreeToRemove: func(context.Context, []undelete.Blocker) bool { return false },
		},
	}}
}

// All selects all that was deleted below /registry.
func All() undelete.Selection {
	return undelete.Selection{Target: undelete.Several("/registry/", nil), Several: true}
}
