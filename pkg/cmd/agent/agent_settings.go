package agent

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
)

// keptFlags are the flags with one value that install takes from the installed agent, unless the user gives them.
var keptFlags = []string{"--archive-name", "--archive-etcd", "--every", "--flush", "--prove-every", "--spool-max", "--rate", "--metrics", "--agent-port"}

// settle completes the options from the installed agent, the environment and the defaults, in that order.
func (o *installOptions) settle(site *agentSite) error {
	var pod corev1.PodSpec
	if template := site.installed.Template(); template != nil {
		pod = template.Spec
		if err := o.keepSettings(site.installed, pod); err != nil {
			return err
		}
	}
	if err := o.keepRecipients(pod); err != nil {
		return err
	}
	if !o.flags.Changed("agent-port") {
		o.port = site.freePort
	}
	if err := o.completeAgent(); err != nil {
		return err
	}
	if err := o.completeRules(pod); err != nil {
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
	if err := o.chooseKey(); err != nil {
		return err
	}
	o.key.noteChange(agent.Flags(pod, "--recipient"), keysOf(o.Recipients))
	return nil
}

// keepSettings fills in what the user has left out from an installed agent.
func (o *installOptions) keepSettings(installed agent.Installed, pod corev1.PodSpec) error {
	for _, name := range keptFlags {
		if err := o.keepFlag(pod, name); err != nil {
			return err
		}
	}
	was := installed.Options()
	o.installedUID = agent.Flag(pod, "--cluster-uid")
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
		if err := o.keepFlag(installed.Defrag.Spec.JobTemplate.Spec.Template.Spec, "--"+f.name); err != nil {
			return err
		}
	}
	return nil
}

// keepFlag sets a flag as a pod has it, unless the user has given it.
func (o *agentOptions) keepFlag(pod corev1.PodSpec, name string) error {
	if o.flags.Changed(name[2:]) {
		return nil
	}
	values := agent.Flags(pod, name)
	if o.flags.Lookup(name[2:]).Value.Type() == "bool" {
		values = []string{strconv.FormatBool(hasSwitch(pod, name))}
	}
	for _, value := range values {
		if err := o.flags.Set(name[2:], value); err != nil {
			return fmt.Errorf("read the settings of the installed agent: %w", err)
		}
	}
	return nil
}
