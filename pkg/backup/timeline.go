package backup

import (
	"context"
	"errors"
	"fmt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// locate finds where the changes continue, and opens a new timeline if they can't.
func (s *session) locate(ctx context.Context) error {
	var err error
	s.identity, err = s.origin.identify(ctx) // asked each time: the cluster may have been replaced
	if err != nil {
		return err
	}
	tip, err := findTip(ctx, s.options.Archive, s.identity, s.origin.chooseTip)
	if err != nil {
		return err
	}
	if err := admit(ctx, s.options.Archive, s.identity.owns); err != nil {
		return err
	}
	if err := admitCluster(ctx, s.options.Archive, s.identity, len(tip.all) > 0); err != nil {
		return err
	}
	if err := s.enterAt(ctx, tip); err != nil {
		return err
	}
	tip.extend(s.inherited)
	s.tip, s.state, s.parent = tip, decided, nil
	if s.up == nil || s.up.decided() != tip.timeline.ID { // or else this writer has ended it
		s.parent = tip
	}
	for _, err := range tip.unusable {
		s.notify(Notice{Warning: warning.Advisory(warning.Endless, "%s", err.Error())})
	}
	for _, t := range tip.lost {
		s.repair(ctx, t)
		if t.ID == tip.timeline.ID {
			tip.timeline = t
		}
	}
	s.began = s.options.Now()
	return s.origin.resume(ctx)
}

func (s etcdOrigin) resume(ctx context.Context) error {
	tip := s.tip
	head, cluster, err := Head(ctx, s.options.Sources, deadline.Scale(ctx, callTimeout))
	if err != nil {
		return fmt.Errorf("read through etcd: %w", err)
	}
	fresh := Point{Revision: head, Cluster: cluster, Time: s.began}
	forked, err := s.stillForked(ctx)
	if err != nil {
		return err
	}
	s.timeline, s.point = tip.timeline.ID, fresh
	switch was := tip.point; {
	case was.Revision == 0:
		return s.openTimeline(ctx, store.First, "there was nothing before")
	case was.Cluster != 0 && cluster != was.Cluster: // it was restored, even if the history is the same up to here
		return s.openTimeline(ctx, store.Fork, fmt.Sprintf("etcd has the cluster ID %s, and had %s", cluster, was.Cluster))
	case forked:
		return s.openTimeline(ctx, store.Fork, s.reason.Error())
	case head < was.Revision:
		return s.openTimeline(ctx, store.Fork, fmt.Sprintf("etcd is at revision %d, and had been at %d", head, was.Revision))
	case s.raised(was, head):
		return s.openTimeline(ctx, store.Fork, fmt.Sprintf("etcd's revision was raised from %d to %d", was.Revision, head))
	case s.reason != nil, head-was.Revision > MaxBehind, was.Change.IsZero():
		if s.options.Every <= 0 {
			return fmt.Errorf("%w: etcd is at revision %d, and the archive ends at %d", ErrBaseNeeded, head, was.Revision)
		}
		s.state = undecided
		if s.reason == nil && head-was.Revision <= MaxBehind { // only the comparison is missing
			s.point = was
		}
	default:
		s.point = was
	}
	s.parent = nil
	s.setCompany(tip.all)
	s.notifyTimeline(tip.timeline, false)
	return nil
}

// stillForked reports whether the fork that ended the last capture holds for the tip. It doesn't if a recovery was given
// up since, and the old etcd is back. The reason is then forgotten.
func (s *session) stillForked(ctx context.Context) (bool, error) {
	if !errors.Is(s.reason, ErrFork) {
		return false, nil
	}
	ofTip, was := s.timeline == s.tip.timeline.ID, s.tip.point
	if was.Change.IsZero() { // nothing to compare
		return ofTip, nil
	}
	switch err := s.continues(ctx, was); {
	case err == nil:
		s.reason = nil
		return false, nil
	case errors.Is(err, ErrFork):
		return true, nil
	case errors.Is(err, ErrCompacted), errors.Is(err, ErrFarBehind):
		return ofTip, nil // otherwise the next base decides
	default:
		return false, err
	}
}

func (s *session) openTimeline(ctx context.Context, reason store.Reason, detail string) error {
	if s.options.Every <= 0 {
		return fmt.Errorf("%w: %s", ErrBaseNeeded, detail)
	}
	if reason == store.Fork && s.identity.wiped(s.tip.timeline.Identity) {
		return fmt.Errorf("nothing is backed up, because etcd has lost its data: it has no namespace kube-system, and the cluster in %s had one; restore etcd first", s.options.Archive.Location())
	}
	if spare := s.tip.spare; spare != nil && s.canUse(spare) {
		s.notifyTimeline(spare.timeline, false)
		s.timeline, s.tip = spare.timeline.ID, spare
		return nil
	}
	t, err := s.newTimeline(ctx, reason, detail)
	if err != nil {
		return err
	}
	s.timeline, s.tip = t, &tip{}
	return nil
}

// canUse reports whether a timeline that has no base yet is of etcd's present history. It may already have segments,
// and etcd may have been restored again since.
func (s *session) canUse(spare *tip) bool {
	head := s.point.Revision
	return spare.timeline.Identity.Segment().Cluster == s.identity.Cluster &&
		(len(spare.contents.Segments) == 0 || spare.contents.Highest(head) <= head && !errors.Is(s.reason, ErrFork))
}

func (s *session) newTimeline(ctx context.Context, reason store.Reason, detail string) (store.TimelineID, error) {
	now := s.options.Now().UTC()
	t := store.Timeline{
		ID: store.NewTimelineID(now, s.options.Random()), Opened: now, Reason: reason, Writer: s.writer,
		Identity: s.identity.document(), Parent: s.tip.timeline.ID, After: s.tip.point.Revision, Detail: detail,
	}
	if s.options.Recorder != nil {
		t.ID = t.ID.ForRecording()
	}
	if err := s.options.Archive.OpenTimeline(ctx, t); err != nil {
		return "", err
	}
	s.notifyTimeline(t, true)
	return t.ID, nil
}

// repair writes a timeline's document again if it is missing or can't be read. The backup goes on without it.
func (s *session) repair(ctx context.Context, t store.Timeline) {
	switch repaired, err := s.options.Archive.RepairTimeline(ctx, t); {
	case err != nil:
		s.notify(Notice{Warning: warning.Advisory(warning.Detour, "timeline.json of timeline %s was not checked or repaired: %v", t.ID, err)})
	case repaired:
		s.notify(Notice{Warning: warning.Advisory(warning.State, "timeline.json of timeline %s was missing or unreadable, and was written again; "+
			"check that no lifecycle rule of the bucket deletes or moves old objects", t.ID)})
	}
}

// notifyTimeline reports and remembers the timeline that is written to.
func (s *session) notifyTimeline(t store.Timeline, opened bool) {
	s.document = t
	s.options.OnNotice(Notice{Time: s.options.Now(), Timeline: &TimelineNotice{Timeline: t, Opened: opened, Until: s.tip.stored.Time}})
}
