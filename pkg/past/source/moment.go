package source

import (
	"strconv"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// Moment is a point in the cluster's history: the latest state, a revision, a time, an age, or the state before an
// object was deleted. The zero Moment means that the user gave none: it is all that the source has.
type Moment struct {
	latest   bool
	revision int64
	bare     bool   // the revision was typed as a mere number
	deleted  string // the key of BeforeDeletion
	orKept   bool

	text    string    // as the user wrote it
	at, now time.Time // both by this machine's clock
	meaning meaning   // of text
}

// Latest returns the moment of the newest state. An archive that has lost that state refuses it.
func Latest() Moment { return Moment{latest: true} }

// AtRevision returns the moment of a revision, which is 1 or more.
func AtRevision(revision int64) Moment { return Moment{revision: revision} }

// BeforeDeletion returns the last moment before the deletion of a key began. If a backup ends before that, it is the
// backup's end.
func BeforeDeletion(key string) Moment { return Moment{deleted: key} }

// OrKept returns m for a caller that can use less than all of it, and says so to the user. Where an archive lacks the changes,
// [Open] then gives the last state before it, with State.Kept, and [OpenStretch] begins later, with Stretch.Cut.
func (m Moment) OrKept() Moment {
	m.orKept = m.hasTime() || m.revision > 0
	return m
}

// revisionPrefix marks a number as a revision. Only one that may be an age needs it.
const revisionPrefix = "rev:"

// ParseMoment reads a revision, or a time in one of the [Forms]. Its error is a [*MomentError].
func ParseMoment(text string, now time.Time) (Moment, error) {
	text = string(input.Unquote([]byte(text)))
	number, marked := strings.CutPrefix(text, revisionPrefix)
	if revision, err := strconv.ParseInt(number, 10, 64); err == nil && revision > 0 {
		return Moment{revision: revision, bare: !marked}, nil
	}
	for _, f := range forms {
		switch at, err := f.parse(text, now); {
		case err != nil:
			return Moment{}, err
		case !at.IsZero():
			return Moment{text: text, at: at, now: now, meaning: f.meaning}, nil
		}
	}
	return Moment{}, &MomentError{Text: text}
}

// CheckPast returns a [*MomentError] for a time that this machine's clock has not reached.
func (m Moment) CheckPast() error {
	if m.at.After(m.now) {
		return &MomentError{Text: m.text}
	}
	return nil
}

// IsZero reports whether m is the zero Moment.
func (m Moment) IsZero() bool { return m == Moment{} }

// Revision returns the revision that m names, or 0.
func (m Moment) Revision() int64 { return m.revision }

// Time returns the time that m names, by this machine's clock, or the zero time.
func (m Moment) Time() time.Time { return m.at }

// Reading says how a time without a date or an offset was understood. It is empty for other moments.
func (m Moment) Reading() string {
	if m.meaning != undated && m.meaning != local {
		return ""
	}
	reading := m.text + " means " + m.at.Format(time.RFC3339)
	if _, offset := m.at.Zone(); offset != 0 {
		reading += ", which is " + stamp(m.at)
	}
	return reading
}

func (m Moment) hasTime() bool { return !m.at.IsZero() }

func (m Moment) mayBeAge() bool { return m.bare && m.revision < firstStart }

// describe names a revision or a time in a sentence.
func (m Moment) describe() string {
	if m.hasTime() {
		return stamp(m.at)
	}
	return "revision " + strconv.FormatInt(m.revision, 10)
}

// when returns m for an archive. The zero Moment is its newest state.
func (m Moment) when() archive.When {
	return archive.When{Latest: m.latest || m.IsZero(), Revision: segment.Revision(m.revision), Time: m.at, Now: m.now}
}
