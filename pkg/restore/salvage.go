package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

var (
	// ErrRunning means that an etcd has the data directory open.
	ErrRunning = hint.New("an etcd runs on this data directory",
		hint.Plain.Say("stop that etcd first; on a kubeadm node: mv /etc/kubernetes/manifests/etcd.yaml /etc/kubernetes/"))
	// ErrNoLog means that the write-ahead log can't be read, or doesn't continue from the database.
	ErrNoLog = hint.New("the write-ahead log of this data directory can't be used",
		hint.Plain.Say("if etcd ran with --wal-dir, name that folder: %s", rerun.Set("--from-wal-dir", rerun.Dir)).
			And("or use the data directory of another member: %s", otherDataDir).
			And("or give up the newest writes, and restore only its file member/snap/db: %s",
				command.New(command.Nothing, "restore", "FILE", "--overrule", "no-checksum")))
	// ErrDatabase comes with snapshot.ErrDamaged if it is the database of a data directory that is damaged.
	ErrDatabase = hint.New("nothing could be saved from its database",
		hint.Cause.Say("use the data directory of another member: %s; or restore a backup", otherDataDir))
)

// Salvaged describes what Salvage found in a data directory.
type Salvaged struct {
	Database int64 `json:"databaseRevision"` // the last revision in the database itself
	Revision int64 `json:"revision"`         // after applying the log
	Entries  int   `json:"entries"`          // applied entries of the log
	// Beyond counts the applied entries that this member did not yet know to be committed. Other
	// members may have acknowledged some of them; others may never have been committed.
	Beyond int `json:"beyondCommit"`
	// Left counts the entries that were not applied because they are after the wanted revision.
	Left int `json:"left,omitempty"`
	// Loss says which writes could not be saved, and Doubt which values may be damaged. Both are usually empty.
	Loss  string `json:"loss,omitempty"`
	Doubt string `json:"doubt,omitempty"`
}

// Warnings returns those of Loss and Doubt that are not empty.
func (s *Salvaged) Warnings() (warnings []warning.Warning) {
	if s.Loss != "" {
		warnings = append(warnings, warning.Shortfall("%s", s.Loss))
	}
	if s.Doubt != "" {
		warnings = append(warnings, warning.Advisory(warning.State, "%s", s.Doubt))
	}
	return warnings
}

// SalvageWithLog writes a snapshot of a data directory into a new file: its database, with its write-ahead
// log applied as etcd does it, up to a revision, or to the end if revision is 0. It doesn't change
// the directory, and no etcd may run on it. logDir is etcd's --wal-dir; empty means the usual place.
//
// It applies the whole log, because HardState.Commit lags behind what was acknowledged (etcd
// --force-new-cluster stops there and loses writes). It needs as much memory as the log since the
// last raft snapshot. If it fails, it leaves no file.
func SalvageWithLog(ctx context.Context, dataDir, logDir string, revision int64, path string) (*Salvaged, error) {
	database := filepath.Join(snapshot.MemberDir(dataDir), "snap", "db")
	if err := checkStopped(ctx, database); err != nil {
		return nil, fmt.Errorf("salvage %s: %w", dataDir, err)
	}
	var s *Salvaged
	err := NewFile(path, func(file *os.File) (err error) {
		doubts, err := copyChecked(ctx, database, file)
		if err != nil {
			return err
		}
		if s, err = applyLog(ctx, dataDir, cmp.Or(logDir, usualLogDir(dataDir)), revision, path); err != nil {
			return err
		}
		if s.Doubt != "" {
			doubts = append(doubts, warning.Advisory(warning.State, "%s", s.Doubt))
		}
		s.Doubt = strings.Join(warning.Strings(doubts), "; ")
		if revision != 0 && s.Revision > revision {
			if err := s.rewind(ctx, file, revision); err != nil {
				return err
			}
		}
		return snapshot.Seal(ctx, file)
	})
	if err != nil {
		return nil, fmt.Errorf("salvage %s: %w", dataDir, err)
	}
	return s, nil
}

func usualLogDir(dataDir string) string { return filepath.Join(snapshot.MemberDir(dataDir), "wal") }

// copyChecked copies a database, and checks the copy, so that bbolt may open it.
func copyChecked(ctx context.Context, database string, to *os.File) (warnings []warning.Warning, err error) {
	if err := copyFile(ctx, database, to); err != nil {
		return nil, err
	}
	info, err := to.Stat()
	if err != nil {
		return nil, err
	}
	if warnings, err = snapshot.Check(ctx, to, info.Size()); err != nil {
		return nil, damagedDatabase(err)
	}
	return warnings, nil
}

// damagedDatabase adds ErrDatabase to an error that is about a database's content.
func damagedDatabase(err error) error {
	if errors.Is(err, snapshot.ErrDamaged) {
		return fmt.Errorf("%w: %w", ErrDatabase, err)
	}
	return err
}

// survive turns a panic into an error of this kind. etcd's code panics if it can't decode something. Defer it.
func survive(err *error, kind error) {
	if cause := recover(); cause != nil {
		*err = fmt.Errorf("%w: etcd's own code fails on it: %v", kind, cause)
	}
}

// rewind removes what the database itself has after a revision.
func (s *Salvaged) rewind(ctx context.Context, file *os.File, revision int64) error {
	info, err := file.Stat()
	if err != nil {
		return err
	}
	d, err := snapshot.OpenDatabase(ctx, file, info.Size())
	if err != nil {
		return err
	}
	floor := max(d.CompactRevision, 1)
	if revision < floor {
		return fmt.Errorf("%w: revision %d is before %d, the first in the database", ErrNotCaptured, revision, floor)
	}
	s.Revision = revision
	_, err = replayIn(ctx, file, revision, nil)
	return err
}

// checkStopped returns ErrRunning if an etcd has locked the database.
func checkStopped(ctx context.Context, database string) error {
	if _, err := snapshot.ReadDataDir(ctx, database); err != nil { // checks the pages that bbolt reads below
		return damagedDatabase(err)
	}
	db, err := bolt.Open(database, 0o400, &bolt.Options{ReadOnly: true, Timeout: 200 * time.Millisecond})
	switch {
	case errors.Is(err, bolterrors.ErrTimeout):
		return ErrRunning
	case err != nil:
		return fmt.Errorf("%w: its database: %w", snapshot.ErrDamaged, err)
	}
	return db.Close()
}
