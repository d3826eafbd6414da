package rollout

import (
	"maps"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// newestRelease is the newest minor version of etcd that kubeadm installs.
const newestRelease tune.Minor = 7

// Obsolete returns the flags that a known version of etcd doesn't start with. kubeadm passes what its configuration has to
// every version. The level is critical if that version is released.
func Obsolete(flags Flags) []tune.Removal { return tune.Lint(flags.settings(), newestRelease) }

// lasting returns the flags without those that are [Obsolete].
func lasting(flags Flags) Flags {
	flags = maps.Clone(flags)
	for _, r := range Obsolete(flags) {
		delete(flags, r.Flag)
	}
	return flags
}

func (f Flags) settings() tune.Settings {
	settings := tune.Settings{}
	for name, value := range f {
		if value != "" {
			settings[name] = tune.Setting{Value: value, From: tune.FromFlag}
		}
	}
	return settings
}

// Risks returns what tune and health would warn of because of the goal. It has no rules of its own.
func Risks(nodes []*Node, o etcd.Overview, goal Flags) (risks []warning.Warning) {
	for _, n := range nodes {
		pod, err := parsePod(n.Manifest)
		if err != nil { // it was refused before
			continue
		}
		before, after := Flags(discover.EtcdFlags(commandLine(pod))), Flags{}
		maps.Copy(after, before)
		maps.Copy(after, goal)
		found := tuneRisks(n.Member, o, after, goal)
		known := accessRisks(before)
		for _, risk := range accessRisks(after) {
			if !risk.In(known) {
				found = append(found, risk)
			}
		}
		for _, risk := range found {
			if !risk.In(risks) {
				risks = append(risks, risk)
			}
		}
	}
	return risks
}

// tuneRisks judges the goal's flags on a member that has all of flags.
func tuneRisks(name string, o etcd.Overview, flags, goal Flags) (risks []warning.Warning) {
	member := tune.Member{Name: name, Settings: flags.settings()}
	for _, m := range o.Members {
		if m.Status != nil && m.Name == name {
			member.Version = m.Status.Version
		}
	}
	for _, item := range tune.Advise(tune.Facts{Members: []tune.Member{member}}, tune.Options{}).Items {
		if goal.has(item.Flag) && (item.Level == tune.LevelWarning || item.Level == tune.LevelCritical) {
			risks = append(risks, warning.Advisory(warning.Cost, "tune will rate %s as %s: %s", Flags{item.Flag: goal[item.Flag]}.Describe(), item.Level, item.Reason))
		}
	}
	return risks
}

// accessRisks runs health's check of who may connect.
func accessRisks(flags Flags) (risks []warning.Warning) {
	const access = "H46"
	checks := slices.DeleteFunc(health.Checks(), func(c health.Check) bool { return c.ID != access })
	member := health.Member{View: etcd.MemberView{Name: "each member"}, Settings: health.Known(map[string]string(flags))}
	for _, r := range health.Judge(&health.Facts{Members: []health.Member{member}}, checks, health.DefaultLimits()).Results {
		if !r.Level.AtLeast(health.Warning) {
			continue
		}
		for _, finding := range append([]string{r.Summary}, r.Evidence...) {
			risks = append(risks, warning.Advisory(warning.Cost, "health will report: %s", finding))
		}
	}
	return risks
}
