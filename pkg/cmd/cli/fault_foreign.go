package cli

import (
	"crypto/x509"
	"errors"
	"io/fs"
	"path/filepath"
	"syscall"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

// foreignHints are for the errors of libraries and of the system, which can't carry a hint, and for what only a distribution's
// own files explain.
func foreignHints(system distro.System) []hint.Hint {
	is := func(sentinel error) func(hint.Failure) bool {
		return func(f hint.Failure) bool { return f.Is(sentinel) }
	}
	return []hint.Hint{
		hint.Own.Choose(expiredAPIServer),
		hint.Cause.Say("you gave a key in place of a file: save it in a file, and pass that file's name").If(hasKeyAsPath),
		hint.Cause.Say("%s", hint.LogInToEtcd).If(is(rpctypes.ErrUserEmpty)),
		hint.Cause.Choose(withoutPods),
		hint.Cause.Say("%s", hint.RetypePassphrase).If(is(x509.IncorrectPasswordError)),
		hint.Permission.Choose(forbiddenByKubernetes),
		hint.Permission.Say("%s", hint.LogInToKubernetes).If(func(f hint.Failure) bool { return apierrors.IsUnauthorized(f.Err) }),
		hint.Login.Choose(func(f hint.Failure) []command.Text { return ownCertificates(f, system) }),
		hint.Outcome.Say("etcd may have no quorum; see which members are down: %s", hint.SeeStatus).
			If(func(f hint.Failure) bool { return f.Is(rpctypes.ErrTimeout, rpctypes.ErrNoLeader) }),
		hint.Outcome.Say("the disk is full: free some space, then run this again: %s", rerun.Same()).If(is(syscall.ENOSPC)),
		hint.Outcome.Say("write to another folder: this disk is read-only").If(is(syscall.EROFS)),
		hint.File.Say("nothing was written; choose another file name: %s", rerun.Set("--file", rerun.File)).If(is(fs.ErrExist)),
		hint.File.Say("run the command as root (sudo), or use another folder").If(is(fs.ErrPermission)),
	}
}

func hasKeyAsPath(f hint.Failure) bool {
	file, ok := errors.AsType[*fs.PathError](f.Err)
	return ok && input.HasKey(file.Path)
}

// missingPath is for a missing file, if no hint says more.
func missingPath(f hint.Failure) []command.Text {
	missing, named := errors.AsType[*fs.PathError](f.Err)
	switch {
	case !f.Is(fs.ErrNotExist):
		return nil
	case f.InRestore():
		return hint.Texts("list the snapshots in this folder: %s", hint.SeeSnapshots)
	case named:
		return hint.Texts("look at what is there: ls -l %s", command.Quote(filepath.Dir(missing.Path)))
	}
	return hint.Texts("correct the path; a relative one starts in this folder: pwd")
}
