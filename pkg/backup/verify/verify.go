// Package verify checks that a backup can be restored, and whether it can rebuild a control plane whose machines are gone.
// [Archive] and [Snapshot] read a backup, and return what they have found as facts for [verdict.Judge].
package verify

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover/rebuild"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Options say how much is checked.
type Options struct {
	// Deep restores an archive in ScratchDir, and compares the result with the members' hashes and with the node files.
	Deep       bool
	ScratchDir string
	// NodeFiles are checked in place of the archive's. They may be nil.
	NodeFiles []rebuild.Candidate

	Now  func() time.Time
	Log  *slog.Logger
	Warn func(warning.Warning)
	Step func(string) // gets what is being done from now on
}

// SealedError means that a deep check lacks the private key.
type SealedError struct{ Timeline store.TimelineID }

func (e SealedError) Error() string { return fmt.Sprintf("timeline %s is encrypted", e.Timeline) }

// Timeline is the result for one timeline.
type Timeline struct {
	*source.Verification
	Record *store.Verified // what was noted in the archive; nil if nothing was
}

// Result is what was found in an archive.
type Result struct {
	Timelines []Timeline
	HasBase   bool
	Rebuild   *Rebuild // nil without a base, and for an etcd for events
	Reading   verdict.Reading
}

// Archive reads the timelines of an archive that was opened with spec, and notes in each of them that it was verified.
func Archive(ctx context.Context, a *source.Opened, spec source.Spec, timelines []*store.Contents, o Options) (r Result, err error) {
	if o.Deep && slices.ContainsFunc(timelines, func(c *store.Contents) bool { return c.Timeline.ID.IsRecording() }) {
		return r, command.WithHint(fmt.Errorf("--deep restores an etcd, but %w", store.ErrRecording), "read all of it back: %s", rerun.Without("--deep"))
	}
	for _, c := range timelines {
		t, err := o.readTimeline(ctx, a.Archive, c, len(spec.Archive.Identities) > 0)
		if err != nil {
			return r, err
		}
		r.Timelines, r.HasBase = append(r.Timelines, t), r.HasBase || t.Bases > 0
	}
	if r.HasBase {
		r.Rebuild, err = o.checkRebuild(ctx, a, spec)
		if err != nil {
			return r, err
		}
	}
	hasFaults := slices.ContainsFunc(r.Timelines, func(t Timeline) bool { return len(t.Faults) > 0 })
	if hasFaults && r.Rebuild != nil && r.Rebuild.Possible {
		r.Rebuild.Fit.Caveats = append(r.Rebuild.Fit.Caveats,
			"the archive is damaged, or a key for it is missing; the files fit the newest data that could be read, which may not be restorable")
	}
	r.Reading = r.Rebuild.reading()
	for _, t := range r.Timelines {
		r.Reading.Damaged, r.Reading.LacksKey = r.Reading.Damaged || t.IsDamaged(), r.Reading.LacksKey || t.LacksKey()
		r.Reading.Cold += t.Cold
	}
	r.Reading.Restored = o.Deep
	if !r.HasBase {
		r.Reading.Failure = "there is no full backup to check"
	}
	return r, nil
}

func (o Options) readTimeline(ctx context.Context, a *store.Archive, c *store.Contents, hasKey bool) (Timeline, error) {
	id, sealed := c.Timeline.ID, !hasKey && isEncrypted(c)
	if sealed && o.Deep {
		return Timeline{}, SealedError{id}
	}
	doing := "checking"
	if o.Deep {
		doing = "checking and restoring"
	}
	o.Step(fmt.Sprintf("%s %s of backups", doing, etcd.Size(c.Bytes)))
	v, err := source.Verify(ctx, a, c, restore.VerifyOptions{
		Sealed: sealed, Deep: o.Deep, ScratchDir: o.ScratchDir, OnStep: func(step string) { o.Log.Info(step) },
	})
	if err != nil {
		return Timeline{}, err
	}
	for _, name := range c.Uncommitted {
		o.Warn(warning.Advisory(warning.State,
			"%s in timeline %s can't be restored: it is being written, was interrupted, or has lost its .info; see what can be restored: %s",
			name, id, command.New(command.Archive, "backups")))
	}
	t := Timeline{Verification: v}
	if v.Bases == 0 && len(v.Faults) == 0 || t.LacksKey() {
		return t, nil // a record would make it look verified, or damaged
	}
	last, _ := c.Latest()
	note := store.Verified{At: o.Now().UTC(), Opened: v.Opened, Deep: t.IsCompared(), Last: last, Faults: len(v.Faults)}
	t.Record = &note
	if err := a.NoteVerified(ctx, id, note); err != nil {
		o.Warn(warning.Note(warning.Detour, "the result could not be recorded in the archive; nothing to do: %v", err))
	}
	return t, nil
}

// IsDamaged reports whether the timeline has a fault that no other key would explain, or a wrong index.
func (t Timeline) IsDamaged() bool { return len(t.Faults) > 0 && !t.LacksKey() || t.NeedsIndex() }

// NeedsIndex reports whether an index needs a repair. With the wrong key, that is not known.
func (t Timeline) NeedsIndex() bool {
	return !t.LacksKey() && slices.ContainsFunc(t.BadIndexes, func(p segment.IndexProblem) bool { return !p.Harmless })
}

// LacksKey reports whether another private key may be all that is missing.
func (t Timeline) LacksKey() bool { return t.OtherKey > 0 && t.OtherKey == len(t.Faults) }

// IsCompared reports whether the timeline was restored, and a hash of the members confirms the result.
func (t Timeline) IsCompared() bool {
	return t.Deep && slices.ContainsFunc(t.Proofs, func(p restore.Proof) bool { return p.Proven })
}

// isEncrypted reports whether any object is encrypted.
func isEncrypted(c *store.Contents) bool {
	return slices.ContainsFunc(c.Bases, func(b store.Base) bool { return b.Sealed }) ||
		slices.ContainsFunc(c.Segments, func(s store.Segment) bool { return s.Sealed })
}
