package restore

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// momentFlags choose the state to restore.
type momentFlags struct {
	latest     bool
	at         string
	toRevision int64
}

func (f *momentFlags) addMoment(flags *pflag.FlagSet) {
	flags.BoolVar(&f.latest, "latest", false, "restore the newest captured state")
	flags.StringVar(&f.at, "at", "", "restore the state at this `TIME`: 14:03, 1h (one hour ago) or 2026-07-25T14:30:00Z")
	flags.Int64Var(&f.toRevision, "to-revision", 0, "restore the state at this `REVISION`")
}

func (f *momentFlags) given() int {
	n := 0
	for _, one := range []bool{f.latest, f.at != "", f.toRevision != 0} {
		if one {
			n++
		}
	}
	return n
}

// parseMoment returns the moment that the flags name, or the zero Moment.
func (f *momentFlags) parseMoment(s *cli.Session, now time.Time) (source.Moment, error) {
	const several = "--latest, --at and --to-revision can't be combined: keep only one of them"
	switch {
	case f.given() > 1 && f.at != "":
		return source.Moment{}, cli.AgainWithout(cli.Usagef(several), "--latest", "--to-revision")
	case f.given() > 1:
		return source.Moment{}, cli.AgainWithout(cli.Usagef(several), "--latest")
	case f.toRevision < 0:
		return source.Moment{}, cli.Usagef("--to-revision %d: use 1 or more", f.toRevision).Hint("choose a revision from this list: %s", hint.SeeBackups)
	case f.toRevision > 0:
		return source.AtRevision(f.toRevision), nil
	case f.latest:
		return source.Latest(), nil
	}
	m, err := s.MomentFlag("--at", f.at, now)
	if m.Revision() > 0 { // more likely a forgotten unit, and revision 15 is far from 15 minutes ago
		return source.Moment{}, cli.Usagef("--at %s has no unit", f.at).Hints(
			command.Textf("for a time that long ago: %s", rerun.Set("--at", rerun.Duration)),
			command.Textf("for a revision: %s", rerun.Set("--to-revision", rerun.From(&f.at)).Without("--at")))
	}
	return m, err
}

// noMoment returns the usage error for an archive without a moment.
func noMoment() error {
	return cli.RunThis(cli.Usagef("the state to restore is missing: add --latest, or a time, such as --at 1h"), rerun.Add("--latest"))
}

func viewLoss(s *render.Screen, l *restore.LossReport, moment, newest segment.Revision) {
	if l == nil {
		cli.ViewFact(s, "undone", "unknown: the changes after it can't be read")
		return
	}
	switch {
	case l.Revisions == 0 && moment < newest:
		cli.ViewFact(s, "undone", "revisions %d to %d; the archive has no list of these changes", moment+1, newest)
		return
	case l.Revisions == 0:
		cli.ViewFact(s, "undone", "nothing")
		return
	}
	cli.ViewFact(s, "undone", "revisions %d to %d", l.First, l.Last)
	if l.Last < int64(newest) {
		cli.ViewFact(s, "", "also everything after %d up to %d; the archive has no list of these changes", l.Last, newest)
	}
	viewLostResources(s, l)
}

// viewUndone is viewLoss for an archive that may end before the nodes' data does. reached is the revision of that data, or 0.
func viewUndone(s *render.Screen, p *source.Plan, l *restore.LossReport, reached int64) {
	if len(p.Later) == 0 {
		viewLoss(s, l, p.Revision, max(p.Newest, segment.Revision(reached)))
		return
	}
	label, also := "undone", ""
	if l != nil && l.Revisions > 0 {
		viewLoss(s, l, p.Revision, segment.Revision(l.Last))
		label, also = "", "also "
	}
	cli.ViewFact(s, label, "%sall later changes, which are not listed: the cluster went on in %s", also, etcd.Count(len(p.Later), "other timeline"))
}

// viewLostResources shows what a restore does to each resource, and to objects that have something outside the cluster.
func viewLostResources(s *render.Screen, l *restore.LossReport) {
	for _, r := range l.Resources {
		var effects []string
		for i, n := range []int{r.Created, r.Changed, r.Deleted} {
			if n > 0 {
				effects = append(effects, fmt.Sprintf("%d %s", n, []string{"removed", "changed back", "brought back"}[i]))
			}
		}
		if effects != nil { // otherwise its keys came and went, as locks do
			cli.ViewFact(s, "", "%-24s %s", r.Resource, strings.Join(effects, ", "))
		}
	}
	for _, o := range l.Outside {
		s.Say(4, render.Cell{Text: "  "}, s.State(fmt.Sprintf("%s was %s: %s", o.Object, o.Change, o.Why), render.Warn))
	}
	if l.More > 0 {
		cli.ViewFact(s, "", "and %s with resources outside the cluster", etcd.Count(l.More, "more object"))
	}
	if l.Unread > 0 {
		cli.ViewFact(s, "", "%s can't be read (encrypted or unknown), and may have resources outside the cluster, too", etcd.Count(l.Unread, "object"))
	}
}

// viewMoment shows the state that an archive restores.
func viewMoment(s *render.Screen, p *source.Plan, now time.Time) {
	cli.ViewFact(s, "archive", "%s, timeline %s", command.Quote(p.Archive.Location()), p.Timeline.ID)
	if !p.Asked.IsZero() {
		cli.ViewFact(s, "asked for", "%s", momentText(p.Asked, now))
	}
	cli.ViewFact(s, "moment", "revision %d", p.Revision)
	cli.ViewFact(s, "newest", "revision %d at %s", p.Newest, momentText(p.NewestTime, now))
	base := p.Chain.Base
	cli.ViewFact(s, "base", "revision %d of %s, from %s", base.Info.Last, render.Time(base.Time), base.Info.Member)
	if base.Info.Last > p.Revision {
		cli.ViewFact(s, "rewound", "from the base's revision %d: leases that were revoked since are not known", base.Info.Last)
	}
	cli.ViewFact(s, "reads", "%s, %s", etcd.Count(1+len(p.Chain.Segments), "object"), render.Bytes(p.Bytes))
}

// momentText returns a time in UTC, in local time, and how long ago it was.
func momentText(t, now time.Time) string {
	return fmt.Sprintf("%s (%s, %s)", render.Time(t), t.Local().Format("Mon 15:04:05 MST"), cli.ExactlyAgo(now.Sub(t)))
}

func viewMade(s *render.Screen, m *source.Made) {
	if m.Moment.Lower.IsZero() {
		cli.ViewFact(s, "made at", "unknown: it is older than the full backup")
	} else {
		cli.ViewFact(s, "made at", "between %s and %s", cli.TimeText(m.Moment.Lower), cli.TimeText(m.Moment.Upper))
	}
	cli.ViewFact(s, "applied", "%s; %s taken out", etcd.Count(m.Moment.Applied, "event"), etcd.Count(m.Moment.Rewound, "record"))
	if n := len(m.Moment.StandIns); n > 0 {
		cli.ViewFact(s, "leases", "of %d only the ID is known; they expire in %s", n, time.Duration(restore.StandInTTL)*time.Second)
	}
	cli.ViewProof(s, m.Proof, segment.Revision(m.Moment.Revision))
	if m.Origin != nil {
		cli.ViewOrigin(s, *m.Origin)
	}
}
