package segment

import (
	"errors"
	"fmt"
	"time"
)

// ErrTimeBack means that a record is older than an earlier one, because the writer's clock was set
// back. It has to go into a new segment: within one, times never decrease.
var ErrTimeBack = errors.New("time goes back")

// order checks each record against the earlier ones, for Encoder and Decoder.
type order struct {
	last     Revision  // revision of the last change; 0 if there is none
	lower    time.Time // lower time bound of the last change
	time     time.Time // latest time of any record
	progress Revision  // revision of the last Progress
}

// admit returns an error if a record can't follow the earlier ones. Then order stays unchanged.
func (o *order) admit(record Record) error {
	if err := record.Validate(); err != nil {
		return err
	}
	switch r := record.(type) {
	case Change:
		return o.admitChange(r)
	case Progress:
		return o.admitProgress(r)
	}
	return nil
}

func (o *order) admitChange(c Change) error {
	switch {
	case o.last != 0 && c.First() != o.last+1:
		return fmt.Errorf("revision %d follows %d", c.Revision, o.last)
	case c.Revision <= o.progress:
		return fmt.Errorf("revision %d follows a progress of %d", c.Revision, o.progress)
	case c.Upper.Before(o.time):
		return fmt.Errorf("revision %d: %w from %s to %s", c.Revision, ErrTimeBack, stamp(o.time), stamp(c.Upper))
	case c.Lower.Before(o.lower):
		return fmt.Errorf("revision %d: %w from %s to %s", c.Revision, ErrTimeBack, stamp(o.lower), stamp(c.Lower))
	}
	o.last, o.lower, o.time = c.Revision, c.Lower, c.Upper
	return nil
}

// admitProgress refuses a Progress record beyond the last change, because it means that changes are missing.
func (o *order) admitProgress(p Progress) error {
	switch {
	case o.last != 0 && p.Revision > o.last:
		return fmt.Errorf("progress of revision %d follows revision %d", p.Revision, o.last)
	case p.Time.Before(o.time):
		return fmt.Errorf("progress of revision %d: %w from %s to %s", p.Revision, ErrTimeBack, stamp(o.time), stamp(p.Time))
	}
	o.progress, o.time = p.Revision, p.Time
	return nil
}
