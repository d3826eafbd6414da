package cmd

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"

	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// momentFlags choose the state to restore.
type momentFlags struct {
	latest     bool
	toTime     string
	toRevision int64

	when restore.When
}

func (f *momentFlags) addMoment(flags *pflag.FlagSet) {
	flags.BoolVar(&f.latest, "latest", false, "restore the newest captured state")
	flags.StringVar(&f.toTime, "to-time", "", "restore the state at this `TIME`: 14:03, 1h (one hour ago) or 2026-07-25T14:30:00Z")
	flags.Int64Var(&f.toRevision, "to-revision", 0, "restore the state at this `REVISION`")
}

func (f *momentFlags) given() int {
	n := 0
	for _, one := range []bool{f.latest, f.toTime != "", f.toRevision != 0} {
		if one {
			n++
		}
	}
	return n
}

func (f *momentFlags) completeMoment(now time.Time) (err error) {
	if f.given() != 1 {
		if f.given() == 0 {
			return again(usagef("the state to restore is missing: add --latest, or a time, such as --to-time 1h"), "--latest")
		}
		m := usagef("--latest, --to-time and --to-revision can't be combined: keep only one of them")
		if f.toTime != "" {
			return againWithout(m, "--latest", "--to-revision")
		}
		return againWithout(m, "--latest")
	}
	if f.toRevision < 0 {
		return usagef("--to-revision %d: use 1 or more", f.toRevision).hint("choose a revision from this list: %s", seeBackups)
	}
	f.when = restore.When{Latest: f.latest, Revision: segment.Revision(f.toRevision), Now: now}
	if f.toTime != "" {
		if f.when.Time, err = parseMoment(f.toTime, now); err != nil {
			return again(mistake{err}, "--to-time", "1h")
		}
	}
	return nil
}

// parseMoment reads a duration before now, a time of day in the last 24 hours, or a time with its UTC offset.
func parseMoment(text string, now time.Time) (time.Time, error) {
	if ago, err := parseDays(strings.TrimPrefix(text, "-")); err == nil && ago > 0 {
		return now.Add(-ago), nil
	}
	for _, layout := range []string{"15:04", time.TimeOnly} {
		if t, err := time.Parse(layout, text); err == nil {
			today := time.Date(now.Year(), now.Month(), now.Day(), t.Hour(), t.Minute(), t.Second(), 0, now.Location())
			if today.After(now) && !repeated(today) {
				today = time.Date(now.Year(), now.Month(), now.Day()-1, t.Hour(), t.Minute(), t.Second(), 0, now.Location())
			}
			if repeated(today) || today.Hour() != t.Hour() {
				return time.Time{}, fmt.Errorf("%s is not clear, because summer time starts or ends then: write it with its offset, such as %s", text, today.Format(time.RFC3339))
			}
			return today, nil
		}
	}
	for _, layout := range []string{time.RFC3339Nano, "2006-01-02T15:04Z07:00", "2006-01-02 15:04:05Z07:00", "2006-01-02 15:04Z07:00"} {
		if t, err := time.Parse(layout, text); err == nil {
			return t, nil
		}
	}
	return time.Time{}, fmt.Errorf("%q is not a time: write 14:03, 1h (one hour ago), or %s", text, now.UTC().Format(time.RFC3339))
}

// repeated reports whether the local clock shows the same time an hour earlier or later.
func repeated(t time.Time) bool {
	return t.Add(-time.Hour).Hour() == t.Hour() || t.Add(time.Hour).Hour() == t.Hour()
}

// archiveSource is the state that an archive restores.
type archiveSource struct {
	archive *store.Archive
	close   func() error
	plan    *restore.ArchivePlan
	objects *store.Contents // of the plan's timeline
	asked   time.Time       // of --to-time; else zero
	highest int64           // of all timelines
	warn    func(error)     // of a damaged base that another one replaces
}

// openSource finds the state in the archive.
func (f *archiveFlags) openSource(ctx context.Context, s *session, etcdName string, when restore.When) (_ *archiveSource, err error) {
	keys, err := f.readerKeys(s)
	if err != nil {
		return nil, err
	}
	a, closeArchive, err := f.read(ctx, s, etcdName, keys)
	if err != nil {
		return nil, err
	}
	source := &archiveSource{archive: a, close: closeArchive, asked: when.Time}
	source.warn = func(err error) {
		s.notice("warning: %v; another full backup is used instead; check the archive: %s", err, seeDamage.With(s.hintFlags))
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, closeArchive())
		}
	}()
	chosen, all, err := f.history(ctx, a)
	if err == nil {
		err = f.reportDamage(s, chosen, all)
	}
	if err == nil && when.Latest {
		err = reportNewer(s, chosen, !f.anyLatest)
	}
	if err != nil {
		return nil, err
	}
	source.objects = chosen
	source.plan, err = restore.PlanArchive(ctx, a, chosen, when)
	if clocks := new(restore.ClocksError); errors.As(err, &clocks) {
		changed := slices.Concat([]string{"tail"}, f.readAgain(), []string{"--from", fmt.Sprint(clocks.First), "--to", fmt.Sprint(clocks.Last)})
		err = withHints(err, command.Textf("see what changed between these revisions: %s", command.New(command.Nothing, changed...)),
			command.Textf("then choose one of them: %s", toRevision))
	}
	if err != nil {
		return nil, err
	}
	for _, c := range all {
		source.highest = max(source.highest, int64(c.Highest(source.plan.Revision)))
	}
	return source, nil
}

