package source

import (
	"context"
	"errors"
	"fmt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// withFallback calls try with the source of s. If that is the running etcd, which has forgotten the moment, and try
// allows it, it calls try again with an archive.
func (s Spec) withFallback(ctx context.Context, m Moment, try func(reader) (again bool, err error)) error {
	if s.Etcd == nil || s.NamesBackup() {
		_, err := try(s.backup())
		return err
	}
	again, err := try(running{s})
	if !again || !s.forgot(ctx, m, err) {
		return err
	}
	if s, err = s.FallBack(ctx, err); err != nil {
		return err
	}
	_, err = try(archiveReader{s})
	return err
}

// FallBack returns s with the archive to read in place of the running etcd, which has forgotten a moment. If there is
// none, it returns forgotten.
func (s Spec) FallBack(ctx context.Context, forgotten error) (_ Spec, err error) {
	s.Archive, err = FindArchive(ctx, s)
	if missing, ok := errors.AsType[*NotFoundError](err); ok && missing.unasked {
		s.warn(warning.Note(warning.Verdict, "it is not known whether an archive reaches further back: %s", missing.Why))
	}
	switch {
	case errors.Is(err, ErrNoLocation):
		return s, forgotten
	case err != nil:
		return s, fmt.Errorf("this is not in etcd's recent history: %w", err)
	}
	if s.OnFallback != nil {
		s.OnFallback(s.Archive)
	}
	if s.APIServer != nil {
		s.notice("the API server no longer shows all of that time, so it is read from the archive")
	} else {
		s.notice("etcd no longer remembers that time, so it is read from the archive")
	}
	return s, nil
}

// Further returns s with the archive to read in addition to the running etcd. It reports false if s names a backup, or if
// the user has given neither a key nor a default archive: an agent's is encrypted, and its store may be far away.
func (s Spec) Further(ctx context.Context) (_ Spec, found bool, err error) {
	if s.NamesBackup() || s.Archive.Location == "" && len(s.Archive.Identities) == 0 {
		return s, false, nil
	}
	a, err := FindArchive(ctx, s)
	if missing, ok := errors.AsType[*NotFoundError](err); ok {
		s.warn(noArchive(missing))
		return s, false, nil
	}
	if err != nil {
		return s, false, err
	}
	s.Archive = a
	if s.OnFallback != nil {
		s.OnFallback(a)
	}
	return s, true, nil
}

// noArchive says why a key has led to no archive. If the agent could not be asked, there may be one.
func noArchive(missing *NotFoundError) warning.Warning {
	if missing.unasked && !missing.NoAgent {
		return warning.Shortfall("no archive is read, although there may be one: %s; name it with --archive", missing.Why)
	}
	return warning.Note(warning.State, "no archive is read: %s", missing.Why)
}

// Unread returns the error of the archive of [Spec.Further], if it should fail the command. Without a key, the user has not
// asked for that archive, so there is at most a note.
func (s Spec) Unread(err error) error {
	if len(s.Archive.Identities) > 0 {
		return err
	}
	if !errors.Is(err, store.ErrSealed) {
		s.warn(warning.Note(warning.Scope, "the archive is left out, because it can't be read: %v", err))
	}
	return nil
}

// forgot reports whether an error may be due to etcd's history being too short. A missing deletion of an object that
// is intact doesn't count: an archive may have one from weeks ago, which the user doesn't mean.
func (s Spec) forgot(ctx context.Context, m Moment, cause error) bool {
	switch notDeleted := errors.Is(cause, past.ErrNotDeleted); {
	case notDeleted && m.IsZero():
		return true
	case notDeleted && m.revision > 0 && s.APIServer != nil: // a recording has the deletions of a gap at a later revision
		return len(s.Archive.Identities) > 0
	case notDeleted && m.deleted != "":
		exists, err := intact(ctx, s.Etcd.Source, m.deleted, 0)
		if err != nil {
			s.warn(warning.Note(warning.Verdict, "no archive is read, because it is not known whether the object exists now: %v", err))
		}
		return err == nil && !exists
	}
	return errors.Is(cause, past.ErrForgotten)
}
