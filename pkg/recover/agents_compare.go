package recover

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
)

// AgentGap is what a restored state lacks of an agent.
type AgentGap struct {
	Agent   string `json:"agent"` // NAMESPACE/NAME
	Problem string `json:"problem"`
	// Fix says what to do once Kubernetes works. Install are the arguments of agent install for that, unless a chart or a
	// manifest does it.
	Fix     string   `json:"fix"`
	Install []string `json:"install,omitzero"`
}

// compareAgents returns what the restored state lacks. An agent that is newer there than in the latest known state is no gap.
func compareAgents(s AgentStates) (gaps []AgentGap) {
	for _, latest := range s.Latest {
		if !slices.ContainsFunc(s.Restored, latest.sameAs) {
			gaps = append(gaps, missing(latest))
		}
	}
	for _, restored := range s.Restored {
		latest := restored
		if at := slices.IndexFunc(s.Latest, restored.sameAs); at >= 0 && !s.Latest[at].Unread && !restored.Unread {
			latest = s.Latest[at]
		}
		if gap := older(restored, latest); gap.Problem != "" {
			gaps = append(gaps, gap)
		}
	}
	return gaps
}

// defaults are the settings that agent install needs no flag for.
var defaults = []string{
	"--archive-etcd main", "--every 30m", "--flush 10s", "--prove-every 24h", "--spool-max 1GiB", "--rate 0", "--agent-port 9978",
	"--keep-daily 14 --keep-within 48h", "--keep-within 48h --keep-daily 14",
}

// defaultRules are the settings to which a first agent install adds.
var defaultRules = map[string][]string{"--keep-within": {"--keep-within", "48h", "--keep-daily", "14"}}

// dropping returns the flags with which agent install ends the rules and keys that a group of settings no longer has.
func dropping(was, now []string) (flags []string) {
	if slices.Contains(now, "--keep-all") || slices.Contains(now, "--no-encryption") {
		return nil
	}
	for i, flag := range was {
		switch {
		case (flag == "--recipient" || flag == "--node-files-recipient") && !slices.Contains(now, was[i+1]):
			flags = append(flags, "--drop-recipient", was[i+1])
		case slices.Contains(now, flag):
		case flag == "--keep-all":
			flags = slices.Concat(flags, []string{"--keep-all=false"}, dropping(defaultRules["--keep-within"], now))
		case flag == "--max-size", strings.HasPrefix(flag, "--keep-"):
			flags = append(flags, flag, "0")
		}
	}
	if len(was) == 2 && was[0] == "--max-size" { // it kept all that fitted
		flags = slices.Concat(flags, dropping([]string{"--keep-all"}, now))
	}
	return flags
}