// lossLimit is the maximum number of objects that are listed by name because they own things outside the
// cluster.
const lossLimit = 50

// loss returns what a restore undoes: all changes after the restore point. If a full backup is rewound to it,
// the backup contains the rest.
func (a *archiveSource) loss(ctx context.Context) (_ *restore.LossReport, err error) {
	var loss restore.Loss
	last := a.plan.Revision
	reading := restore.ReadSegments(ctx, a.archive, a.plan.Timeline.ID, a.plan.Rest)
	defer func() { err = errors.Join(err, reading.Close()) }()
	for {
		record, err := reading.Next()
		if errors.Is(err, io.EOF) {
			report := loss.Report(lossLimit)
			return &report, nil
		}
		if err != nil {
			return nil, err
		}
		change, ok := record.(segment.Change)
		if !ok || change.Revision <= last {
			continue
		}
		last = change.Revision
		if err := loss.Add(change); err != nil {
			return nil, err
		}
	}
}

func viewLoss(s *render.Screen, l *restore.LossReport, moment, newest segment.Revision) {
	if l == nil {
		fact(s, "undone", "unknown: the changes after it can't be read")
		return
	}
	switch {
	case l.Revisions == 0 && moment < newest:
		fact(s, "undone", "revisions %d to %d; the archive has no list of these changes", moment+1, newest)
		return
	case l.Revisions == 0:
		fact(s, "undone", "nothing")
		return
	}
	fact(s, "undone", "revisions %d to %d", l.First, l.Last)
	if l.Last < int64(newest) {
		fact(s, "", "also everything after %d up to %d; the archive has no list of these changes", l.Last, newest)
	}
	for _, r := range l.Resources {
		fact(s, "", "%-24s %d removed, %d changed back, %d brought back", r.Resource, r.Created, r.Changed, r.Deleted)
	}
	for _, o := range l.Outside {
		s.Say(4, render.Cell{Text: "  "}, s.State(fmt.Sprintf("%s was %s: %s", o.Object, o.Change, o.Why), render.Warn))
	}
	if l.More > 0 {
		fact(s, "", "and %d more objects with resources outside the cluster", l.More)
	}
	if l.Unread > 0 {
		fact(s, "", "%d objects can't be read (encrypted or unknown), and may have resources outside the cluster, too", l.Unread)
	}
}

// made is a snapshot that was written, and how it was verified.
type made struct {
	Moment *restore.Moment `json:"moment"`
	Proof  *restore.Proof  `json:"proof"`
	Origin *store.Origin   `json:"origin,omitempty"` // of an archive
}

