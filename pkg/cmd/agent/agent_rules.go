package agent

import (
	"fmt"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	backupcmd "github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// defaultRules are what agents keep unless the user sets these flags to 0.
var defaultRules = map[string]string{"--keep-within": "48h", "--keep-daily": "14"}

// completeRules adds the given rules to those of the installed agents, or else to the defaults. A rule ends only with the
// value 0. installed is empty if there are no agents.
func (o *agentOptions) completeRules(installed corev1.PodSpec) error {
	if o.Keep.All {
		return nil
	}
	had := map[string]string{}
	for _, name := range backupcmd.KeepNames {
		for _, value := range agent.Flags(installed, name) {
			had[name] = value
		}
	}
	o.dropLoweredRules(installed)
	_, hadLimit := had["--max-size"]
	hadAll, hadOnlyLimit := hasSwitch(installed, "--keep-all"), hadLimit && len(had) == 1
	counts := o.Keep.Rules != store.Keep{MaxSize: o.Keep.Rules.MaxSize} // a size limit alone keeps all that fits
	switch {
	case slices.Contains(o.Keep.Drop, store.KeepAll):
	case hadAll && o.Keep.Rules.IsZero():
		o.Keep.All = true
		return nil
	case hadAll, hadOnlyLimit && counts:
		return cli.Usagef("the installed agents keep all backups, and would delete some with this rule").Hint(
			"to let them delete the backups that no rule keeps, add --keep-all=false")
	}
	if err := o.addRules(had); err != nil {
		return err
	}
	onlyLimit := !counts && (hadLimit || o.Keep.Rules.MaxSize > 0)
	if (len(had) == 0 || hadOnlyLimit) && !onlyLimit {
		if err := o.addRules(defaultRules); err != nil {
			return err
		}
	}
	return o.dropZeroRules()
}

// dropEndedRules ends a rule in the archive's record too, if the user has set it to 0.
func (o *agentOptions) dropEndedRules() {
	given := store.Rules{Keep: o.Keep.Rules, All: o.Keep.All}
	for _, name := range store.RuleNames() {
		if o.flags.Changed(string(name)) && !given.Has(name) {
			o.Keep.AddDrop(name)
		}
	}
}

// dropLoweredRules lets the archive's record follow, if the user lowers a rule of the installed agents or limits their size. Where
// there are none, the archive's rules take --drop-rule.
func (o *agentOptions) dropLoweredRules(installed corev1.PodSpec) {
	if agent.Flag(installed, "--archive") == "" || !o.keepsArchive(installed) {
		return
	}
	var was store.Keep
	for name, count := range map[store.RuleName]*int{
		store.KeepLast: &was.Last, store.KeepHourly: &was.Hourly, store.KeepDaily: &was.Daily, store.KeepWeekly: &was.Weekly, store.KeepMonthly: &was.Monthly,
	} {
		*count, _ = strconv.Atoi(agent.Flag(installed, "--"+string(name))) // 0 if it is not set
	}
	was.Within, _ = input.ParseDuration(agent.Flag(installed, "--keep-within"))
	was.MaxSize, _ = input.ParseBytes(agent.Flag(installed, "--max-size"))
	for _, name := range store.RulesOf(was, hasSwitch(installed, "--keep-all")).Beyond(store.Rules{Keep: o.Keep.Rules}) {
		if o.flags.Changed(string(name)) {
			o.Keep.AddDrop(name)
		}
	}
}

// addRules sets the rules that the user has not given. They don't count as given, so hints repeat only what was typed.
func (o *agentOptions) addRules(rules map[string]string) error {
	for name, value := range rules {
		if flag := o.flags.Lookup(name[2:]); !flag.Changed && !slices.Contains(o.Keep.Drop, store.RuleName(name[2:])) {
			if err := flag.Value.Set(value); err != nil {
				return fmt.Errorf("read the settings of the installed agent: %w", err)
			}
		}
	}
	return o.CompleteSchedule()
}

// dropZeroRules keeps rules with the value 0 out of the agents' arguments.
func (o *agentOptions) dropZeroRules() error {
	if o.Keep.Rules.IsZero() {
		return cli.Usagef("no rule is left that says which backups to keep").Hint("to keep all of them: %s", rerun.Add("--keep-all").Without(backupcmd.KeepNames...))
	}
	if o.Keep.Rules.Within == 0 {
		o.Keep.Within = ""
	}
	if o.Keep.Rules.MaxSize == 0 {
		return o.flags.Lookup("max-size").Value.Set("")
	}
	return nil
}

// hasSwitch reports whether an agent's pod has a flag that takes no value.
func hasSwitch(pod corev1.PodSpec, name string) bool {
	return slices.ContainsFunc(pod.Containers, func(c corev1.Container) bool { return slices.Contains(c.Args, name) })
}
