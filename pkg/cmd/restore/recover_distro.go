package restore

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// admit refuses a cluster that Kubernetes shows to be out of a recovery's reach. Otherwise it leaves in Pods the nodes to
// visit.
func (o *recoverOptions) admit(c *discover.Cluster) error {
	system := collect.SystemOf(*c)
	if !system.Known() {
		return ownersWay(recover.CheckOwner(&c.Owner, o.OverrideOwner), cli.OverrideHint)
	}
	o.machines = collect.Machines(*c, system, etcd.Overview{})
	outside := slices.ContainsFunc(c.Pods, func(member discover.Pod) bool { return member.Node == "" })
	switch {
	case !system.Recovers():
		return &node.ByHandError{System: system, Err: cli.ManagedBy(*c, "restore")}
	case system.Plain() && outside && len(c.Pods)-len(o.Lost) > len(c.ClientNodes):
		return &node.ByHandError{System: system, Err: fmt.Errorf("%w: etcd has members on hosts that are no control plane nodes", recover.ErrRefused)}
	case system.Plain(): // the API servers may know the members by other addresses
		c.Pods = c.ClientNodes
	case len(o.ssh) == 0:
		return command.WithHint(fmt.Errorf("%w: pods can't be used on k3s, because stopping it also stops the kubelet that reaches them", recover.ErrRefused),
			"reach the servers by SSH, with a login such as root@{node}: %s", rerun.Set("--ssh", rerun.Login))
	}
	return nil
}

// explainByHand prints the distribution's own steps, or names the command that does, if err says that a recovery can't
// do them.
func (o *recoverOptions) explainByHand(err error) error {
	byHand, ok := errors.AsType[*node.ByHandError](err)
	if !ok {
		return err
	}
	system, backup := byHand.System, o.backupArgs()
	switch {
	case o.onlyLooks || o.Back:
		return command.WithHint(err, "no recovery can have run there; to see what works: %s", hint.SeeStatus)
	case backup == nil && (system.ID == distro.K0s || system.Manager.Managed):
		return command.WithHints(err, command.Textf("%s", system.Owner().Restore),
			command.Textf("for the steps with a snapshot of etcd, name it: %s", rerun.Set("--from-file", rerun.File)))
	case backup == nil:
		return command.WithHint(err, "for the exact steps, name a snapshot: %s", rerun.Set("--from-file", rerun.File))
	case !system.Known() || system.Plain():
		makeDirs := slices.Concat([]string{"restore"}, backup, []string{"--out-dir", "restored"}, o.KubeFlags())
		return command.WithHint(err, "make a data directory for each member, and get the exact steps: %s", command.New(command.Nothing, makeDirs...))
	}
	screen := o.PlanScreen()
	cli.ViewSteps(screen, "to let "+system.Name()+" restore it, in this order:",
		ownersSteps(system, o.machines, backup, restore.SafeBump(o.source.now()), o.source.now()))
	if err := screen.Flush(); err != nil {
		return err
	}
	if system.Rancher() && len(o.machines) == 0 && !system.Manager.Managed { // only Kubernetes would have shown it
		return command.WithHint(err, "follow the steps above; if Rancher or Cluster API has made these servers, pause the cluster there first")
	}
	return command.WithHint(err, "follow the steps above")
}

// backupArgs returns the flags with which restore and export read the same state, also later. It is nil if none was named.
func (o *recoverOptions) backupArgs() []string {
	s := &o.source
	if !s.hasSource() {
		return nil
	}
	args := s.sourceArgs(&source.Restorable{Revision: s.moment.Revision()}, s.spec.Archive.AsGiven(), func(path string) string { return path })
	switch {
	case !s.moment.Time().IsZero():
		return append(args, "--at", s.moment.Time().Format(time.RFC3339))
	case s.spec.NamesArchive() && s.moment.Revision() == 0:
		return append(args, "--latest")
	}
	return args
}

// notForKubeadm replaces a rebuild's complaint about its node files, if the backup is from a distribution that has none.
func (o *recoverOptions) notForKubeadm(system distro.System, complaint error) error {
	if !system.Known() {
		return complaint
	}
	from := system.Name()
	if system.ID == distro.External {
		from = "an external etcd"
	}
	return o.explainByHand(&node.ByHandError{System: system, Err: fmt.Errorf("%w: this backup is from %s, and a rebuild makes only a node of kubeadm with its own etcd", recover.ErrRefused, from)})
}
