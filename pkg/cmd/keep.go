package cmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// keepFlags are the retention rules.
type keepFlags struct {
	within  string
	maxSize string
	all     bool
	rules   store.Keep
	checked map[checkedBase]bool
	real    map[store.TimelineID]map[store.Segment]bool // segments that this run has checked
	seen    map[string]bool                             // objects already reported as left alone
}

// keepNames are the flags that say what to keep, except --keep-all.
var keepNames = []string{"--keep-last", "--keep-within", "--keep-hourly", "--keep-daily", "--keep-weekly", "--keep-monthly", "--max-size"}

func (f *keepFlags) add(flags *pflag.FlagSet) {
	flags.IntVar(&f.rules.Last, "keep-last", 0, "keep the last `N` full backups, and every change since")
	flags.StringVar(&f.within, "keep-within", "", "keep every change for this `TIME`, such as 48h or 14d")
	flags.IntVar(&f.rules.Hourly, "keep-hourly", 0, "keep one full backup per hour, for `N` hours")
	flags.IntVar(&f.rules.Daily, "keep-daily", 0, "keep one full backup per day, for `N` days")
	flags.IntVar(&f.rules.Weekly, "keep-weekly", 0, "keep one full backup per week, for `N` weeks")
	flags.IntVar(&f.rules.Monthly, "keep-monthly", 0, "keep one full backup per month, for `N` months")
	flags.StringVar(&f.maxSize, "max-size", "", "delete the oldest backups once the archive exceeds this `SIZE`, such as 100GiB")
}

func (f *keepFlags) complete() (err error) {
	if f.within != "" {
		if f.rules.Within, err = parseDays(f.within); err != nil {
			return again(usagef("--keep-within %q is not a duration such as 48h or 14d", f.within), "--keep-within", "48h")
		}
	}
	if f.maxSize != "" {
		if f.rules.MaxSize, err = parseBytes(f.maxSize); err != nil {
			return again(usagef("--max-size: %w", err), "--max-size", "100GiB")
		}
	}
	for _, n := range []int{f.rules.Last, f.rules.Hourly, f.rules.Daily, f.rules.Weekly, f.rules.Monthly, int(f.rules.Within)} {
		if n < 0 {
			return withHint(usagef("a --keep flag can't be negative: use 0 or more"), "for example: %s", command.Again("--keep-within", "48h", "--keep-daily", "14").Without(keepNames...))
		}
	}
	if f.all && !f.rules.IsZero() {
		return againWithout(usagef("--keep-all keeps everything: leave out the other --keep flags and --max-size"), keepNames...)
	}
	return nil
}

// args returns the rules as flags.
func (f *keepFlags) args() (list []string) {
	for _, one := range []struct {
		name  string
		value int
	}{
		{"--keep-last", f.rules.Last}, {"--keep-hourly", f.rules.Hourly}, {"--keep-daily", f.rules.Daily},
		{"--keep-weekly", f.rules.Weekly}, {"--keep-monthly", f.rules.Monthly},
	} {
		if one.value > 0 {
			list = append(list, one.name, strconv.Itoa(one.value))
		}
	}
	for _, one := range [][2]string{{"--keep-within", f.within}, {"--max-size", f.maxSize}} {
		if one[1] != "" {
			list = append(list, one[0], one[1])
		}
	}
	if f.all {
		list = append(list, "--keep-all")
	}
	return list
}

// parseDays is time.ParseDuration, and also reads days: "14d".
func parseDays(text string) (time.Duration, error) {
	if days, ok := strings.CutSuffix(text, "d"); ok {
		n, err := strconv.ParseFloat(days, 64)
		return time.Duration(n * 24 * float64(time.Hour)), err
	}
	return time.ParseDuration(text)
}

// errSigned keeps full backups from unverified writers from counting when old
// ones are deleted.
var errSigned = errors.New("this archive is signed: use --trusted-writer with prune, and --sign-key with backup --follow")

