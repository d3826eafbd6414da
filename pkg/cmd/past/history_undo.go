package past

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
)

// objectChange is a change of an object, with the way back.
type objectChange struct {
	source.Edit
	// Undo is the command line that gives the object its state before the change, and so undoes the later ones too. It is empty
	// if there is none.
	Undo string `json:"undo,omitempty"`
}

// withUndo returns the changes of a history with their commands.
func (o *historyOptions) withUndo(target planner.Target, edits source.Edits) []objectChange {
	changes := make([]objectChange, len(edits.List))
	restored := slices.ContainsFunc(edits.Breaks, func(b source.Crossing) bool { return b.Restored })
	env := undo.Env{Flags: undo.Flags{EncryptionConfig: o.config, EtcdPrefix: o.prefix}}
	undo := func(name string, first source.Edit, at bool) string {
		flags := o.flagsFor(first, restored)
		if at {
			flags = append([]string{"--at", strconv.FormatInt(first.Revision-1, 10)}, flags...)
		}
		if at && first.Action == "changed" && target.Resource == planner.NamespaceType { // a revert would include all that is in it
			name, flags[0], flags[1] = "undo", "--since", strconv.FormatInt(first.Revision, 10)
		}
		return env.CommandFor(name, target.Object, flags...).With(o.HintFlags)
	}
	var deletion *source.Edit // the first step of one that has not been made up for
	for i, edit := range edits.List {
		changes[i].Edit = edit
		known := !edit.Encrypted && !edit.Unreadable
		switch {
		case edit.Action == "deleting", edit.Action == "deleted":
			deletion = cmp.Or(deletion, &edit)
		case edit.Action == "changed":
			if deletion == nil && len(edit.Fields) > 0 && !edit.IsReaction() {
				changes[i].Undo = undo("revert", edit, true)
			}
		case edit.Action == "created" && deletion != nil && known: // it has replaced the deleted one
			changes[i].Undo, deletion = undo("revert", *deletion, true), nil
		default:
			deletion = nil
		}
	}
	if deletion == nil {
		return changes
	}
	for i := range changes { // revert needs an object that exists
		changes[i].Undo = ""
	}
	if !history.IsTransient(target.Resource) { // undelete finds the last deletion by itself, with all that belongs to it
		changes[len(changes)-1].Undo = undo("undelete", *deletion, !o.last.IsZero())
	}
	return changes
}

// flagsFor returns the flags with which another command reads the state before a change. After a restore, a revision may
// occur twice, so only the archive's timeline leads to the right one.
func (o *historyOptions) flagsFor(edit source.Edit, restored bool) []string {
	archive := o.spec.Archive
	archive.Timeline = edit.Timeline
	mayBeOlder := o.Location != "" && !o.last.IsZero() // a restore after --until was not read
	switch {
	case o.file != "":
		return o.backupFlags(o.spec)
	case edit.Timeline != "" && (restored || mayBeOlder):
		return archive.Args()
	}
	return o.ReadAgain() // an archive that was found is found again, with the agent's login
}
