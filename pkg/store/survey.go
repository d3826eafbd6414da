package store

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

// Survey is what the listing of a whole archive shows, compared with its record and its inventory. It needs no key.
type Survey struct {
	Timelines []*Contents // in the order of [Archive.Timelines]
	// Unlisted is about the timelines that are too damaged to be listed.
	Unlisted error
	Policy   Policy
	// Verified has the last verification of each timeline that has had one.
	Verified map[TimelineID]*Verified
	// Damage has all that the listing shows to be wrong, by timeline. Objects in cold storage are not among it.
	Damage map[TimelineID][]error
	Nodes  []NodeObject
	Lost   Lost

	archive     *Archive
	inventory   *inventory
	overwritten map[TimelineID]int // counts the objects that have other content than their writer stored
}

// Lost is what has vanished from an archive other than by pruning, and whose loss no one has accepted.
type Lost struct {
	Bases   []time.Time `json:"fullBackups,omitempty"` // when they were taken, ascending
	Changes int64       `json:"revisions,omitempty"`
	Nodes   []string    `json:"nodeFiles,omitempty"`
	// Versions is set if the bucket is known to have old versions from before the loss.
	Versions Loss `json:"versions,omitzero"`

	objects []string
	ranges  map[TimelineID][]Hole
}

// IsZero reports whether nothing is lost.
func (l Lost) IsZero() bool {
	return len(l.Bases)+len(l.Nodes) == 0 && l.Changes == 0 && l.Versions.Began.IsZero()
}

// Survey lists the archive, and writes nothing. Of the objects that were written again since the inventory, it reads the newest.
// Errors are the store's.
func (a *Archive) Survey(ctx context.Context) (*Survey, error) {
	s, err := a.survey(ctx, nil)
	if err != nil {
		return nil, err
	}
	return s, s.checkRewritten(ctx, 1)
}

// survey is Survey without the reading. remembered, unless it is nil, may add to the inventory.
func (a *Archive) survey(ctx context.Context, remembered func(*inventory)) (s *Survey, err error) {
	s = &Survey{archive: a, Verified: map[TimelineID]*Verified{}, Damage: map[TimelineID][]error{}, overwritten: map[TimelineID]int{}}
	group, both := errgroup.WithContext(ctx)
	group.Go(func() (err error) {
		s.Policy, err = a.Policy(both)
		return err
	})
	group.Go(func() error { return s.list(both, remembered) })
	if err := group.Wait(); err != nil {
		return nil, err
	}
	for _, c := range s.Timelines {
		id := c.Timeline.ID
		s.Damage[id] = c.ListedDamage()
		if !c.wasVerified {
			continue
		}
		switch v, err := a.LastVerified(ctx, id); {
		case errors.Is(err, ErrCold):
		case errors.Is(err, ErrDamaged):
			s.Damage[id] = append(s.Damage[id], err)
		case err != nil:
			return nil, err
		default:
			s.Verified[id] = v
		}
	}
	return s, nil
}

// list reads the inventory, and then lists what is there. Writers list an object after they have stored it, and pruning releases
// one before it deletes it. So what is missing afterwards is lost, unless it was released meanwhile.
func (s *Survey) list(ctx context.Context, remembered func(*inventory)) (err error) {
	a := s.archive
	s.inventory, err = a.readInventory(ctx)
	if err != nil {
		return err
	}
	if remembered != nil {
		remembered(s.inventory)
	}
	s.Timelines, s.Unlisted, err = a.listAll(ctx)
	if err != nil {
		return err
	}
	s.Nodes, err = NodeFolder{a}.listAll(ctx)
	if err != nil {
		return err
	}
	s.Lost = s.findLost()
	if len(s.Lost.objects)+len(s.Lost.ranges) == 0 {
		return nil
	}
	now, err := a.readInventory(ctx)
	if err != nil {
		return err
	}
	s.inventory.merge(&inventory{Released: now.Released, ReleasedChanges: now.ReleasedChanges})
	s.Lost = s.findLost()
	return nil
}

// listAll lists each timeline. unlisted is about those that are too damaged for that.
func (a *Archive) listAll(ctx context.Context) (all []*Contents, unlisted, err error) {
	timelines, unlisted := a.Timelines(ctx)
	unlisted = Unlisted(timelines, unlisted)
	if unlisted != nil && !OnlyDamaged(unlisted) {
		return nil, nil, unlisted
	}
	for _, t := range timelines {
		c, err := a.Contents(ctx, t)
		if err != nil {
			return nil, nil, err
		}
		all = append(all, c)
	}
	return all, unlisted, nil
}

