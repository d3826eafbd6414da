package agent

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// viewChanges shows each setting that changes, with its old and its new value.
func viewChanges(s *render.Screen, changes []agent.Change) {
	if len(changes) == 0 {
		s.Fact("changes", "no setting")
		return
	}
	label := "changes"
	for _, c := range changes {
		for _, line := range changeLines(s, c) {
			s.Fact(label, string(c.Setting)+": "+line)
			label = ""
		}
	}
}

// changeLines returns one line for a setting with one value, and for a list a line for each value that comes or goes.
func changeLines(s *render.Screen, c agent.Change) (lines []string) {
	if slices.Contains([]agent.Setting{agent.RecipientSetting, agent.FilesKeySetting, agent.HostPathsSetting}, c.Setting) {
		for _, value := range c.New {
			if !slices.Contains(c.Old, value) {
				lines = append(lines, "adds "+value)
			}
		}
		for _, value := range c.Old {
			if !slices.Contains(c.New, value) {
				lines = append(lines, "drops "+value)
			}
		}
		return lines
	}
	was, next := cmp.Or(strings.Join(c.Old, ", "), "none"), cmp.Or(strings.Join(c.New, ", "), "none")
	if c.Setting == agent.ImageSetting && imageText(s, was) != imageText(s, next) {
		was, next = imageText(s, was), imageText(s, next)
	}
	return []string{next + " (was " + was + ")"}
}

// viewUpdate shows what follows from the changes, and what else install writes: key files, Secrets, and files on the nodes.
func (o *installOptions) viewUpdate(s *render.Screen, site *agentSite, p *agent.Plan) {
	otherKeys := p.Changed(agent.RecipientSetting) || p.Changed(agent.PlainSetting)
	if otherKeys || len(o.key.changes()) > 0 {
		o.viewArchiveKey(s)
	}
	if o.signing.create || o.signing.writer() != site.installed.Options().Writer {
		o.signing.view(s, o.sign)
	}
	if p.Changed(agent.StoreFilesSetting) {
		o.viewFiles(s, site.cluster)
	}
	if p.Secret != "" && o.envFrom == "" {
		viewCopiedLogin(s, p)
	}
	way := storeWay{cas: o.way.cas}
	if o.flags.Changed("copy-proxy") {
		way.proxy = cmp.Or(o.way.proxy, "none")
	}
	way.view(s)
	if p.Changed(agent.HeartbeatSetting) || !o.Heartbeat.Address.IsZero() {
		o.viewHeartbeatPlan(s, site.installed, p)
	}
	o.viewAgents(s, p)
	o.viewPrivilegedPods(s, site, p)
	if p.Changed(agent.ImageSetting) && o.fallback != "" {
		s.Fact("image", o.fallback)
	}
}
