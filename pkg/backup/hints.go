package backup

import (
	"io/fs"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
)

// waysWithoutMembers is for [ErrNoMember].
func waysWithoutMembers(f hint.Failure) []command.Text {
	ways := slices.Concat(f.OfMembers(), f.OfSilence(), hint.Texts("find the cause: %s", hint.SeeStatus))
	if f.Given("--on-node") {
		return ways
	}
	return append(ways, command.Textf("or log in to a control plane node, and back up from there, as root: %s",
		command.New(command.Nothing, "backup", "--on-node", "-f", "snapshot.db")))
}

// waysToWrite is for [ErrWrite].
func waysToWrite(f hint.Failure) []command.Text {
	switch {
	case f.Is(fs.ErrExist):
		return hint.Texts("choose another file, or replace this one: %s", rerun.Add("--overwrite"))
	case f.Is(fs.ErrPermission):
		return nil // as for any file
	case f.Is(fs.ErrNotExist):
		return hint.Texts("create its folder first: mkdir -p FOLDER")
	}
	return hint.Texts("nothing was saved; write to another folder or disk: %s", command.New(command.Cluster, "backup", "-f", "FILE"))
}
