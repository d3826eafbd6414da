package store

import (
	"context"
	"errors"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

const verifiedObject = "verified.json"

// Verified records that a timeline was verified.
type Verified struct {
	At time.Time `json:"at"`
	// Opened means that everything was decrypted. Deep means that it was restored and compared with
	// the source's hashes.
	Opened bool             `json:"opened"`
	Deep   bool             `json:"deep"`
	Last   segment.Revision `json:"last"` // last verified revision
	Faults int              `json:"faults,omitempty"`
}

// hasFaults reports whether there was a verification, and it has found faults.
func (v *Verified) hasFaults() bool { return v != nil && v.Faults > 0 }

// verifiedEdition is a later edition of verified.json.
type verifiedEdition struct {
	Verified
	// Follows is the checksum in verified.json. If that has another one, an older build has replaced it since.
	Follows string `json:"follows"`
}

// NoteVerified stores the record, which takes the place of the previous one. A bucket as it was gets none: the record
// would be taken for one of the present.
func (a *Archive) NoteVerified(ctx context.Context, t TimelineID, v Verified) error {
	if !a.AsOf().IsZero() {
		return nil
	}
	if a.bucket.dir != "" {
		return a.replaceDocument(ctx, t, verifiedObject, v)
	}
	r := record{a, t, verifiedObject}
	return untilFirst(func() error {
		first, err := a.getDocument(ctx, t, verifiedObject, new(Verified))
		switch {
		case errors.Is(err, ErrNotFound):
			return a.putDocument(ctx, t, verifiedObject, v, nil)
		case errors.Is(err, ErrDamaged):
			return a.replaceDocument(ctx, t, verifiedObject, v)
		case err != nil:
			return err
		}
		numbers, err := r.editions(ctx)
		if err != nil {
			return err
		}
		return putEdition(ctx, r, numbers, verifiedEdition{v, first.SHA256})
	})
}

// LastVerified returns the last record; nil if there is none.
func (a *Archive) LastVerified(ctx context.Context, t TimelineID) (*Verified, error) {
	var v Verified
	first, err := a.getDocument(ctx, t, verifiedObject, &v)
	if errors.Is(err, ErrNotFound) {
		return nil, nil
	}
	cold := errors.Is(err, ErrCold)
	if err != nil && !cold {
		return &v, err
	}
	later, editions, err := newestEdition[verifiedEdition](ctx, record{a, t, verifiedObject})
	if cold && len(editions) == 0 && err == nil {
		return &v, ErrCold
	}
	if cold || later.Follows == first.SHA256 {
		v = later.Verified
	}
	return &v, err
}
