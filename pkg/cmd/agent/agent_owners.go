package agent

import (
	"fmt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// respectGitOps refuses to change an agent that a tool would change back. With --overrule owner, it returns a warning instead.
func (o *agentOptions) respectGitOps(i agent.Installed) (warnings []warning.Warning, err error) {
	tool := registry.GitOpsManager(i.Meta())
	switch {
	case tool == "":
		return nil, nil
	case o.force:
		return []warning.Warning{warning.Advisory(warning.Cost, "%s has applied the agent, and undoes this change if it still manages it", tool)}, nil
	}
	return nil, command.WithHints(fmt.Errorf("%s manages the agent %s/%s, and would undo this change", tool, i.Namespace, i.Name),
		command.Textf("change or remove the agent in the repository that %s reads", tool),
		command.Textf("if %s no longer manages it: %s", tool, rerun.Overrule(rerun.Owner)))
}

const replacesNodes = "Cluster API replaces the control plane nodes at each upgrade"

// respectClusterAPI refuses a first copy of the program to nodes that get replaced, and warns of what else would end
// the backup with them.
func (o *installOptions) respectClusterAPI(site *agentSite, pods agent.Options) error {
	switch {
	case !site.nodes.Replaced:
		return nil
	case pods.Image == "" && !o.force && site.installed.Options().Program == "":
		return command.WithHints(fmt.Errorf("%s, and the backup would stop then: new nodes have no copy of this program", replacesNodes),
			command.Textf("use an image that contains kubectl-etcd: %s", rerun.Set("--image", rerun.Image).Without("--program")),
			command.Textf("or copy it anyway, and install again after each upgrade: %s", rerun.Overrule(rerun.Owner)))
	case pods.Image == "":
		site.warnings = append(site.warnings, warning.Advisory(warning.Cost,
			"%s, and new nodes have no copy of this program: run this again after each upgrade, or use --image",
			replacesNodes))
	}
	if pods.Node != "" || pods.Folder != "" {
		site.warnings = append(site.warnings, warning.Advisory(warning.Cost,
			"%s: an agent that is tied to one node ends then, and a folder on that node's own disk is lost",
			replacesNodes))
	}
	return nil
}
