package backupcmd

import (
	"time"

	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/internal/archive/timely"
	"github.com/kubectl-etcd/kubectl-etcd/internal/base/input"
	"github.com/kubectl-etcd/kubectl-etcd/internal/base/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cli"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cli/views"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

const lateHelp = `The exit code is 3 if the backup is late by its own interval, and 5 if it
is damaged. For an archive that you no longer write to, add --late-after never.`

// verdict is the worst that backups or verify has found. It is in their JSON, and decides their exit code. It may also be
// a [timely.State].
type verdict string

const (
	verdictOK                = verdict(timely.OnTime)
	verdictNoRebuild verdict = "noRebuild"
	verdictDamaged   verdict = "damaged"
	verdictFailed    verdict = "failed" // something could not be checked
)

func (v verdict) exit() error {
	switch v {
	case verdictOK:
		return nil
	case verdictDamaged:
		return cli.ExitWith(cli.ExitDamaged)
	case verdictFailed:
		return cli.ExitWith(cli.ExitError)
	}
	return cli.ExitWith(cli.ExitFindings)
}

// outcome is the result for a whole archive or folder. Freshness says only whether it is late, also if it is damaged.
type outcome struct {
	Verdict   verdict   `json:"verdict"`
	Freshness freshness `json:"freshness,omitzero"`
}

// freshness is zero if it was not judged.
type freshness struct{ timely.Verdict }

func (f freshness) isFinding() bool { return f.State != "" && f.State != timely.OnTime }

// lateFlag is --late-after.
type lateFlag struct {
	lateAfter string
	limits    timely.Limits
}

const never = "never"

func (f *lateFlag) addLate(flags *pflag.FlagSet) {
	flags.StringVar(&f.lateAfter, "late-after", "", "count the backup as late after this `TIME`, or never (default by its own interval)")
}

func (f *lateFlag) parseLate() error {
	f.limits = timely.Default()
	if f.lateAfter == "" || f.lateAfter == never {
		return nil
	}
	age, err := input.ParseDuration(f.lateAfter)
	if err != nil || age <= 0 {
		return cli.RunThis(cli.Usagef("--late-after %q is not valid: use a time such as 26h, or never", f.lateAfter), rerun.Set("--late-after", rerun.Duration))
	}
	f.limits = timely.Limits{Age: age, CriticalAge: age, ByAge: true}
	return nil
}

// outcomeOf judges a backup's age alone.
func (f *lateFlag) outcomeOf(b timely.Backup, now time.Time) outcome {
	v := f.limits.Judge(b, now)
	if f.lateAfter == never && v.State != timely.Missing {
		return outcome{Verdict: verdictOK}
	}
	return outcome{Verdict: verdict(v.State), Freshness: freshness{v}}
}

// viewFreshness ends a view if the backup is not on time. ofAgent means that an agent writes it, or did.
func viewFreshness(s *render.Screen, o outcome, flags command.Flags, ofAgent bool) {
	if !o.Freshness.isFinding() {
		return
	}
	const retired = "if it was stopped on purpose, add --late-after never"
	word, fix := string(o.Freshness.State), command.Textf("check this machine's clock, and start the backup's job or writer again; "+retired)
	switch {
	case o.Freshness.State == timely.WrongClock:
		word, fix = "wrong clock", command.Textf("set the clocks of this machine and of the one that takes the backups: timedatectl set-ntp true")
	case ofAgent:
		fix = command.Textf("see why the agents store nothing: %s; "+retired, command.New(command.Kubernetes, "agent", "status"))
	case o.Freshness.State == timely.Missing:
		fix = command.Textf("take a first backup: %s", cli.TakeBase)
	}
	s.Line()
	s.Say(2, s.State(word, render.Bad), render.Cell{Text: ": " + views.Lateness(o.Freshness.Verdict), Tone: render.Strong})
	views.Fix(s, fix.With(flags))
}