// plan returns what would be deleted from each timeline, and what is left alone. If the only errors are damaged
// timelines (store.OnlyDamaged), it also returns the plans of the others.
func (f *keepFlags) plan(ctx context.Context, a *store.Archive, now time.Time) (plans []*store.Pruning, err error) {
	timelines, damage := a.Timelines(ctx)
	if damage != nil && !store.OnlyDamaged(damage) {
		return nil, damage
	}
	for _, t := range timelines {
		c, err := a.Contents(ctx, t)
		if err != nil {
			return nil, err
		}
		c, ignored, err := f.realSegments(ctx, a, c, now)
		if err != nil {
			return nil, err
		}
		p := c.PlanPruning(f.rules, now)
		for _, b := range slices.Concat(p.Kept, p.Bases) {
			if b.Signed && !a.Origin().Proven {
				return nil, withHints(&usageError{fmt.Errorf("full backup %d in timeline %s: %w", b.Revision, t.ID, errSigned)}, signPublicHint)
			}
		}
		if ignored > 0 {
			p.Ignored = append(p.Ignored, store.Ignored{
				Name: etcd.Count(ignored, "segment"), Reason: "not signed by a trusted writer, or damaged, or of another cluster: the size does not count for --max-size",
			})
		}
		if !p.Empty() || len(p.Ignored) > 0 {
			plans = append(plans, p)
		}
	}
	return plans, damage
}

// realSegments leaves out segments that somebody else may have added. Their sizes would influence what is deleted, and
// their names could make lost revisions look pruned.
func (f *keepFlags) realSegments(ctx context.Context, a *store.Archive, c *store.Contents, now time.Time) (*store.Contents, int, error) {
	if f.rules.MaxSize == 0 || c.Bytes <= f.rules.MaxSize { // only those that begin before the window matter
		p, read := c.PlanPruning(f.rules, now), map[store.Segment]bool{}
		old := slices.DeleteFunc(slices.Clone(c.Segments), func(s store.Segment) bool { return p.Empty() || s.First > p.Window })
		_, planted, err := a.RealSegments(ctx, &store.Contents{Timeline: c.Timeline, Segments: old}, read)
		if err != nil {
			return nil, 0, err
		}
		return c.Without(nil, slices.DeleteFunc(old, func(s store.Segment) bool { return read[s] })), planted, nil
	}
	if f.real == nil {
		f.real = map[store.TimelineID]map[store.Segment]bool{}
	}
	if f.real[c.Timeline.ID] == nil {
		f.real[c.Timeline.ID] = map[store.Segment]bool{}
	}
	return a.RealSegments(ctx, c, f.real[c.Timeline.ID])
}

// apply deletes old backups from every timeline, even if another timeline is damaged. It reports each object that
// is left alone only once.
func (f *keepFlags) apply(ctx context.Context, a *store.Archive, now time.Time, done func(*store.Pruning)) error {
	plans, failed := f.plan(ctx, a, now)
	for _, p := range plans {
		err := f.checkKept(ctx, a, p)
		if err == nil {
			err = a.Prune(ctx, p)
		}
		if err != nil {
			failed = errors.Join(failed, err)
			continue
		}
		p.Ignored = slices.DeleteFunc(p.Ignored, func(i store.Ignored) bool { return f.once(p.Timeline, i.Name) })
		if !p.Empty() || len(p.Ignored) > 0 {
			done(p)
		}
	}
	return failed
}

// leftAlone returns the objects that are left alone, one line for each reason.
func leftAlone(p *store.Pruning) (lines []string) {
	var reasons []string
	names := map[string][]string{}
	for _, i := range p.Ignored {
		if names[i.Reason] == nil {
			reasons = append(reasons, i.Reason)
		}
		names[i.Reason] = append(names[i.Reason], i.Name)
	}
	for _, reason := range reasons {
		text := names[reason][0]
		if more := len(names[reason]) - 1; more > 0 {
			text += fmt.Sprintf(" and %d more", more)
		}
		lines = append(lines, fmt.Sprintf("%s in timeline %s: %s", text, p.Timeline, reason))
	}
	return lines
}

// once reports whether it has been called for the same object before.
func (f *keepFlags) once(timeline store.TimelineID, object string) (before bool) {
	if f.seen == nil {
		f.seen = map[string]bool{}
	}
	key := string(timeline) + "/" + object
	before, f.seen[key] = f.seen[key], true
	return before
}

// checkKept reads the backups that must replace the deleted ones, once.
func (f *keepFlags) checkKept(ctx context.Context, a *store.Archive, p *store.Pruning) error {
	if len(p.Bases) == 0 && len(p.Segments) == 0 {
		return nil
	}
	if f.checked == nil {
		f.checked = map[checkedBase]bool{}
	}
	for _, b := range p.Kept {
		if f.checked[checkedBase{p.Timeline, b.Mark}] {
			continue
		}
		if err := a.CheckStored(ctx, p.Timeline, b); err != nil {
			return err
		}
		f.checked[checkedBase{p.Timeline, b.Mark}] = true
	}
	return nil
}

// checkedBase is a full backup that this run has read.
type checkedBase struct {
	timeline store.TimelineID
	mark     store.Mark
}