// findLost compares the inventory with the listing. An object that is damaged or in cold storage is still there.
func (s *Survey) findLost() Lost {
	v, there, captured := s.inventory, map[string]bool{}, map[TimelineID][]Span{}
	for _, c := range s.Timelines {
		for _, m := range slices.Concat(marksIn(c.Bases), c.broken) {
			there[baseEntry(c.Timeline.ID, m)] = true
		}
		captured[c.Timeline.ID] = spansOf(rangesOf(slices.Concat(c.Segments, c.cut), time.Time{}))
	}
	for _, o := range s.Nodes {
		there[o.String()] = true
	}
	l := Lost{ranges: map[TimelineID][]Hole{}}
	for _, entry := range slices.Sorted(maps.Keys(v.Objects)) {
		if _, released := v.Released[entry]; released || there[entry] {
			continue
		}
		folder, name, _ := strings.Cut(entry, "/")
		if m, isBase := parseMark(basePattern, name); isBase {
			l.objects, l.Bases = append(l.objects, entry), append(l.Bases, m.Time)
		} else if node, _, _ := strings.Cut(name, "/"); folder == nodesFolder && nodePattern.MatchString(node) {
			l.objects, l.Nodes = append(l.objects, entry), sortedSet(l.Nodes, []string{node})
		}
	}
	slices.SortFunc(l.Bases, time.Time.Compare)
	for id := range v.Changes {
		for _, h := range outside(v.expectedChanges(id), captured[id]) {
			l.ranges[id], l.Changes = append(l.ranges[id], h), l.Changes+int64(h.Last-h.First+1)
		}
	}
	if v.Emptied.Began.After(v.Accepted) {
		l.Versions = v.Emptied
	}
	return l
}

// checkRewritten reads the objects that the store dates later than the inventory does: the newest of them, at most limit bases
// and segments in each timeline. They were overwritten, or the archive was moved with another tool.
func (s *Survey) checkRewritten(ctx context.Context, limit int) error {
	for _, c := range s.Timelines {
		id := c.Timeline.ID
		bases, segments := s.inventory.rewrittenIn(c)
		damage, err := s.archive.findDamage(ctx, id, bases[max(len(bases)-limit, 0):], segments[max(len(segments)-limit, 0):])
		if err != nil {
			return err
		}
		s.Damage[id], s.overwritten[id] = append(s.Damage[id], damage.errors...), len(damage.errors)
	}
	return nil
}

// RecordsAreDamaged reports whether the newest version of the record or of the inventory can't be read. A writer stores both again.
func (s *Survey) RecordsAreDamaged() bool { return s.Policy.damaged || s.inventory.damaged }

// IsWritten reports whether the backup of the original, and not that of a restored copy, is still going on.
func (s *Survey) IsWritten(now time.Time) bool {
	current := Current(s.Timelines)
	return current != nil && now.Sub(current.reached()) < StillWrites
}

// WasOverwritten reports whether the survey has found an object of a timeline that no longer has what its writer stored.
func (s *Survey) WasOverwritten(id TimelineID) bool { return s.overwritten[id] > 0 }

// IsDamaged reports whether the listing shows damage, or the last verification of a timeline did.
func (s *Survey) IsDamaged() bool {
	return s.Unlisted != nil || slices.ContainsFunc(s.Timelines, func(c *Contents) bool {
		return len(s.Damage[c.Timeline.ID]) > 0 || s.Verified[c.Timeline.ID].hasFaults()
	})
}

// IsSound reports whether nothing is known to be lost or damaged.
func (s *Survey) IsSound() bool { return s.Lost.IsZero() && !s.IsDamaged() }

// FirstDamage returns one thing that the listing shows to be wrong; nil if there is none.
func (s *Survey) FirstDamage() error {
	for _, c := range s.Timelines {
		if damage := s.Damage[c.Timeline.ID]; len(damage) > 0 {
			return damage[0]
		}
	}
	return s.Unlisted
}

// FindVersions looks in the bucket's old versions for when a loss or damage began, and sets Lost.Versions. That may take minutes. In
// a sound archive, it takes a quick look if no writer has done so. Errors are those of [Bucket.FindLoss].
func (s *Survey) FindVersions(ctx context.Context) error {
	if s.IsSound() && s.inventory.Looked {
		return nil
	}
	loss, err := s.archive.bucket.FindLoss(ctx, s.archive.id, !s.IsSound())
	if loss.Began.After(s.inventory.Accepted) {
		s.Lost.Versions = loss
	}
	return err
}

// ListedDamage returns what the names and documents of a timeline show to be wrong.
func (c *Contents) ListedDamage() []error {
	damage := slices.Clone(c.Damaged)
	if stranded := c.Stranded(); len(stranded) > 0 {
		return append(damage, fmt.Errorf("the changes before %s are missing", stranded[0].object()))
	}
	if trace, ok := c.Beyond(); ok && trace.Lost && len(damage)+len(c.Cold) == 0 {
		damage = append(damage, fmt.Errorf("%s, but changes before it are missing", trace))
	}
	return damage
}
