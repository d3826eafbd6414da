package backup

import (
	"time"

	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

const lateHelp = `The exit code is 5 if backups are damaged or lost, and 3 for any other
finding, such as a backup that is late by its own interval. For an archive that you no longer write to, add --late-after never.`

// exitFor returns the exit of backups, verify or copy.
func exitFor(v verdict.Code) error {
	switch v {
	case verdict.OK:
		return nil
	case verdict.Lost, verdict.Damaged, verdict.NotVerified:
		return cli.ExitWith(cli.ExitDamaged)
	case verdict.Failed:
		return cli.ExitWith(cli.ExitError)
	}
	return cli.ExitWith(cli.ExitFindings)
}

// outcome is the result for a whole archive or folder. Freshness says only whether it is late, also if it is damaged.
type outcome struct {
	Verdict   verdict.Code      `json:"verdict,omitempty"`
	Depth     verdict.Depth     `json:"depth,omitempty"`
	Findings  []verdict.Finding `json:"findings,omitempty"`
	Freshness freshness         `json:"freshness,omitzero"`
}

// freshness is zero if it was not judged.
type freshness struct{ store.Freshness }

func (f freshness) isFinding() bool { return f.State != "" && f.State != store.BackupOnTime }

// lateFlag is --late-after.
type lateFlag struct {
	lateAfter string
	limits    store.LateLimits
}

const never = "never"

func (f *lateFlag) addLate(flags *pflag.FlagSet) {
	flags.StringVar(&f.lateAfter, "late-after", "", "count the backup as late after this `TIME`, or never (default by its own interval)")
}

func (f *lateFlag) parseLate() error {
	f.limits = store.DefaultLateLimits()
	if f.lateAfter == "" || f.lateAfter == never {
		return nil
	}
	age, err := input.ParseDuration(f.lateAfter)
	if err != nil || age <= 0 {
		return cli.RunThis(cli.Usagef("--late-after %q is not valid: use a time such as 26h, or never", f.lateAfter), rerun.Set("--late-after", rerun.Duration))
	}
	f.limits = store.LateLimits{Age: age, CriticalAge: age, ByAge: true}
	return nil
}

// freshnessOf judges a backup's age. It is zero with --late-after never, unless there is no backup.
func (f *lateFlag) freshnessOf(b store.Backup, now time.Time) store.Freshness {
	v := f.limits.Judge(b, now)
	if f.lateAfter == never && v.State != store.BackupMissing {
		return store.Freshness{}
	}
	return v
}

// freshnessIn is freshnessOf for an archive. A bucket as it was has no later backups, so it is late only by --late-after.
func (f *lateFlag) freshnessIn(a *store.Archive, b store.Backup, now time.Time) store.Freshness {
	if f.lateAfter == "" && !a.AsOf().IsZero() {
		return (&lateFlag{lateAfter: never, limits: f.limits}).freshnessOf(b, now)
	}
	return f.freshnessOf(b, now)
}

// outcomeOf judges snapshots, of which only the age is known.
func (f *lateFlag) outcomeOf(b store.Backup, now time.Time) outcome {
	return judge(verdict.Facts{Freshness: f.freshnessOf(b, now)})
}

func judge(facts verdict.Facts) outcome {
	v := verdict.Judge(facts)
	return outcome{Verdict: v.Code, Depth: v.Depth, Findings: v.Findings, Freshness: freshness{facts.Freshness}}
}

// view ends a screen with the findings: the worst as the result, with the only next step. It shows nothing if there are none.
// ofAgent means that an agent writes the backup, or did.
func (o outcome) view(s *render.Screen, flags command.Flags, ofAgent bool) {
	if len(o.Findings) == 0 {
		return
	}
	worst := o.Findings[0]
	if worst.Code != verdict.Lost || s.Wide { // the rest follows from a loss
		viewFindings(s, o.Findings[1:])
	}
	s.Result(toneOf(worst), cli.VerdictWord(worst.Code), worst.Text)
	cli.ViewFix(s, fixOf(worst, ofAgent).With(flags))
}

func viewFindings(s *render.Screen, findings []verdict.Finding) {
	for _, f := range findings {
		s.Finding(toneOf(f), cli.VerdictWord(f.Code), f.Text)
	}
}

func toneOf(f verdict.Finding) render.Tone {
	if f.Minor {
		return render.Warn
	}
	return render.Bad
}

// fixOf returns the next step for a finding.
func fixOf(f verdict.Finding, ofAgent bool) command.Text {
	const retired = "if it was stopped on purpose, add --late-after never"
	stopped := f.Code == verdict.Late || f.Code == verdict.Missing
	switch {
	case f.Code == verdict.WrongClock:
		return command.Textf("set the clocks of this machine and of the one that takes the backups: timedatectl set-ntp true")
	case !stopped:
		return f.Fix
	case ofAgent:
		return command.Textf("see why the agents store nothing: %s; "+retired, command.New(command.Kubernetes, "agent", "status"))
	case f.Code == verdict.Missing:
		return command.Textf("take a first backup: %s", hint.TakeBase)
	}
	return command.Textf("check this machine's clock, and start the backup's job or writer again; " + retired)
}
