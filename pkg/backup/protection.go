package backup

import (
	"context"
	"fmt"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// admit refuses a writer that would add plain objects to an encrypted archive, or unsigned ones to a
// signed one. Another cluster's bases don't count, so whoever can't read the archive can't stop the backup by adding one.
func admit(ctx context.Context, a *store.Archive, owns func(store.Identity) error) error {
	if a.Encrypts() && a.Signs() {
		return nil
	}
	bases, err := a.AllBases(ctx)
	if err != nil {
		return err
	}
	own := slices.DeleteFunc(bases, func(b store.Base) bool { return owns(b.Info.Identity) != nil })
	return store.AdmitWriter(own, a.Encrypts(), a.Signs())
}

// admitCluster refuses a writer if the archive's record names another cluster, and it has no timeline of this one.
func admitCluster(ctx context.Context, a *store.Archive, id identity, hasTimeline bool) error {
	if hasTimeline {
		return nil
	}
	p, err := a.Policy(ctx)
	if err != nil || !p.Exists() {
		return err
	}
	if err := id.owns(p.Cluster); err != nil {
		return fmt.Errorf("archive %s: %w", a.Location(), err)
	}
	return nil
}

// enter compares the writer with the archive's record, and adds its settings. Only a refusal is an error: without the record, the
// backup goes on, and pruning deletes nothing.
func (s *session) enter(ctx context.Context) error {
	settings := s.options.Settings
	settings.Guest = s.guest
	err := s.options.Archive.Enter(ctx, s.identity.document(), settings, s.options.Now())
	switch {
	case store.RefusesWriter(err):
		return err
	case err != nil && ctx.Err() == nil:
		s.warn(warning.Advisory(warning.Postponed, "the archive's record of its keys and rules was not updated: %v", err))
	case err == nil && !s.guest:
		s.options.Settings.DropRules = nil // a rule that is added later stays
	}
	return nil
}

// enterAt is enter for a writer that has just found its tip. It says so if it has to leave the record's keys or rules as they are.
func (s *session) enterAt(ctx context.Context, at *tip) error {
	t, was := at.timeline, segment.ID(at.point.Cluster)
	restored := was != 0 && was != s.identity.Cluster
	s.guest = restored || s.isYoungFork(t) || store.Copies(at.all)[t.ID]
	if s.guest && s.asksForChange(ctx) {
		s.warn(warning.Shortfall("the archive keeps its keys and rules, because this cluster is a restored copy, or was restored " +
			"in the last hour; then keep these flags for a full backup after that hour"))
	}
	return s.enter(ctx)
}

// asksForChange reports whether the writer's flags drop or admit something that the record may still have otherwise.
func (s *session) asksForChange(ctx context.Context) bool {
	o := s.options.Settings
	if len(o.DropKeys)+len(o.DropRules) == 0 || o.AdmitKeys {
		return o.AdmitKeys
	}
	p, err := s.options.Archive.Policy(ctx)
	return err != nil || !p.HasDropped(o)
}
