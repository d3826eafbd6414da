package store

import (
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
)

// A recording is an archive of the objects that an API server shows. It has the layout of an etcd's archive, but is no backup of etcd.

// RecordingFolder is the [ArchiveID.Etcd] of a recording.
const RecordingFolder = "through-api"

// recordingSuffix ends the IDs of a recording's timelines. Programs that don't know recordings ignore such a folder.
const recordingSuffix = "-api1"

// ErrRecording means that an archive is a recording, and that a backup of etcd is needed.
var ErrRecording = hint.New("this archive was recorded through the API server, and is no backup of etcd",
	hint.Cause.Say("it brings objects back into a running cluster; see what it has: %s", command.New(command.Archive, "history")))

// ForRecording returns the ID that a timeline has in a recording.
func (id TimelineID) ForRecording() TimelineID { return id + recordingSuffix }

// IsRecording reports whether the timeline is that of a recording.
func (id TimelineID) IsRecording() bool { return strings.HasSuffix(string(id), recordingSuffix) }

// Recorded says what a base of a recording has. Types are named as kubectl accepts them.
type Recorded struct {
	Namespace string   `json:"namespace,omitempty"` // the only one; empty for all
	Types     []string `json:"types"`
	// LeftOut are not recorded on purpose, or for a reason that lasts. Failed should have been recorded.
	LeftOut []string `json:"leftOut,omitempty"`
	Failed  []string `json:"failed,omitempty"`
	// Excluded is what the writer was told to leave out.
	Excluded []string `json:"excluded,omitempty"`
}
