package backup

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// keepFlags are the retention rules.
type keepFlags struct {
	Within  string
	maxSize string
	All     bool
	Rules   store.Keep
	// Drop are the archive's rules that take the values of these.
	Drop      []store.RuleName
	dropNames []string
	pruner    store.RepeatedPruner
}

// KeepNames are the flags that say what to keep, except --keep-all.
var KeepNames = []string{"--keep-last", "--keep-within", "--keep-hourly", "--keep-daily", "--keep-weekly", "--keep-monthly", "--max-size"}

func (f *keepFlags) add(flags *pflag.FlagSet) {
	flags.IntVar(&f.Rules.Last, "keep-last", 0, "keep the last `N` full backups, and every change since")
	flags.StringVar(&f.Within, "keep-within", "", "keep every change for this `TIME`, such as 48h or 14d")
	flags.IntVar(&f.Rules.Hourly, "keep-hourly", 0, "keep one full backup per hour, for `N` hours")
	flags.IntVar(&f.Rules.Daily, "keep-daily", 0, "keep one full backup per day, for `N` days")
	flags.IntVar(&f.Rules.Weekly, "keep-weekly", 0, "keep one full backup per week, for `N` weeks")
	flags.IntVar(&f.Rules.Monthly, "keep-monthly", 0, "keep one full backup per month, for `N` months")
	flags.StringVar(&f.maxSize, "max-size", "", "delete the oldest backups once they exceed this `SIZE`, such as 100GiB")
	flags.StringSliceVar(&f.dropNames, "drop-rule", nil, "let the value given here, or none, replace this `RULE` of the archive, such as keep-monthly")
}

// complete parses the rules, and refuses values that are not clear.
func (f *keepFlags) complete() (err error) {
	if f.Within != "" {
		if f.Rules.Within, err = parseWithin(f.Within); err != nil {
			return err
		}
	}
	if f.maxSize != "" {
		if f.Rules.MaxSize, err = input.ParseBytes(f.maxSize); err != nil {
			return cli.Usagef("--max-size: %w", err).Hint("run this: %s", rerun.Set("--max-size", rerun.Size))
		}
	}
	for _, n := range []int{f.Rules.Last, f.Rules.Hourly, f.Rules.Daily, f.Rules.Weekly, f.Rules.Monthly, int(f.Rules.Within)} {
		if n < 0 {
			return cli.Usagef("a --keep flag can't be negative: use 0 or more").Hint("run this: %s", rerun.Set("--keep-within", rerun.Retention).Set("--keep-daily", rerun.Number).Without(KeepNames...))
		}
	}
	for _, typed := range f.dropNames {
		name := store.RuleName(strings.TrimLeft(strings.TrimSpace(typed), "-"))
		if !slices.Contains(store.RuleNames(), name) {
			return cli.Usagef("--drop-rule %q is no retention rule: use %s", typed, store.JoinRules(store.RuleNames())).Hint(
				"correct it, and run this again: %s", rerun.Same())
		}
		f.AddDrop(name)
	}
	if f.All && !f.Rules.IsZero() {
		return cli.AgainWithout(cli.Usagef("--keep-all keeps everything: leave out the other --keep flags and --max-size"), KeepNames...)
	}
	return nil
}

// AddDrop lets a rule of the archive take the value of these rules.
func (f *keepFlags) AddDrop(name store.RuleName) {
	if !slices.Contains(f.Drop, name) {
		f.Drop = append(f.Drop, name)
	}
}

// settings returns the rules for the archive's record.
func (f *keepFlags) settings() store.Settings {
	return store.Settings{Rules: store.RulesOf(f.Rules, f.All), DropRules: f.Drop}
}

// Args returns the rules as flags.
func (f *keepFlags) Args() (list []string) {
	for _, one := range []struct {
		name  string
		value int
	}{
		{"--keep-last", f.Rules.Last}, {"--keep-hourly", f.Rules.Hourly}, {"--keep-daily", f.Rules.Daily},
		{"--keep-weekly", f.Rules.Weekly}, {"--keep-monthly", f.Rules.Monthly},
	} {
		if one.value > 0 {
			list = append(list, one.name, strconv.Itoa(one.value))
		}
	}
	for _, one := range [][2]string{{"--keep-within", f.Within}, {"--max-size", f.maxSize}} {
		if one[1] != "" {
			list = append(list, one[0], one[1])
		}
	}
	if f.All {
		list = append(list, "--keep-all")
	}
	if len(f.Drop) > 0 {
		list = append(list, "--drop-rule", store.JoinRules(f.Drop))
	}
	return list
}

// errSigned keeps full backups from unverified writers from counting when old
// ones are deleted.
var errSigned = errors.New("this archive is signed: use --trusted-writer with prune, and --sign-key with backup")

// withSignedHint turns the refusal to prune a signed archive into a usage error.
func withSignedHint(err error) error {
	if signed, ok := errors.AsType[*store.SignedError](err); ok {
		return cli.Usagef("full backup %d in timeline %s: %w", signed.Base.Revision, signed.Timeline, errSigned).Hints(hint.PassWriter)
	}
	return err
}

// apply deletes old backups without asking, after a full backup.
func (f *keepFlags) apply(ctx context.Context, a *store.Archive, now time.Time, done func(*store.Pruning)) error {
	return withSignedHint(f.pruner.Prune(ctx, a, f.Rules, now, done))
}
