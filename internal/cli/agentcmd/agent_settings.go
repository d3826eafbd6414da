package agentcmd

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/internal/cli"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cli/backupcmd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
)

// keptFlags are the flags that install takes from the installed agent, unless the user gives one of the same group.
var keptFlags = [][]string{
	{"--archive-name"}, {"--archive-etcd"}, {"--every"}, {"--flush"}, {"--prove-every"}, {"--spool-max"}, {"--rate"}, {"--metrics"}, {"--agent-port"},
	{"--recipient", "--no-encryption"},
	append([]string{"--keep-all"}, backupcmd.KeepNames...),
}

// settle completes the options from the installed agent, the environment and the defaults, in that order.
func (o *installOptions) settle(site *agentSite) error {
	if template := site.installed.Template(); template != nil {
		if err := o.keepSettings(site.installed, template.Spec); err != nil {
			return err
		}
	}
	if !o.flags.Changed("agent-port") {
		o.port = site.freePort
	}
	if err := o.completeAgent(); err != nil {
		return err
	}
	if err := o.checkDefrag(o.flags); err != nil {
		return err
	}
	var off []cli.Mode
	if !o.defrag {
		off = append(off, withCronJob)
	}
	if o.place.Scheme() == "" {
		off = append(off, withBucket)
	}
	if o.NoEncryption {
		off = append(off, withEncryption)
	}
	if err := o.Leave(off...); err != nil {
		return err
	}
	return o.chooseKey()
}

// keepSettings fills in what the user has left out from an installed agent.
func (o *installOptions) keepSettings(installed agent.Installed, pod corev1.PodSpec) error {
	for _, group := range keptFlags {
		if err := o.keepFlags(pod, group); err != nil {
			return err
		}
	}
	was := installed.Options()
	o.Location = cmp.Or(o.Location, agent.Flag(pod, "--archive"))
	if o.envFrom == "" && o.serviceAccount == "" && !o.copyCredentials && strings.Contains(o.Location, "://") {
		o.envFrom, o.serviceAccount = was.EnvFrom, was.ServiceAccount
	}
	o.signFrom = cmp.Or(o.signFrom, was.SignKey)
	if o.node == "" && was.Folder == "" { // for a folder, it is checked again whether the nodes share it
		o.node = was.Node
	}
	if installed.Defrag == nil || o.flags.Changed("defrag") && !o.defrag {
		return nil
	}
	o.defrag = true
	if !o.flags.Changed("schedule") {
		o.schedule = installed.Defrag.Spec.Schedule
	}
	for _, f := range forwardedFlags {
		if err := o.keepFlags(installed.Defrag.Spec.JobTemplate.Spec.Template.Spec, []string{"--" + f.name}); err != nil {
			return err
		}
	}
	return nil
}

// replacedSettings returns the flags of the installed agent that the new one doesn't have with the same values.
func replacedSettings(installed agent.Installed, next agent.Options) (flags []string) {
	was := installed.Template()
	if was == nil {
		return nil
	}
	pod := agent.DaemonSet(next).Spec.Template.Spec
	for _, name := range slices.Concat([]string{"--archive", "--node-files-recipient"}, slices.Concat(keptFlags...)) {
		if name == "--no-encryption" || name == "--keep-all" { // they have no value, and losing them shows in the plan
			continue
		}
		for _, value := range agent.Flags(was.Spec, name) {
			if !slices.Contains(agent.Flags(pod, name), value) {
				flags = append(flags, name+" "+cli.WithoutPassword(value))
			}
		}
	}
	return flags
}

// keepFlags sets a group of flags as a pod has them, unless the user has given one of them.
func (o *installOptions) keepFlags(pod corev1.PodSpec, group []string) error {
	if slices.ContainsFunc(group, func(name string) bool { return o.flags.Changed(name[2:]) }) {
		return nil
	}
	for _, name := range group {
		values := agent.Flags(pod, name)
		if o.flags.Lookup(name[2:]).Value.Type() == "bool" {
			values = []string{strconv.FormatBool(slices.ContainsFunc(pod.Containers, func(c corev1.Container) bool { return slices.Contains(c.Args, name) }))}
		}
		for _, value := range values {
			if err := o.flags.Set(name[2:], value); err != nil {
				return fmt.Errorf("read the settings of the installed agent: %w", err)
			}
		}
	}
	return nil
}