// write writes the snapshot of the selected state into an empty file, and verifies it.
func (a *archiveSource) write(ctx context.Context, file *os.File, say func(string)) (*made, error) {
	p := a.plan
	var base *snapshot.File
	err := a.withBase(ctx, func() (err error) {
		say(fmt.Sprintf("reading the base of revision %d, %s", p.Chain.Base.Info.Last, render.Bytes(p.Chain.Base.Info.StoredSize)))
		if base, err = restore.FetchBase(ctx, a.archive, p.Timeline.ID, p.Chain.Base, file); err != nil {
			_, seekErr := file.Seek(0, io.SeekStart)
			return errors.Join(err, seekErr, file.Truncate(0))
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	reading := restore.ReadChain(ctx, a.archive, p.Timeline.ID, p.Chain)
	if n := len(p.Chain.Segments); n > 0 {
		say(fmt.Sprintf("applying %d segments up to revision %d", n, p.Revision))
	}
	moment, err := restore.SnapshotAtInPlace(ctx, base, int64(p.Revision), reading.Next)
	if err := errors.Join(err, reading.Close()); err != nil {
		return nil, err
	}
	proof, err := restore.Prove(ctx, file, moment.Attestations, len(p.Chain.Base.Info.Identity.Members))
	if err != nil {
		return nil, err
	}
	origin := a.archive.Origin()
	return &made{moment, proof, &origin}, nil
}

// withBase calls read, which uses the plan's base. If that base is damaged and another one leads to the same revision,
// it changes the plan to that one and calls read again.
func (a *archiveSource) withBase(ctx context.Context, read func() error) error {
	for {
		p, err := a.plan, read()
		if !errors.Is(err, store.ErrDamaged) && !errors.Is(err, snapshot.ErrDamaged) {
			return err
		}
		a.objects = a.objects.Without([]store.Mark{p.Chain.Base.Mark}, nil)
		other, planErr := restore.PlanArchive(ctx, a.archive, a.objects, restore.When{Revision: p.Revision})
		if planErr != nil {
			return err
		}
		damage := a.archive.CheckStored(ctx, p.Timeline.ID, p.Chain.Base)
		if !errors.Is(damage, store.ErrDamaged) {
			return err
		}
		a.warn(damage)
		p.Chain, p.Bytes = other.Chain, other.Bytes
	}
}

// records opens the objects of the selected state.
func (a *archiveSource) records(ctx context.Context, scratch string) (records *past.Records, err error) {
	err = a.withBase(ctx, func() error {
		records, err = past.OpenArchive(ctx, a.archive, a.plan, scratch)
		return err
	})
	return records, err
}

// scratchBeside returns the name of a temporary file on the target's disk.
func scratchBeside(target string) (string, error) {
	dir, err := filepath.Abs(filepath.Dir(target))
	if err != nil {
		return "", err
	}
	var b [4]byte
	_, _ = rand.Read(b[:]) // it never returns an error
	return filepath.Join(dir, ".kubectl-etcd-"+hex.EncodeToString(b[:])+".part"), nil
}

// viewMoment shows the state that an archive restores.
func viewMoment(s *render.Screen, a *archiveSource, now time.Time) {
	p := a.plan
	fact(s, "archive", "%s, timeline %s", a.archive.Location(), p.Timeline.ID)
	if !a.asked.IsZero() {
		fact(s, "asked for", "%s", momentText(a.asked, now))
	}
	fact(s, "moment", "revision %d", p.Revision)
	fact(s, "newest", "revision %d at %s", p.Newest, momentText(p.NewestTime, now))
	base := p.Chain.Base
	fact(s, "base", "revision %d of %s, from %s", base.Info.Last, render.Time(base.Time), base.Info.Member)
	if base.Info.Last > p.Revision {
		fact(s, "rewound", "from the base's revision %d: leases that were revoked since are not known", base.Info.Last)
	}
	fact(s, "reads", "%d objects, %s", 1+len(p.Chain.Segments), render.Bytes(p.Bytes))
}

// momentText returns a time in UTC, in local time, and how long ago it was.
func momentText(t, now time.Time) string {
	return fmt.Sprintf("%s (%s, %s ago)", render.Time(t), t.Local().Format("Mon 15:04:05 MST"), render.Duration(now.Sub(t).Round(time.Second)))
}

func viewMade(s *render.Screen, m *made) {
	if m.Moment.Lower.IsZero() {
		fact(s, "made at", "unknown: it is older than the full backup")
	} else {
		fact(s, "made at", "between %s and %s", timeText(m.Moment.Lower), timeText(m.Moment.Upper))
	}
	fact(s, "applied", "%s; %s taken out", etcd.Count(m.Moment.Applied, "event"), etcd.Count(m.Moment.Rewound, "record"))
	if n := len(m.Moment.StandIns); n > 0 {
		fact(s, "leases", "of %d only the ID is known; they expire in %s", n, time.Duration(restore.StandInTTL)*time.Second)
	}
	viewProof(s, m.Proof, segment.Revision(m.Moment.Revision))
	if m.Origin != nil {
		viewOrigin(s, *m.Origin)
	}
}

func viewOrigin(s *render.Screen, o store.Origin) {
	if !o.Proven {
		fact(s, "origin", "not checked; --trusted-writer KEY accepts only backups signed with that key")
		return
	}
	fact(s, "origin", "written by %s", strings.Join(o.Writers, " or "))
}

func viewProof(s *render.Screen, p *restore.Proof, revision segment.Revision) {
	switch {
	case p.Revision == 0:
		fact(s, "proof", "no hash to compare with: %s. All revisions are there, and all checksums are correct", p.Reason)
		return
	case p.Proven:
		fact(s, "proof", "HashKV %d at revision %d, the same as on %d of %d members of the source", p.Hash, p.Revision, len(p.Members), p.Voters)
	default:
		fact(s, "proof", "HashKV %d at revision %d, but %s", p.Hash, p.Revision, p.Reason)
	}
	if revision > p.Revision {
		fact(s, "", "from there to %d no revision is missing, and all checksums are correct", revision)
	}
}
