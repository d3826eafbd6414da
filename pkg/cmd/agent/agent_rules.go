package agent

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	backupcmd "github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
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
	_, hadLimit := had["--max-size"]
	hadAll, hadOnlyLimit := hasSwitch(installed, "--keep-all"), hadLimit && len(had) == 1
	counts := o.Keep.Rules != store.Keep{MaxSize: o.Keep.Rules.MaxSize} // a size limit alone keeps all that fits
	switch {
	case o.flags.Changed("keep-all"):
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

// addRules sets the rules that the user has not given. They don't count as given, so hints repeat only what was typed.
func (o *agentOptions) addRules(rules map[string]string) error {
	for name, value := range rules {
		if flag := o.flags.Lookup(name[2:]); !flag.Changed {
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
