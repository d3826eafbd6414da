package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/capture"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// tip is the newest timeline of an archive and the last revision in it, where a writer continues.
type tip struct {
	timeline store.Timeline // its ID is empty if there is none
	contents *store.Contents
	point    capture.Point  // the last captured revision; Revision is 0 if there is none
	before   segment.Digest // digest of the newest segment's envelope; zero if there is none
	lastBase time.Time      // by its writer's clock
	// spare is a timeline that was opened to continue this one and has no base yet.
	spare *tip
	// unusable says which other timelines were ignored, because they are damaged or of another
	// cluster.
	unusable []error
}

// findTip returns the newest timeline and its end: the one that no other timeline continues, and if there are several,
// the one opened last. Its cluster must match identity.
//
// Unusable timelines are ignored as long as there is another one. Otherwise anyone who can write to
// the bucket could stop the backup by adding one.
func findTip(ctx context.Context, a *store.Archive, identity segment.Identity) (*tip, error) {
	timelines, err := a.Timelines(ctx)
	if err != nil && !store.OnlyDamaged(err) {
		return nil, err
	}
	var unusable []error
	if err != nil {
		unusable = append(unusable, err)
	}
	continued := map[store.TimelineID]bool{}
	var tips []*tip
	for _, t := range timelines {
		if err := store.SameCluster(t.Identity.Segment(), identity); err != nil {
			unusable = append(unusable, fmt.Errorf("archive %s, timeline %s: %w", a.Location(), t.ID, err))
			continue
		}
		p, err := tipOf(ctx, a, t)
		if err != nil {
			return nil, err
		}
		if p.point.Revision > 0 {
			continued[t.Parent] = true
		}
		tips = append(tips, p)
	}
	if len(tips) == 0 && len(unusable) > 0 {
		return nil, errors.Join(unusable...)
	}
	best := &tip{}
	for _, p := range tips {
		if p.point.Revision > 0 && !continued[p.timeline.ID] {
			best = p
		}
	}
	for _, p := range tips {
		if p.point.Revision == 0 && p.timeline.Parent == best.timeline.ID {
			best.spare = p
		}
	}
	best.unusable = unusable
	if own := a.Own(); own.Origin().Proven && best.point.Revision > 0 {
		signed, err := own.Contents(ctx, best.timeline)
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(signed.Bases, func(b store.Base) bool { return b.Refused == nil }) {
			best.lastBase = time.Time{} // its bases may be planted, so a real one is due
		}
	}
	return best, nil
}

// tipOf returns the end of one timeline.
func tipOf(ctx context.Context, a *store.Archive, t store.Timeline) (*tip, error) {
	contents, err := a.Contents(ctx, t)
	if err != nil {
		return nil, err
	}
	return tipIn(ctx, a, contents)
}

func tipIn(ctx context.Context, a *store.Archive, contents *store.Contents) (*tip, error) {
	t := contents.Timeline
	p := &tip{timeline: t, contents: contents}
	for _, b := range contents.Bases {
		if b.Info.Last >= p.point.Revision {
			p.lastBase = b.Time
			p.point = capture.Point{Revision: b.Info.Last, Change: b.Info.LastChange, Time: b.Time, Cluster: etcd.ID(b.Info.Identity.Segment().Cluster)}
		}
	}
	latest, at := contents.Latest()
	for _, s := range contents.Segments {
		if s.Last != latest || s.Last < p.point.Revision {
			continue
		}
		e, err := a.Envelope(ctx, t.ID, s)
		if errors.Is(err, store.ErrDamaged) || errors.Is(err, segment.ErrVersion) { // treat it as missing: the timeline ends before it
			return tipIn(ctx, a, contents.Without(nil, []store.Segment{s}))
		}
		if err != nil {
			return nil, err
		}
		p.point = capture.Point{Revision: s.Last, Change: e.Summary.LastChange, Time: e.Summary.LastTime, Cluster: etcd.ID(e.Identity.Cluster)}
		p.before = e.Digest()
	}
	if p.point.Revision == latest && at.After(p.point.Time) {
		p.point.Time = at
	}
	return p, nil
}

// identify asks the members for the IDs of the cluster and its members.
func identify(ctx context.Context, o ArchiveOptions) (segment.Identity, error) {
	id := segment.Identity{KubeSystemUID: o.KubeSystemUID}
	var failed []error
	for _, source := range o.Sources {
		ctx, cancel := context.WithTimeout(ctx, callTimeout)
		members, err := source.Client.Members(ctx)
		var status etcd.Status
		if err == nil {
			status, err = source.Client.Status(ctx)
		}
		cancel()
		if err != nil {
			failed = append(failed, fmt.Errorf("%s: %w", source.Name, err))
			continue
		}
		id.Cluster = segment.ID(status.ClusterID)
		for _, m := range members {
			id.Members = append(id.Members, segment.ID(m.ID))
		}
		slices.Sort(id.Members)
		return id, nil
	}
	return id, fmt.Errorf("read etcd's cluster ID: %w", errors.Join(failed...))
}
