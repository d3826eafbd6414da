package files

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Offer is a version of a node's files that a rebuild may use.
type Offer struct {
	Stored
	// Removed is when its object was deleted or overwritten, if it is an old version in the bucket.
	Removed time.Time
	// Deleted means that the archive has no object of this name any more.
	Deleted bool

	archive *store.Archive
	old     store.OldNodeObject
}

// Offers are the node files of an archive, in the order in which a rebuild tries them.
type Offers struct {
	// All are the archive's objects, each followed by what it had before it was overwritten, and then the deleted ones. Both
	// parts have the newest first. Deleted ones are the last resort, because somebody may have had a reason to delete them.
	All []Offer
	// Unlisted says why the bucket's old versions are not among them, if it may have some.
	Unlisted error
}

// ListOffers is [List], with the old versions that the bucket keeps.
func ListOffers(ctx context.Context, a *store.Archive) (Offers, error) {
	present, err := List(ctx, a)
	if err != nil {
		return Offers{}, err
	}
	var offers Offers
	names := map[string]bool{}
	for _, s := range present {
		offers.All, names[s.String()] = append(offers.All, Offer{Stored: s, archive: a}), true
	}
	versions, unlisted := store.NodeFolder{Archive: a}.OldVersions(ctx)
	offers.Unlisted = unlisted
	for _, old := range versions {
		offers.All = append(offers.All, Offer{Stored: old.NodeObject, Removed: old.Removed, Deleted: !names[old.String()], archive: a, old: old})
	}
	slices.SortStableFunc(offers.All, func(a, b Offer) int {
		switch {
		case a.Deleted == b.Deleted:
			return b.Time.Compare(a.Time)
		case a.Deleted:
			return 1
		}
		return -1
	})
	return offers, ctx.Err()
}

// ErrOldDenied means that the store's keys can list an old version, but not read it.
var ErrOldDenied = errors.New("its old version can't be read")

// Open is [Open] for an offer. The error may also be [ErrOldDenied].
func (o Offer) Open(ctx context.Context) (*Set, error) {
	if o.Removed.IsZero() {
		return Open(ctx, o.archive, o.Stored)
	}
	a, err := store.NodeFolder{Archive: o.archive}.WithOld(ctx, o.old)
	if err != nil {
		return nil, err
	}
	set, err := Open(ctx, a, o.Stored)
	if errors.Is(err, store.ErrDenied) {
		return nil, fmt.Errorf("%w: %w", ErrOldDenied, err)
	}
	return set, err
}

// OpenFirst opens the first of some offers that lacks nothing irreplaceable, or else the first that it can open. passed says
// what is wrong with each other object before that one. The error is that of the first if it can open none.
func OpenFirst(ctx context.Context, offers []Offer) (set *Set, from Offer, passed []error, err error) {
	var problems []error
	for i, o := range offers {
		one, err := o.Open(ctx)
		switch {
		case err == nil && len(one.Lacks()) == 0:
			return one, o, problemsOfOthers(offers[:i], problems, o), nil
		case err == nil:
			if set == nil {
				set, from, passed = one, o, problemsOfOthers(offers[:i], problems, o)
			}
			err = fmt.Errorf("%s lacks %s", o, one.Lacks()[0])
		case !unusable(err) && !errors.Is(err, store.ErrSealed) && !errors.Is(err, ErrOldDenied):
			return nil, Offer{}, nil, err
		}
		problems = append(problems, err)
	}
	if set == nil {
		return nil, Offer{}, nil, append(problems, store.ErrNotFound)[0]
	}
	return set, from, passed, nil
}

// problemsOfOthers returns the problems of the tried offers, without those of what has overwritten the chosen one.
func problemsOfOthers(tried []Offer, problems []error, chosen Offer) (others []error) {
	for i, o := range tried {
		if o.String() != chosen.String() {
			others = append(others, problems[i])
		}
	}
	return others
}