func missing(a Agent) AgentGap {
	args, needs := []string{cmp.Or(a.Place, a.Location, rerun.Location.String())}, []string(nil)
	for _, name := range slices.Sorted(maps.Keys(a.Settings)) {
		if !slices.Contains(defaults, strings.Join(a.Settings[name], " ")) {
			args = slices.Concat(args, a.Settings[name], dropping(defaultRules[name], a.Settings[name]))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(a.Secrets)) {
		needs = append(needs, a.needsSecret(name, "create Secret "+a.Namespace+"/"+name+" again if it is gone"))
	}
	if a.StoreCA {
		args, needs = append(args, "--store-ca", rerun.File.String()), append(needs, "put the store's CA in FILE")
	}
	if a.Location == "" {
		needs = append(needs, "write your archive instead of LOCATION")
	}
	return a.gap("has no backup agents"+a.label()+", so the continuous backup stops", needs, args)
}

func older(restored, latest Agent) AgentGap {
	var problems, needs, args []string
	if latest.Created < restored.Created || latest.Created == restored.Created && latest.Generation < restored.Generation {
		latest = restored
	}
	if latest.Location != restored.Location && latest.Location != "" {
		problems, args = append(problems, "another archive"), append(args, cmp.Or(latest.Place, latest.Location))
	}
	given := len(args)
	for _, name := range slices.Sorted(maps.Keys(latest.Settings)) {
		if !slices.Equal(latest.Settings[name], restored.Settings[name]) {
			args = slices.Concat(args, latest.Settings[name], dropping(restored.Settings[name], latest.Settings[name]))
		}
	}
	if latest.StoreCA && !restored.StoreCA {
		args, needs = append(args, "--store-ca", rerun.File.String()), append(needs, "put the store's CA in FILE")
	}
	if len(args) > given || latest.Signs && !restored.Signs { // install signs if the archive is signed
		problems = append(problems, "older settings")
	}
	for _, name := range slices.Sorted(maps.Keys(latest.Secrets)) {
		problem := olderSecret(restored, latest, name)
		if problem == "" {
			continue
		}
		problems, needs = append(problems, problem), append(needs, latest.needsSecret(name, "put the current keys into Secret "+latest.Namespace+"/"+name))
		if name == latest.ownSecret() && latest.Installed {
			if given == 0 && latest.Place != "" && latest.Place != latest.Location { // the new Secret may lack the server
				args = slices.Insert(args, 0, latest.Place)
			}
			args = append(args, "--copy-credentials")
		}
	}
	switch {
	case restored.LacksProgram != "":
		problems = append(problems, "a program that is no longer on "+restored.LacksProgram)
	case latest.Program != restored.Program:
		problems = append(problems, "an older program")
	}
	if len(problems) == 0 {
		return AgentGap{}
	}
	return latest.gap("has backup agents"+latest.label()+" with "+strings.Join(problems, " and ")+", so the continuous backup may not work as before", needs, args)
}

// olderSecret says what was seen of a Secret that was written after the restored state; "" if its values are the same.
func olderSecret(restored, latest Agent, name string) string {
	secret := "Secret " + latest.Namespace + "/" + name
	was, wasRead := restored.Checksums[name]
	is, isRead := latest.Checksums[name]
	switch _, used := restored.Secrets[name]; {
	case latest.Secrets[name] <= restored.Secrets[name], wasRead && isRead && was == is:
		return ""
	case !used:
		return "no use of " + secret
	case restored.Secrets[name] == 0:
		return "no " + secret
	case wasRead && isRead:
		return "older values in " + secret
	}
	return "an earlier version of " + secret + " (its values can't be compared)"
}

// needsSecret returns what a user has to do for a Secret before the agents are installed.
func (a Agent) needsSecret(name, otherwise string) string {
	if name == a.ownSecret() && a.Installed {
		return "set the store's keys in your environment"
	}
	return otherwise
}

// label names the agent, unless it is the usual one.
func (a Agent) label() string {
	if a.Name == usualName && a.Namespace == usualNamespace {
		return ""
	}
	return " " + a.Namespace + "/" + a.Name
}

// gap completes a problem. needs are the steps before agent install, and args its arguments.
func (a Agent) gap(problem string, needs, args []string) AgentGap {
	g := AgentGap{Agent: a.Namespace + "/" + a.Name, Problem: "the restored state " + problem}
	last := "apply their Helm chart or manifest again"
	if a.Installed || a.Unread {
		last, g.Install = "run this with your kubeconfig", append([]string{}, args...)
		if a.Name != usualName {
			g.Install = append(g.Install, "--agent-name", a.Name)
		}
		if a.Namespace != usualNamespace {
			g.Install = append(g.Install, "--agent-namespace", a.Namespace)
		}
		if etcd := a.Settings["--archive-etcd"]; len(etcd) == 2 && etcd[1] == "events" {
			g.Install = append(g.Install, "--etcd", etcd[1])
		}
	}
	if len(needs) > 0 {
		last = strings.Join(needs, ", ") + ", and " + last
	}
	g.Fix = "once Kubernetes works, " + last
	return g
}
