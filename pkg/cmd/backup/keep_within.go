package backup

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// The --keep flags have restic's names, so people bring its values along. There, m is a month:
// https://restic.readthedocs.io/en/stable/060_forget.html#removing-snapshots-according-to-a-policy
var (
	resticDuration = regexp.MustCompile(`^(\d+[ymdh])+$`)
	resticPart     = regexp.MustCompile(`(\d+)([ymdh])`)
)

// maxWithin is longer than any archive, and fits into a time.Duration.
const maxWithin = 100 * 366 * 24 * time.Hour

// parseRestic reads a duration such as 1y5m7d2h, with m as the given length. Years have their greatest length, so that
// nothing is deleted earlier than by restic.
func parseRestic(text string, m time.Duration) (total time.Duration, ok bool) {
	if text = strings.Join(strings.Fields(text), ""); !resticDuration.MatchString(text) {
		return 0, false
	}
	units := map[string]time.Duration{"y": 366 * 24 * time.Hour, "m": m, "d": 24 * time.Hour, "h": time.Hour}
	for _, part := range resticPart.FindAllStringSubmatch(text, -1) {
		n, _ := strconv.ParseInt(part[1], 10, 64) // if it is too large, the result is the largest number
		unit := units[part[2]]
		total = min(total+time.Duration(min(n, int64(maxWithin/unit)+1))*unit, maxWithin)
	}
	return total, true
}

// twoReadings returns what a value means if m is a minute, and if it is a month of 31 days. differ is false if there is
// only one meaning.
func twoReadings(text string) (minutes, months time.Duration, differ bool) {
	minutes, _ = parseRestic(text, time.Minute)
	months, _ = parseRestic(text, 31*24*time.Hour)
	return minutes, months, minutes != months
}

// unclear returns the error for a value with two readings.
func unclear(text string) error {
	return fmt.Errorf("--keep-within %q is not clear: m means minutes here, but months in restic", text)
}

// parseWithin reads the value of --keep-within, and refuses one that restic reads differently.
func parseWithin(text string) (time.Duration, error) {
	with := func(meant time.Duration) rerun.Line {
		value := store.PlainDuration(meant)
		return rerun.Set("--keep-within", rerun.From(&value))
	}
	if minutes, months, differ := twoReadings(text); differ {
		return 0, cli.Usage(unclear(text)).Hints(
			command.Textf("if you mean months: %s", with(months)),
			command.Textf("if you mean minutes (the last day is always kept): %s", with(minutes)))
	}
	within, err := input.ParseDuration(text)
	if err == nil {
		return within, nil
	}
	m := cli.Usagef("--keep-within %q is not a duration such as 48h or 14d", text)
	if meant, ok := parseRestic(text, time.Minute); ok {
		return 0, m.Hint("write it in days or hours: %s", with(meant))
	}
	return 0, cli.RunThis(m, rerun.Set("--keep-within", rerun.Retention))
}

// completeRunning is complete for a continuous backup, which must start with any manifest that started before. It takes
// the longer reading of an unclear --keep-within, and warns.
func (f *keepFlags) completeRunning(s *cli.Session) error {
	if _, months, differ := twoReadings(f.Within); differ {
		plain := store.PlainDuration(months)
		s.Warn(warning.Advisory(warning.Chosen, "%v. It is read as months (%s), which deletes less; write it in days or hours", unclear(f.Within), plain))
		f.Within = plain
	}
	if err := f.complete(); err != nil {
		return err
	}
	for _, name := range KeepNames {
		if s.Given(name[len("--"):]) && f.Rules.IsZero() && !f.All {
			s.Warn(warning.Advisory(warning.Chosen, "%s is no rule with this value, so nothing is deleted", name))
		}
	}
	return nil
}
