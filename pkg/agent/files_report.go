package agent

import "time"

// FilesReport is what an agent says about its node's files.
type FilesReport struct {
	// Age is how long ago the node's newest files were stored; nil if the agent knows of none.
	Age *time.Duration `json:"age,omitempty"`
	// Current means that those are the files that the node had at the last look, and Files is their number.
	Current bool `json:"current"`
	Files   int  `json:"files,omitempty"`
	// LeftOut has a path and a reason for each file that is not stored, or for the first of many.
	LeftOut []string `json:"leftOut,omitempty"`
	// Waiting says why newer files are not stored yet, if that is no fault.
	Waiting string `json:"waiting,omitempty"`
	// Problem says what can't be read or stored.
	Problem string `json:"problem,omitempty"`
	// Unmounted is what the agent must mount to solve the Problem; nil if that won't help.
	Unmounted *FileMount `json:"unmounted,omitempty"`
	// ExternalCA means that the node lacks a CA's private key, so its files can't rebuild the cluster.
	ExternalCA bool `json:"externalCA,omitempty"`
}

// Whole reports whether the archive has the node's files as they are, and nothing that a rebuild needs was left out.
func (r *FilesReport) Whole() bool { return r != nil && r.Current && r.Problem == "" }

// FilesSetting says whether agents store their nodes' files.
type FilesSetting string

// The settings.
const (
	FilesOn        FilesSetting = "on"
	FilesOff       FilesSetting = "off"       // by the user's choice, or because the archive is not encrypted
	FilesUndecided FilesSetting = "undecided" // off, because the agents are older than the setting
)

// FilesSummary is what the agents of a backup say about their nodes' files.
type FilesSummary struct {
	Setting FilesSetting `json:"setting"`
	// Stored are the nodes whose reports are Whole.
	Stored []string `json:"stored,omitempty"`
	// ExternalCA means that each of those lacks a CA's private key.
	ExternalCA bool `json:"externalCA,omitempty"`
}
