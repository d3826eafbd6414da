// Package source reads the cluster as it was at a moment: from a snapshot file, a data directory, an archive or the
// running etcd.
//
// A [Spec] says where to read, and a [Moment] when. With both, [Open] gives the objects of that moment, and [Snapshot]
// a snapshot to restore. [History] and [Changes] give what changed after it.
//
// Each kind of source has one file: file.go, datadir.go, archive.go and etcd.go. Spec.backup chooses among them. The
// forms of a time are in time.go. find.go looks for an archive that the user has not named, and range.go for its part
// between two moments. folder.go finds the snapshots in a folder.
//
// A moment is the one that was asked for, or there is an error: reach.go has those checks. kept.go reads the full backups
// whose changes are gone, and versions.go a bucket as it was.
//
// The package prints nothing. Its errors are in errors.go, and the rest goes to the funcs in Spec.
package source

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Spec says where to read the past. Set at most one of Path, DataDir and an Archive that is not the default. With none
// of them, the source is Etcd; without that, it is the default archive.
type Spec struct {
	Path    string // of a snapshot file or a data directory, or the address of a snapshot in a bucket
	DataDir string
	LogDir  string    // of the data directory's write-ahead log, if it is elsewhere
	Stdin   io.Reader // is read for the Path "-"
	// Fetch writes the snapshot that k3s or RKE2 has under a name, if Path is such a name and no file. It may be nil.
	Fetch func(ctx context.Context, name string, w io.Writer) error
	// Identities is for a Path that is encrypted. It may be nil.
	Identities snapshot.Identities
	// SkipHashCheck allows restoring a database without a sha256. It can be read without that.
	SkipHashCheck bool
	// WrongChecksum allows reading a snapshot whose sha256 is wrong, if its pages are sound.
	WrongChecksum bool
	// DamagedData allows restoring a backup whose member had lost a part of its data.
	DamagedData bool
	Archive     Archive
	// Etcd is the running etcd, or nil if the caller has no connection. If a backup is read, its clock is compared with
	// this machine's.
	Etcd *Etcd
	// APIServer is set if Etcd is read through one.
	APIServer APIServer
	Agent     *Agent // nil if no agent's archive may be read
	Prefix    string // of all keys, with the last slash; if it is empty, it is looked for
	// ClusterUID returns the UID of the user's namespace kube-system. It is called only if a source has several clusters,
	// and may be nil.
	ClusterUID func(context.Context) (string, error)

	// WritesBack means that what is read may get into a cluster.
	WritesBack bool
	Keys       registry.Keys // decrypt what API servers have encrypted in a backup
	Scratch    string        // as for [ScratchDir]

	// Each of these may be nil.
	Notice func(command.Text)    // gets which source or login is used, if that is not the usual one
	Detail func(command.Text)    // gets what is as it should be, such as the login that is used
	Step   func(command.Text)    // gets what is being done from now on
	Warn   func(warning.Warning) // also gets the notes

	// OnFallback is called before an archive is read in place of Etcd. It may be nil.
	OnFallback func(Archive)
	// OnOpen is called before an archive is opened, also if that then fails. It may be nil.
	OnOpen func(Archive)
}

// reader is a kind of source.
type reader interface {
	// open returns the state at a moment. It need not set the prefix.
	open(ctx context.Context, m Moment) (*State, error)
}

// anyBackup is a kind of source that can be restored.
type anyBackup interface {
	reader
	// snapshot fills in r with the state at a moment. Its temporary files go into dir.
	snapshot(ctx context.Context, m Moment, dir string, r *Restorable) error
}

// backup returns the backup that s names, or else the default archive.
func (s Spec) backup() anyBackup {
	switch {
	case s.DataDir != "":
		return dataDir{s, s.DataDir}
	case s.Path == "":
		return archiveReader{s}
	}
	f := s.file()
	if info, err := os.Stat(f.path); err == nil && info.IsDir() {
		return dataDir{s, s.Path}
	}
	return f
}

// hasDatabase reports whether a folder can be read as [Spec.Path]: it is a data directory, or has one snapshot.
func hasDatabase(dir string) bool {
	_, err := os.Stat(snapshot.MemberDir(dir))
	return !errors.Is(err, fs.ErrNotExist) || Spec{Path: dir}.file().path != dir
}

// file returns s.Path as a snapshot file. A folder that is no data directory stands for its only snapshot.
func (s Spec) file() file {
	if inner := filepath.Join(s.Path, "snapshot.db"); kubesprayBackup.MatchString(absolute(s.Path)) && exists(inner) {
		return file{s, inner}
	}
	if _, err := os.Stat(snapshot.MemberDir(s.Path)); errors.Is(err, fs.ErrNotExist) && s.Path != "-" {
		if name := onlySnapshot(s.Path); name != "" {
			return file{s, filepath.Join(s.Path, name)}
		}
	}
	return file{s, s.Path}
}

// kubesprayBackup matches the folders of kubespray's backups (roles/etcd/handlers/backup.yml). Before etcd 3.6 they look
// like a data directory, but their folder member has only the keys of etcd's old API.
var kubesprayBackup = regexp.MustCompile(`etcd-\d{4}-\d\d-\d\d_\d\d:\d\d:\d\d$`)

func absolute(path string) string {
	path, _ = filepath.Abs(path) // without a working folder, no relative path can be read
	return path
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// Fetches reports whether Path is no file, but an object's address or the name of a snapshot of k3s or RKE2.
func (s Spec) Fetches() bool {
	return IsAddress(s.Path) || s.Fetch != nil && IsNativeName(s.Path) && !exists(s.Path)
}

// NamesBackup reports whether s names a snapshot file, a data directory or an archive.
func (s Spec) NamesBackup() bool { return s.Path != "" || s.DataDir != "" || s.NamesArchive() }

// NamesDataDir reports whether s names a data directory.
func (s Spec) NamesDataDir() bool {
	_, ok := s.backup().(dataDir)
	return ok
}

// NamesArchive reports whether s names an archive. A default archive doesn't count.
func (s Spec) NamesArchive() bool { return s.Archive.Location != "" && !s.Archive.Default }

// For returns the Spec for a command that can't read the past from the running etcd. If it is given a moment but no
// backup, it means the default archive.
func (s Spec) For(moments ...Moment) Spec {
	if !s.NamesBackup() && slices.ContainsFunc(moments, func(m Moment) bool { return !m.IsZero() }) {
		s.Archive.Default = false
	}
	return s
}

func (s Spec) notice(format string, values ...any) {
	if s.Notice != nil {
		s.Notice(command.Textf(format, values...))
	}
}

func (s Spec) detail(format string, values ...any) {
	if s.Detail != nil {
		s.Detail(command.Textf(format, values...))
	}
}

func (s Spec) step(format string, values ...any) {
	if s.Step != nil {
		s.Step(command.Textf(format, values...))
	}
}

func (s Spec) warn(w warning.Warning) {
	if s.Warn != nil {
		s.Warn(w)
	}
}

// ScratchDir creates the folder for temporary files, and returns it: dir, or else one in the user's cache.
func ScratchDir(dir string) (string, error) {
	if dir == "" {
		cache, err := os.UserCacheDir()
		if err != nil {
			return "", fmt.Errorf("%w: %w", ErrNoScratch, err)
		}
		dir = filepath.Join(cache, "kubectl-etcd")
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", fmt.Errorf("make the scratch folder: %w", err)
	}
	return dir, nil
}
