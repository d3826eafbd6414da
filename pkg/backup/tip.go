package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// tip is the newest timeline of an archive and the last revision in it, where a writer continues.
type tip struct {
	timeline store.Timeline // its ID is empty if there is none
	contents *store.Contents
	point    Point          // the last captured revision; Revision is 0 if there is none
	stored   Point          // like point, but without the inherited segments, which the store doesn't have yet
	before   segment.Digest // digest of the newest segment's envelope; zero if there is none
	lastBase time.Time      // by its writer's clock
	// spare is a timeline that was opened to continue this one and has no base yet.
	spare *tip
	// unusable says which other timelines were ignored, because they are damaged or of another
	// cluster.
	unusable []error
	// lost are the documents of timelines that are missing or can't be read.
	lost []store.Timeline
	all  []*store.Contents // of the cluster's timelines
}

// picker chooses among the ends of all timelines. current is that of store.Current.
type picker func(ctx context.Context, tips []*tip, current *tip) (*tip, error)

func contentsOf(tips []*tip) (all []*store.Contents) {
	for _, p := range tips {
		all = append(all, p.contents)
	}
	return all
}

// findTip returns the timeline that pick chooses, and its end. Its cluster must match identity.
//
// Unusable timelines are ignored, except if there are only those of another cluster. Otherwise anyone who can write to
// the bucket could stop the backup by adding one.
func findTip(ctx context.Context, a *store.Archive, identity identity, pick picker) (*tip, error) {
	tips, unusable, err := tipsOf(ctx, a, identity)
	if err != nil {
		return nil, err
	}
	all, best := contentsOf(tips), &tip{}
	if i := slices.Index(all, store.Current(all)); i >= 0 {
		if best, err = pick(ctx, tips, tips[i]); err != nil {
			return nil, err
		}
		best.lost = lostDocuments(all, all[i])
	}
	for _, p := range tips {
		if p.point.Revision == 0 && p.timeline.Parent == best.timeline.ID {
			best.spare = p
		}
	}
	best.unusable, best.all = unusable, all
	if a.Encrypts() && best.point.Revision > 0 && !store.HasEncrypted(best.contents.Bases) {
		best.lastBase = time.Time{} // what it adds is protected only from an encrypted base on
	}
	if best.point.Revision > 0 && !a.HasKeysOf(best.contents.Bases[len(best.contents.Bases)-1]) {
		best.lastBase = time.Time{} // a key opens the changes only together with a base
	}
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

// tipsOf returns the ends of a cluster's timelines, and why others are ignored. It fails if there are only those of
// another cluster.
func tipsOf(ctx context.Context, a *store.Archive, identity identity) (tips []*tip, unusable []error, err error) {
	timelines, err := a.Timelines(ctx)
	if err != nil && !store.OnlyDamaged(err) {
		return nil, nil, err
	}
	if err != nil {
		unusable = append(unusable, err)
	}
	for _, t := range timelines {
		if t.Damage != nil {
			var usable bool
			if t, usable, err = identified(ctx, a, t, identity.Identity); err != nil {
				return nil, nil, err
			}
			if !usable {
				continue
			}
		}
		contents := &store.Contents{Timeline: t}
		if t.Identity.KubeSystemUID == "" || identity.owns(t.Identity) == nil { // its bases may say more
			if contents, err = a.Contents(ctx, t); err != nil {
				return nil, nil, err
			}
		}
		if err := identity.owns(contents.Timeline.Identity); err != nil {
			unusable = append(unusable, fmt.Errorf("archive %s, timeline %s: %w", a.Location(), t.ID, err))
			continue
		}
		p, err := tipIn(ctx, a, contents)
		if err != nil {
			return nil, nil, err
		}
		tips = append(tips, p)
	}
	if len(tips) == 0 && errors.Is(errors.Join(unusable...), store.ErrOtherCluster) {
		return nil, nil, errors.Join(slices.DeleteFunc(unusable, func(err error) bool { return errors.Is(err, store.ErrDamaged) })...)
	}
	return tips, unusable, nil
}

// identified returns a timeline that has no document, as this cluster's if any of its bases is: planted ones must not
// outvote it. The timeline is usable only with a base, which must be the writer's own if it signs.
func identified(ctx context.Context, a *store.Archive, t store.Timeline, identity segment.Identity) (_ store.Timeline, usable bool, _ error) {
	own, err := a.Own().Contents(ctx, t)
	if err != nil {
		return t, false, err
	}
	for _, b := range own.Bases {
		usable = usable || b.Refused == nil
		if b.Refused == nil && store.SameCluster(b.Info.Identity.Segment(), identity) == nil {
			t.Identity = b.Info.Identity
			break
		}
	}
	return t, usable, nil
}

// lostDocuments returns the documents to write again: that of the current timeline, and those of older ones. Each
// continues the timeline that is the newest without it, so that they keep their order.
func lostDocuments(all []*store.Contents, current *store.Contents) (lost []store.Timeline) {
	left := slices.Clone(all)
	for c := current; c != nil; {
		left = slices.DeleteFunc(left, func(other *store.Contents) bool { return other == c })
		t, before := c.Timeline, store.Current(left)
		if t.Damage != nil && !t.Opened.After(current.Timeline.Opened) { // a later one would become the newest
			if before != nil && !before.Timeline.Opened.Truncate(time.Second).After(t.Opened) {
				t.Parent = before.Timeline.ID
				t.After, _ = before.Latest()
			}
			lost = append(lost, t)
		}
		c = before
	}
	return lost
}

func tipIn(ctx context.Context, a *store.Archive, contents *store.Contents) (*tip, error) {
	t := contents.Timeline
	p := &tip{timeline: t, contents: contents}
	for _, b := range contents.Bases {
		if b.Info.Last >= p.point.Revision {
			p.lastBase = b.Time
			p.point = Point{Revision: b.Info.Last, Change: b.Info.LastChange, Time: b.Time, Cluster: etcd.ID(b.Info.Identity.Segment().Cluster)}
		}
	}
	latest, at := contents.Latest()
	for _, s := range contents.Segments {
		if s.Last != latest || s.Last < p.point.Revision {
			continue
		}
		e, err := a.Envelope(ctx, t.ID, s)
		if errors.Is(err, store.ErrDamaged) || errors.Is(err, store.ErrNotFound) || errors.Is(err, segment.ErrVersion) { // treat it as missing: the timeline ends before it
			return tipIn(ctx, a, contents.Without(nil, []store.Segment{s}))
		}
		if err != nil {
			return nil, err
		}
		p.point = Point{Revision: s.Last, Change: e.Summary.LastChange, Time: e.Summary.LastTime, Cluster: etcd.ID(e.Identity.Cluster)}
		p.before = e.Digest()
	}
	if p.point.Revision == latest && at.After(p.point.Time) {
		p.point.Time = at
	}
	p.stored = p.point
	return p, nil
}
